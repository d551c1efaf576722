// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import GRPCCore
internal import LogAPI

/// A client's call, as another server gets it.
struct PassedCall: Sendable {
    /// The largest message in either direction, in bytes: above any that a server accepts.
    private static let messageBytesMax = 128 << 20

    let method: MethodDescriptor
    /// The client's metadata, with the mark of a call that is passed on, and its caller.
    let metadata: Metadata
    let caller: Caller
    /// The client's deadline.
    private let deadline: ContinuousClock.Instant?

    init(_ context: ServerContext, _ metadata: Metadata, of caller: Caller) {
        method = context.descriptor
        self.caller = caller
        deadline = metadata.timeout.map { ContinuousClock.now + $0 }
        var passed = metadata.withoutTransportKeys
        passed.replaceOrAddString(CallRoute.passed.rawValue, forKey: CallRoute.key)
        passed.replaceOrAddBinary(caller.passedOn, forKey: Caller.passedOnKey)
        passed.replaceOrAddString("cordwood-server", forKey: "user-agent")
        self.metadata = passed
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
