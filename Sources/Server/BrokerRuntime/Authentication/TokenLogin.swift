// SPDX-License-Identifier: Apache-2.0

package import Callers
package import Faults
internal import Meters
internal import Records
package import Tokens

/// Authenticates the clients of one protocol by their bearer tokens.
///
/// Any thread may call.
package struct TokenLogin: Sendable {
    /// The protocol of a login, with the login's name in the audit.
    package enum Service: String, Sendable {
        case kafka = "KafkaLogin"
        case grpc = "GrpcLogin"
        case http = "HttpLogin"
    }

    let broker: GuardedBroker
    let verifier: any TokenVerifier
    let service: Service

    /// Checks a token, and records a failure.
    ///
    /// - Parameters:
    ///   - connection: The caller behind the connection.
    ///   - isEncrypted: Whether the connection uses TLS.
    package func logIn(
        _ message: BearerMessage, over connection: Caller, isEncrypted: Bool
    ) async throws(TokenRefusal) -> Caller {
        try checkPrivacy(of: connection, isEncrypted: isEncrypted)
        do throws(TokenRefusal) {
            let identity = try await verifier.verify(message.token, from: connection.host)
            try message.check(identity)
            let end = try identity.sessionEnd(at: broker.time.rawValue)
            return Caller(identity.principal, until: Timestamp(milliseconds: end), over: connection)
        } catch {
            throw record(error, of: connection)
        }
    }

    /// Throws if others could read a token on a connection, and records that.
    package func checkPrivacy(of connection: Caller, isEncrypted: Bool) throws(TokenRefusal) {
        guard !isEncrypted, !connection.isOnThisMachine else { return }
        let reason = "tokens are accepted only over TLS or from the server's own machine"
        throw record(TokenRefusal(reason, .unencrypted), of: connection)
    }

    /// Records a refusal for operators, and returns it.
    package func record(_ refusal: TokenRefusal, of connection: Caller) -> TokenRefusal {
        broker.meters.countLoginFailure(of: "\(service)")
        broker.clients.noteRefusal(
            of: connection, because: "the \(service) login with a token failed: \(refusal.reason)")
        broker.auditFailedLogin(of: nil, from: connection.host, request: service.rawValue)
        return refusal
    }
}

extension Fault {
    /// The client's error for a refused token.
    package init(_ refusal: TokenRefusal) {
        self.init(
            refusal.kind == .undecided ? .unreachable : .notAuthenticated, refusal.message,
            hint: refusal.kind == .expired
                ? "Get a new token."
                : "An operator finds the reason with: cordwood clients --refused")
    }
}
