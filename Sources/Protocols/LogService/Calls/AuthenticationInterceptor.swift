// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import Tokens

/// Authenticates gRPC calls that bring a password, a token or the ticket of a forwarded call, and
/// refuses anonymous ones where authentication is required.
///
/// Such a call gets an entry of its own in the ``CallerTable``, in place of its connection's.
struct AuthenticationInterceptor: ServerInterceptor {
    /// The metadata key of a password or a token.
    static let passwordKey = "authorization"

    private let broker: GuardedBroker
    private let callers: CallerTable
    private let login: PasswordLogin?
    private let tokens: TokenLogin?
    private let isRequired: Bool
    /// Any client can send tickets, and the peer port answers only so many calls at a time.
    private let redemptions = AddressLimiter(runningMax: 16, waitingMax: 4096)

    init(broker: GuardedBroker, callers: CallerTable, login: PasswordLogin?, isRequired: Bool) {
        self.broker = broker
        self.callers = callers
        self.login = login
        tokens = broker.tokenLogin(for: .grpc)
        self.isRequired = isRequired
    }

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingServerRequest<Input>, context: ServerContext,
        next:
            @Sendable @concurrent (StreamingServerRequest<Input>, ServerContext) async throws ->
            StreamingServerResponse<Output>
    ) async throws -> StreamingServerResponse<Output> {
        // Probes have no credentials.
        guard context.descriptor.service != .grpc_health_v1_Health else {
            return try await next(request, context)
        }
        var request = request
        let entry: CallEntry?
        do throws(Fault) {
            entry = try await authenticate(&request.metadata)
            if isRequired { try requirePrincipal(of: request.metadata, context) }
        } catch {
            throw error.rpcError()
        }
        guard let entry else { return try await next(request, context) }
        defer { withExtendedLifetime(entry) {} }
        return try await next(request, context).wrappingProducer { produce, writer in
            defer { withExtendedLifetime(entry) {} }
            return try await produce(writer)
        }
    }

    /// Gives a call its own caller; `nil` if it has that of its connection.
    private func authenticate(_ metadata: inout Metadata) async throws(Fault) -> CallEntry? {
        let ticket = metadata[binaryValues: Caller.ticketKey].first { _ in true }
        // Other schemes are for proxies on the way, and so are tokens if no issuer is trusted.
        let headers = metadata[stringValues: Self.passwordKey]
        let header = headers.first(where: PasswordLogin.isBasic)
        let bearer = tokens == nil ? nil : headers.compactMap(BearerMessage.init(header:)).first
        guard ticket != nil || header != nil || bearer != nil else { return nil }
        guard let connection = callers.connection(of: metadata) else { throw .connectionClosing }
        // Its certificate has proven that a server names the caller.
        if connection.isServer, Caller(passedOnIn: metadata) != nil { return nil }
        var own = CallerTable.Connection(caller: connection.caller)
        if let ticket {
            let caller = try await redeem(ticket, from: connection.caller)
            metadata.replaceOrAddBinary(caller, forKey: Caller.passedOnKey)
            own.isServer = true
        } else if let header, let login {
            own.caller = try await logIn(header, with: login, over: connection, metadata)
        } else if let bearer, let tokens {
            do throws(TokenRefusal) {
                own.caller = try await tokens.logIn(
                    bearer, over: connection.caller, isEncrypted: connection.isEncrypted)
            } catch {
                throw Fault(error)
            }
            connection.client?.note(own.caller)
        }
        let entry = CallEntry(own, in: callers)
        metadata.replaceOrAddString("\(entry.number)", forKey: CallerTable.key)
        return entry
    }

    private func redeem(_ ticket: [UInt8], from sender: Caller) async throws(Fault) -> [UInt8] {
        let caller = try await redemptions.run(for: sender.host) {
            () async throws(Fault) -> [UInt8]? in
            try await broker.redeem(ticket: ticket)
        }
        guard let caller else {
            let fault = Fault(
                .notAuthenticated, "the request was not forwarded by a server of this cluster")
            broker.clients.noteRefusal(of: sender, because: fault.message)
            throw fault
        }
        return caller
    }

    private func logIn(
        _ header: String, with login: PasswordLogin, over connection: CallerTable.Connection,
        _ metadata: Metadata
    ) async throws(Fault) -> Caller {
        if let known = connection.login, Self.areEqual(known.header, header),
            !broker.isRevoked(known.caller)
        {
            return known.caller
        }
        let caller = try await login.logIn(
            header, over: connection.caller, isEncrypted: connection.isEncrypted, .grpc)
        callers.update(metadata) { $0.login = (header, caller) }
        connection.client?.note(caller)
        return caller
    }

    private func requirePrincipal(of metadata: Metadata, _ context: ServerContext) throws(Fault) {
        let caller = callers.caller(of: metadata, at: context.remotePeer)
        guard caller.principal.proof == .nothing else { return }
        broker.clients.noteRefusal(of: caller, because: "the gRPC port requires authentication")
        throw .authenticationRequired
    }

    /// Compares in constant time: a proxy may carry the calls of several clients on one connection.
    private static func areEqual(_ left: String, _ right: String) -> Bool {
        left.utf8.count == right.utf8.count
            && zip(left.utf8, right.utf8).reduce(UInt8(0)) { $0 | ($1.0 ^ $1.1) } == 0
    }
}

/// The entry of one call in the table of callers.
///
/// It is removed with the last reference, since gRPC may drop a response without running it.
private final class CallEntry: Sendable {
    let number: UInt64
    private let callers: CallerTable

    init(_ connection: CallerTable.Connection, in callers: CallerTable) {
        number = callers.add(connection)
        self.callers = callers
    }

    deinit { callers.remove(number) }
}
