// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import GRPCCore

/// Adds a user and its password to every call, as HTTP Basic (RFC 7617).
struct PasswordInterceptor: ClientInterceptor {
    private let header: String

    init(_ credentials: CordwoodClient.Configuration.Credentials) throws(CordwoodError) {
        guard !credentials.user.utf8.contains(UInt8(ascii: ":")) else {
            throw CordwoodError(
                .invalidArgument, "a user whose name contains a colon cannot log in over gRPC")
        }
        header = "Basic " + Base64.encode(Array("\(credentials.user):\(credentials.password)".utf8))
    }

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingClientRequest<Input>, context: ClientContext,
        next:
            @concurrent (StreamingClientRequest<Input>, ClientContext) async throws ->
            StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
        var request = request
        request.metadata.addString(header, forKey: "authorization")
        return try await next(request, context)
    }
}
