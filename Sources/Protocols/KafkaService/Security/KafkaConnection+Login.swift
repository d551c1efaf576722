// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Bytes
internal import KafkaProtocol
internal import Logging
internal import Meters
internal import NIOCore
internal import Sasl

/// SaslHandshake and SaslAuthenticate: log the client in.
extension KafkaConnection {
    /// The mechanisms for this client; only SCRAM where others can read what it sends.
    private var mechanisms: [SaslMechanism] {
        settings.saslMechanisms.filter { $0.scram != nil || isPrivate }
    }

    func saslHandshake(_ request: SaslHandshakeRequest, _ version: Int16, _ answer: Answer) {
        let mechanisms = mechanisms
        let now = registry.seconds
        var response = SaslHandshakeResponse()
        response.mechanisms = mechanisms.map(\.rawValue)
        if !login.canBegin(at: now) {
            response.errorCode = .illegalSaslState
        } else if let mechanism = mechanisms.first(where: { $0.rawValue == request.mechanism }) {
            login.begin(mechanism, hasBareTokens: version == 0, at: now)
        } else {
            response.errorCode = .unsupportedSaslMechanism
        }
        answer.send(response, .saslHandshake, version)
    }

    func saslAuthenticate(_ request: SaslAuthenticateRequest, _ version: Int16, _ answer: Answer) {
        guard !login.isOpen else {
            // The error tells clients what is wrong; after a closed connection they would retry.
            var response = SaslAuthenticateResponse()
            response.errorCode = .illegalSaslState
            response.errorMessage =
                settings.saslMechanisms.isEmpty
                ? "SASL is not enabled on this listener: connect without it"
                : "SaslHandshake must precede SaslAuthenticate"
            return answer.send(response, .saslAuthenticate, version)
        }
        logIn(with: request.authBytes, LoginReply(answer: answer, version: version))
    }

    /// Takes the client's next token.
    func logIn(with token: [UInt8], _ reply: LoginReply) {
        var user: String?
        do throws(SaslFailure) {
            switch login.phase {
            case .chosen where login.mechanism == .oauthBearer:
                guard let tokens = handlers.broker.tokenLogin(for: .kafka) else {
                    return close(because: "OAUTHBEARER requires auth.issuers")
                }
                BearerExchange(tokens: tokens, reply: reply).begin(with: token)
            case .refused(let message):
                reply.fail(telling: message)
                drain()
            case .chosen:
                guard let scram = login.mechanism.scram else {
                    return check(try PlainMessage(token), reply)
                }
                let exchange = try ScramExchange(answering: token, nonce: Self.nonce()) { user in
                    handlers.credentialOrDecoy(of: user, scram)
                }
                login.challenge(exchange)
                reply.send(exchange.challenge)
            case .challenged(let exchange):
                user = exchange.user
                finishLogin(of: exchange.user, with: try exchange.finish(token), reply)
            case .new, .open: preconditionFailure("tokens come between handshake and login")
            }
        } catch {
            refuseLogin(of: user, error, reply)
        }
    }

    private func check(_ message: PlainMessage, _ reply: LoginReply) {
        let me = reply.answer.connection
        handlers.passwords.check(
            message, handlers.credentialOrDecoy(of: message.user, .sha256),
            at: registry.seconds, on: reply.answer.loop
        ) { isRight in
            if isRight {
                me.value.finishLogin(of: message.user, with: [], reply)
            } else {
                me.value.refuseLogin(of: message.user, .wrongPassword, reply)
            }
        }
    }

    private func finishLogin(of user: String, with token: [UInt8], _ reply: LoginReply) {
        let lifetime = settings.saslSessionMax
        guard login.open(as: user, for: lifetime, at: registry.seconds) else {
            return refuseLogin(of: user, .otherIdentity, reply)
        }
        // A certificate only opens the connection, and still limits its time.
        caller = Caller(
            principal: Principal(name: user, proof: .password), host: clientHost,
            validUntil: caller.validUntil)
        logger.debug(
            "Kafka client authenticated",
            metadata: [
                "client": "\(clientHost)", "user": "\(user)",
                "mechanism": "\(login.mechanism.rawValue)",
            ])
        reply.send(token, lifetime: lifetime)
    }

    private func refuseLogin(of user: String?, _ failure: SaslFailure, _ reply: LoginReply) {
        handlers.broker.meters.countLoginFailure(of: "kafka")
        handlers.broker.auditFailedLogin(of: user, from: clientHost, request: "KafkaLogin")
        var reason = "\(failure)"
        if let user, failure == .wrongPassword,
            handlers.credential(of: user, login.mechanism.credential) == nil
        {
            reason = "unknown user for \(login.mechanism.credential.name)"
        }
        let name = user.map { " of \(String(decoding: $0.utf8.prefix(256), as: UTF8.self))" } ?? ""
        reply.refuse(because: "the \(login.mechanism.rawValue) login\(name) failed: \(reason)")
    }

    /// The reason to close the connection because of its login; checked once a second.
    func loginFault(at now: Int64) -> String? {
        if login.isLate(at: now, secondsMax: settings.requestTimeMax / 1000) {
            return "the client did not authenticate within \(settings.requestTimeMax) ms"
        }
        return nil
    }

    /// Closes the connection if its user has been removed.
    ///
    /// - Returns: Whether it has been.
    func closeIfUserIsRemoved() -> Bool {
        guard let identity = login.identity, identity.mechanism != .oauthBearer,
            handlers.credential(of: identity.user, identity.mechanism.credential) == nil
        else { return false }
        close(because: "the user \(identity.user) was removed")
        return true
    }

    /// Random characters, of which a client cannot foresee any.
    private static func nonce() -> String {
        var random = SystemRandomNumberGenerator()
        return Base64.encode((0..<18).map { _ in UInt8.random(in: .min ... .max, using: &random) })
    }
}
