// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore

/// Adds a bearer token to every call (RFC 6750).
struct TokenInterceptor: ClientInterceptor {
    /// The cause of a call that failed for want of a token.
    struct Failure: Error {
        var error: CordwoodError
    }

    /// The message of a call that was not carried out, and can be repeated with the next token.
    static let outdatedToken = "the token is no longer accepted"

    let provider: TokenProvider

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingClientRequest<Input>, context: ClientContext,
        next:
            @concurrent (StreamingClientRequest<Input>, ClientContext) async throws ->
            StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
        let token: String
        do throws(CordwoodError) {
            token = try await provider.token()
        } catch {
            throw RPCError(code: .unauthenticated, message: "", cause: Failure(error: error))
        }
        var request = request
        request.metadata.addString("Bearer " + token, forKey: "authorization")
        let response = try await next(request, context)
        if case .failure(let error) = response.accepted {
            guard error.code == .unauthenticated, provider.noteRefusal(of: token) else {
                return response
            }
            throw RPCError(code: .unavailable, message: Self.outdatedToken)
        }
        provider.noteAcceptance(of: token)
        return response
    }
}
