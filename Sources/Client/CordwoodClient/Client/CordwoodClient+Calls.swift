// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
package import LogAPI

// Calls that any server takes. The command line uses them directly for methods without a public function.
extension CordwoodClient {
    /// Calls the method of a request, and repeats the call only if no server has carried it out.
    @discardableResult
    package func call<Request: UnaryRequest>(
        _ request: Request, timeout: CallTimeout = .request
    ) async throws(CordwoodError) -> Request.Response {
        try await servers.call { server, options in
            let options = timeout.applied(to: options, requestTimeout: server.requestTimeout)
            return try await server.send(request, options: options)
        }
    }

    /// Calls a method that is safe to repeat, and repeats the call at another server after a loss.
    package func read<Request: UnaryRequest>(
        _ request: Request, timeout: CallTimeout = .request
    ) async throws(CordwoodError) -> Request.Response {
        try await servers.read { server, options in
            let options = timeout.applied(to: options, requestTimeout: server.requestTimeout)
            return try await server.send(request, options: options)
        }
    }

    /// Calls a method like ``read(_:timeout:)``; returns `nil` if the server's release lacks it.
    package func readIfImplemented<Request: UnaryRequest>(
        _ request: Request
    ) async throws(CordwoodError) -> Request.Response? {
        try await servers.read { server, options in
            do {
                return try await server.send(request, options: options)
            } catch let error as RPCError where error.code == .unimplemented {
                return nil
            }
        }
    }
}
