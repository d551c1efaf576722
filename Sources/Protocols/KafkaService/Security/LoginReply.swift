// SPDX-License-Identifier: Apache-2.0

internal import KafkaProtocol
internal import NIOCore

/// A handle for answering one token of a login.
struct LoginReply: Sendable {
    let answer: Answer
    /// The version of SaslAuthenticate; `nil` if the token came without a request around it.
    let version: Int16?

    /// The delay of a refusal, which slows down guessing.
    private static let refusalDelay = TimeAmount.milliseconds(100)

    /// Sends the server's token.
    ///
    /// - Parameter lifetime: The time after which the client has to log in again, in milliseconds; 0
    ///   for none.
    func send(_ token: [UInt8], lifetime: Int64 = 0) {
        guard let version else {
            return answer.send {
                var buffer = ByteBuffer()
                buffer.writeInteger(Int32(token.count))
                buffer.writeBytes(token)
                return .buffers([buffer])
            }
        }
        var response = SaslAuthenticateResponse()
        response.errorMessage = nil
        response.authBytes = token
        response.sessionLifetimeMs = lifetime
        answer.send(response, .saslAuthenticate, version)
    }

    /// Tells the client that the login has failed, and closes the connection.
    ///
    /// - Parameter reason: For the log; the client gets one text for all reasons.
    func refuse(because reason: String) {
        let answer = answer
        guard let version else {
            answer.loop.scheduleTask(in: Self.refusalDelay) { answer.send { .close(reason) } }
            return
        }
        let response = Self.refusal("invalid user name or password")
        let bytes = ResponseEncoder.encode(
            response, .saslAuthenticate, version, answer.correlationID)
        answer.loop.scheduleTask(in: Self.refusalDelay) {
            answer.send {
                if case .buffers(let buffers) = bytes { .last(buffers, reason) } else { bytes }
            }
        }
    }

    /// Tells the client why the login has failed, as far as its version can be told.
    func fail(telling message: String) {
        guard let version else { return answer.send { .nothing } }
        answer.send(Self.refusal(message), .saslAuthenticate, version)
    }

    private static func refusal(_ message: String) -> SaslAuthenticateResponse {
        var response = SaslAuthenticateResponse()
        response.errorCode = .saslAuthenticationFailed
        response.errorMessage = "authentication failed: \(message)"
        return response
    }
}
