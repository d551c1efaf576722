// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Logging
internal import NIOCore
internal import Records
internal import Tokens

/// One login by OAUTHBEARER (RFC 7628), on the connection's event loop.
///
/// A refusal is a challenge, which the client acknowledges before it gets the error. Clients take that
/// error as final, so the connection is closed without one if the token may yet be valid.
struct BearerExchange: Sendable {
    let tokens: TokenLogin
    let reply: LoginReply

    private var connection: KafkaConnection { reply.answer.connection.value }

    /// Takes the client's first message.
    func begin(with bytes: [UInt8]) {
        let (caller, isPrivate) = (connection.caller, connection.isPrivate)
        let message: BearerMessage
        do throws(TokenRefusal) {
            message = try BearerMessage(sasl: bytes)
        } catch {
            return refuse(tokens.record(error, of: caller))
        }
        // Unstructured: the event loop cannot wait. The connection has no other request meanwhile.
        Task {
            do throws(TokenRefusal) {
                let named = try await tokens.logIn(message, over: caller, isEncrypted: isPrivate)
                reply.answer.loop.execute { accept(named) }
            } catch {
                reply.answer.loop.execute { refuse(error) }
            }
        }
    }

    private func accept(_ caller: Caller) {
        let (now, limit) = (connection.handlers.broker.time, connection.settings.saslSessionMax)
        let left = max(1, (caller.tokenEnd ?? now).milliseconds(since: now))
        // Clients convert the lifetime to nanoseconds.
        let lifetime = min(left, limit > 0 ? limit : 30 * 86_400_000)
        let user = caller.principal.name
        guard connection.login.open(as: user, for: lifetime, at: connection.registry.seconds) else {
            let refusal = TokenRefusal("a reauthentication cannot change the user to \(user)")
            return refuse(tokens.record(refusal, of: connection.caller))
        }
        connection.caller = caller
        reply.send([], lifetime: lifetime)
    }

    private func refuse(_ refusal: TokenRefusal) {
        connection.registry.logRefusal(
            connection.logger, "refused the token of a Kafka client", reason: refusal.reason,
            host: connection.clientHost, software: connection.software)
        guard refusal.kind != .undecided else { return connection.drain() }
        connection.login.refuse(telling: refusal.message)
        reply.send(BearerMessage.refusal)
    }
}
