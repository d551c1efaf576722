// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HTTPTypes
internal import Hummingbird
internal import NIOCore

/// `/livez` and `/readyz`, for orchestrators and load balancers.
struct Probes: Sendable {
    let listener: AdminListener
    /// Throws unless the caller may ask for `?verbose`.
    let authorize: @Sendable (AdminContext) throws -> Void

    private static let methods: [HTTPRequest.Method] = [.get, .head]

    /// Whether a request is a probe that gets the same one-word answer whoever sends it.
    static func isPublic(_ request: Request) -> Bool {
        methods.contains(request.method) && ["/livez", "/readyz"].contains(request.uri.path)
            && values(of: "verbose", in: request).isEmpty
    }

    func add(to router: Router<AdminContext>) {
        for method in Self.methods {
            router.on("/livez", method: method) { _, _ in liveness() }
            router.on("/readyz", method: method) { try readiness($0, $1) }
        }
    }

    /// Any answer shows that the event loops turn.
    private func liveness() -> Response {
        listener.needsRestart()
            ? Self.response(.serviceUnavailable, "hung") : Self.response(.ok, "ok")
    }

    private func readiness(_ request: Request, _ context: AdminContext) throws -> Response {
        let excluded = try Self.excluded(by: request)
        let found = listener.obstacles().filter { !excluded.contains($0) }
        var text = found.first?.rawValue ?? "ok"
        if !Self.values(of: "verbose", in: request).isEmpty {
            try authorize(context)
            text =
                found.isEmpty
                ? "ok: the server is ready"
                : found.map { "\($0.rawValue): \($0.reason)" }.joined(separator: "\n")
        }
        return Self.response(found.isEmpty ? .ok : .serviceUnavailable, text)
    }

    private static func excluded(by request: Request) throws(Fault) -> [Readiness.Obstacle] {
        var excluded: [Readiness.Obstacle] = []
        let list: String = values(of: "exclude", in: request).joined(separator: ",")
        for word in list.split(separator: ",") {
            guard let obstacle = Readiness.Obstacle(rawValue: String(word)) else {
                throw Fault(
                    .invalidArgument, "unknown state '\(word)' in exclude",
                    hint: "Valid states: \(Readiness.Obstacle.words).")
            }
            excluded.append(obstacle)
        }
        return excluded
    }

    private static func values(of name: String, in request: Request) -> [String] {
        RequestFields.parse(query: request.uri.query ?? "").filter { $0.name == name }.map(\.value)
    }

    private static func response(_ status: HTTPResponse.Status, _ text: String) -> Response {
        Response(
            status: status, headers: [.contentType: "text/plain; charset=utf-8"],
            body: ResponseBody(byteBuffer: ByteBuffer(string: "\(text)\n")))
    }
}
