// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Budgets
internal import Bytes
internal import Dispatch
internal import Encryption
internal import Faults
internal import KafkaProtocol
internal import MirrorCore
internal import NIOCore
internal import NIOPosix
internal import Sasl

/// Makes connections that are ready for requests: TCP, TLS, ApiVersions, then SASL.
struct Dialer: Sendable {
    /// A connection, and the results of its handshake.
    struct Session: Sendable {
        let connection: BrokerConnection
        /// The versions that the broker supports, by API key.
        var versions: [Int16: ClosedRange<Int16>] = [ApiKey.apiVersions.rawValue: 0...0]
        /// The time from which requests need a new login.
        var renewal = NIODeadline.distantFuture

        /// Sends a request in the highest common version; call it on the event loop.
        func send(_ request: SourceRequest, then completion: @escaping BrokerConnection.Completion)
        {
            let (key, offered) = (request.key, versions[request.key.rawValue])
            let version = request.versions.last {
                key.versions.contains($0) && offered?.contains($0) == true
            }
            guard let version else {
                let fault = Fault(
                    .unsupportedFormat, at: connection.address,
                    "does not support \(key.name) in versions \(request.versions.lowerBound) to "
                        + "\(request.versions.upperBound)")
                return completion(.failure(fault))
            }
            connection.send(request, version: version, then: completion)
        }
    }

    static let connectSeconds: Int64 = 5
    /// The longest login that is counted as such, in milliseconds: a week.
    private static let lifetimeMax: Int64 = 7 * 86_400_000

    private let tls: TLSClient?
    private let login: SourceAccess.Login?
    private let budget: MemoryBudget
    /// Derives the keys of SCRAM, at a cost that the source chooses.
    private let queue = DispatchQueue(label: "cordwood.mirror.login")

    init(_ access: SourceAccess) {
        tls = access.tls.map { TLSClient($0, speaking: .kafka) }
        login = access.login
        budget = MemoryBudget(limit: access.memoryBytes)
    }

    /// Tries the addresses in turn; a refused login ends the search, since all have the same users.
    func connect(toAnyOf addresses: [SourceAddress]) async -> Result<Session, Fault> {
        var faults: [Fault] = []
        for address in addresses where !Task.isCancelled {
            do throws(Fault) {
                return .success(try await connect(to: address))
            } catch {
                guard error.code != .notAuthenticated else { return .failure(error) }
                faults.append(error)
            }
        }
        // A broker that responded tells more than one that is down.
        return .failure(faults.first { $0.code != .unreachable } ?? faults.first ?? .linkClosed)
    }

    private func connect(to address: SourceAddress) async throws(Fault) -> Session {
        let connection = try await dial(address)
        let result = await withTaskCancellationHandler { () -> Result<Session, Fault> in
            do throws(Fault) {
                return .success(try await shakeHands(on: connection))
            } catch {
                KafkaClient.loop.execute { connection.close(error) }
                return .failure(error)
            }
        } onCancel: {
            KafkaClient.loop.execute { connection.close(.linkClosed) }
        }
        return try result.get()
    }

    private func dial(_ address: SourceAddress) async throws(Fault) -> BrokerConnection {
        guard address.isValid else {
            throw Fault(.unreachable, at: address, "has an invalid address")
        }
        // The connection gets the errors of TLS itself.
        let secure = tls?.connector(to: address.hostName) { _ in }
        do {
            // Begun on the event loop, so that the handler is there before the first read.
            return try await KafkaClient.loop.flatSubmit { [budget] in
                Self.bootstrap(secure).connect(host: address.host, port: address.port)
                    .flatMapThrowing { channel in
                        let connection = BrokerConnection(
                            to: address, isEncrypted: secure != nil, budget: budget)
                        try channel.pipeline.syncOperations.addHandler(connection)
                        return connection
                    }
            }.get()
        } catch {
            throw Fault(connectingTo: address, error)
        }
    }

