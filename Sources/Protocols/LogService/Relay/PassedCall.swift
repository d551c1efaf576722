// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import GRPCCore
internal import LogAPI

/// A client's call, as another server gets it.
struct PassedCall: Sendable {
    /// The largest message in either direction, in bytes: above any that a server accepts.
    private static let messageBytesMax = 128 << 20
    /// A larger caller travels by the ticket alone, since HTTP/2 limits all headers to 16 KiB.
    private static let callerBytesMax = 4 << 10

    let method: MethodDescriptor
    /// The client's metadata, with the mark of a call that is passed on, and its caller.
    let metadata: Metadata
    /// Whether the call may go through a third server.
    let mayDetour: Bool
    let caller: Caller
    /// The caller as the other server reads it.
    let callerBytes: [UInt8]
    /// The client's deadline.
    private let deadline: ContinuousClock.Instant?

    init(_ context: ServerContext, _ metadata: Metadata, in scope: RequestScope) {
        method = context.descriptor
        mayDetour = metadata.mayDetour
        caller = scope.caller
        callerBytes = caller.passedOn(withGroups: scope.forwardsGroups)
        deadline = metadata.timeout.map { ContinuousClock.now + $0 }
        var passed = metadata.withoutTransportKeys
        passed.replaceOrAddString(CallRoute.passed.rawValue, forKey: CallRoute.key)
        passed.removeAllValues(forKey: Caller.passedOnKey)
        if callerBytes.count <= Self.callerBytesMax {
            passed.addBinary(callerBytes, forKey: Caller.passedOnKey)
        }
        passed.replaceOrAddString("cordwood-server", forKey: "user-agent")
        self.metadata = passed
    }

    /// The metadata for a third server, which is to pass the call on.
    var detourMetadata: Metadata {
        var metadata = metadata
        metadata.replaceOrAddString(Metadata.detourRoute, forKey: CallRoute.key)
        return metadata
    }

    /// The options of the call to the other server, with the time that the client leaves it.
    var options: CallOptions {
        var options = CallOptions.defaults
        options.timeout = deadline.map { max($0 - .now, .milliseconds(1)) }
        // The client waits, or calls again.
        options.waitForReady = false
        options.maxRequestMessageBytes = Self.messageBytesMax
        options.maxResponseMessageBytes = Self.messageBytesMax
        return options
    }
}

extension Metadata {
    /// The keys that each connection sets by itself, and the credentials for one server.
    private static let transportKeys: Set<String> = [
        "te", "content-type", "content-length", "grpc-timeout", "grpc-encoding",
        "grpc-accept-encoding", "grpc-status", "grpc-message", CallerTable.key, Caller.ticketKey,
        AuthenticationInterceptor.passwordKey, Handles<ResponseFlow>.key,
    ]

    /// The route of a call that a server sends to a third server, because its link to the leader is
    /// cut.
    ///
    /// It is no ``LogAPI/CallRoute``, so servers of all releases pass such a call on like a client's.
    fileprivate static let detourRoute = "detour"

    /// Whether the call comes from a client; a call from a server takes no detour, so it cannot circle.
    var mayDetour: Bool {
        callRoute != .passed && !self[stringValues: CallRoute.key].contains(Self.detourRoute)
    }

    /// The metadata that belongs to the call, and not to the connection that it came by.
    var withoutTransportKeys: Metadata {
        Metadata(filter { !$0.key.hasPrefix(":") && !Self.transportKeys.contains($0.key) })
    }

    /// The metadata of an answer that a server has given to a passed-on call.
    func answered(at address: String) -> Metadata {
        var metadata = withoutTransportKeys
        metadata.replaceOrAddString(address, forKey: CallRoute.leaderKey)
        return metadata
    }
}