    private static func bootstrap(_ secure: (@Sendable (any Channel) -> EventLoopFuture<Void>)?)
        -> ClientBootstrap
    {
        ClientBootstrap(group: KafkaClient.loop)
            .connectTimeout(.seconds(Self.connectSeconds))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            // These limit the bytes that arrive while a response waits for memory.
            .channelOption(.maxMessagesPerRead, value: 2)
            .channelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(
                    minimum: 4096, initial: 4096, maximum: 512 << 10)
            )
            .channelInitializer { secure?($0) ?? $0.eventLoop.makeSucceededVoidFuture() }
    }

    private func shakeHands(on connection: BrokerConnection) async throws(Fault) -> Session {
        var session = Session(connection: connection)
        // Every broker takes version 0, and the later ones add nothing that is needed here.
        let offer: ApiVersionsResponse = try await ask(
            ApiVersionsRequest(), .apiVersions, 0...0, in: session)
        guard offer.errorCode == .none else {
            throw Fault(
                .unexpectedAnswer, at: connection.address,
                "responded to ApiVersions with error \(offer.errorCode.rawValue)")
        }
        for api in offer.apiKeys
        where api.minVersion <= api.maxVersion && ApiKey(rawValue: api.apiKey) != nil {
            session.versions[api.apiKey] = api.minVersion...api.maxVersion
        }
        guard let login else { return session }
        try await select(login.mechanism, in: session)
        let start = NIODeadline.now()
        let lifetime = min(try await logIn(login, in: session).sessionLifetimeMs, Self.lifetimeMax)
        // The last third is for the requests that are in flight by then.
        if lifetime > 0 { session.renewal = start + .milliseconds(lifetime * 2 / 3) }
        return session
    }

    // MARK: SASL

    private func select(_ mechanism: SaslMechanism, in session: Session) async throws(Fault) {
        var request = SaslHandshakeRequest()
        request.mechanism = mechanism.rawValue
        let response: SaslHandshakeResponse = try await ask(
            request, .saslHandshake, 1...1, in: session)
        guard response.errorCode != .none else { return }
        let offered = response.mechanisms.sorted().joined(separator: ", ")
        throw Fault(
            .notAuthenticated, at: session.connection.address,
            response.errorCode == .unsupportedSaslMechanism && !offered.isEmpty
                ? "has not enabled \(mechanism.rawValue); it offers \(offered.excerpt)"
                : "does not use SASL on this port")
    }

    /// Returns the broker's last response.
    private func logIn(_ login: SourceAccess.Login, in session: Session) async throws(Fault)
        -> SaslAuthenticateResponse
    {
        let (address, secret) = (
            session.connection.address, try await secret(of: login, in: session)
        )
        guard let mechanism = login.mechanism.scram else {
            let isToken = login.mechanism == .oauthBearer
            let message =
                isToken
                ? InitialResponse.bearer(token: secret, extensions: login.extensions)
                : InitialResponse.plain(user: login.user, password: secret)
            let response = try await authenticate(message, login, in: session)
            // OAUTHBEARER announces a refusal with a challenge.
            guard isToken, !response.authBytes.isEmpty else { return response }
            let reason = String(decoding: response.authBytes, as: UTF8.self)
            throw Fault(.notAuthenticated, at: address, "refused the token: \(reason.excerpt)")
        }
        let nonce = Hexadecimal.text((0..<16).map { _ in UInt8.random(in: 0...255) }[...])
        let scram = ScramLogin(user: login.user, nonce: nonce, mechanism)
        let challenge = try await authenticate(scram.firstMessage, login, in: session).authBytes
        func fault(_ failure: ScramLogin.Failure) -> Fault {
            Fault(.notAuthenticated, at: address, "failed at \(mechanism.name): \(failure)")
        }
        let answer: Result<ScramLogin.Proof, ScramLogin.Failure> = await withCheckedContinuation {
            continuation in
            queue.async {
                continuation.resume(
                    returning: Result { () throws(ScramLogin.Failure) in
                        try scram.answer(challenge, password: Array(secret.utf8))
                    })
            }
        }
        let proof = try answer.mapError(fault).get()
        let response = try await authenticate(proof.message, login, in: session)
        do throws(ScramLogin.Failure) {
            try proof.verify(response.authBytes)
        } catch {
            throw fault(error)
        }
        return response
    }

    private func secret(of login: SourceAccess.Login, in session: Session) async throws(Fault)
        -> String
    {
        do throws(Fault) {
            return try await login.secret().get()
        } catch {
            throw Fault(
                .notAuthenticated, at: session.connection.address,
                "requires a login, but \(error.message)", hint: error.hint)
        }
    }

    private func authenticate(_ message: [UInt8], _ login: SourceAccess.Login, in session: Session)
        async throws(Fault) -> SaslAuthenticateResponse
    {
        var request = SaslAuthenticateRequest()
        request.authBytes = message
        let response: SaslAuthenticateResponse = try await ask(
            request, .saslAuthenticate, 0...2, in: session)
        guard response.errorCode != .none else { return response }
        let cause =
            response.errorCode != .saslAuthenticationFailed
            ? "error \(response.errorCode.rawValue)"
            : login.mechanism == .oauthBearer ? "invalid token" : "wrong password or unknown user"
        let detail = response.errorMessage.map { $0.isEmpty ? "" : " (\($0.excerpt))" } ?? ""
        let user = login.user.isEmpty ? "" : " of \(login.user.excerpt)"
        throw Fault(
            .notAuthenticated, at: session.connection.address,
            "refused the login\(user): \(cause)\(detail)")
    }

    private func ask<Response: KafkaMessage>(
        _ message: any KafkaMessage, _ key: ApiKey, _ versions: ClosedRange<Int16>,
        in session: Session
    ) async throws(Fault) -> Response {
        let address = session.connection.address
        let result: Result<SourceResponse, Fault> = await withCheckedContinuation { continuation in
            KafkaClient.loop.execute {
                session.send(SourceRequest(message, key, versions, to: address)) {
                    continuation.resume(returning: $0)
                }
            }
        }
        let response = try result.get()
        // The reader does not outlive the closure.
        let decoded = response.bytes.withUnsafeBytes { bytes in
            Result { () throws(KafkaDecodingError) in
                var reader = KafkaReader(bytes)
                return try Response(from: &reader, version: response.version)
            }
        }
        return try decoded.mapError {
            Fault(.unexpectedAnswer, at: address, "sent a malformed response to \(key.name): \($0)")
        }.get()
    }
}
