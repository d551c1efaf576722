// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HTTPTypes
internal import Hummingbird
internal import NIOCore

/// Keeps web pages of others from using the port through the browser of somebody who may.
///
/// - A page cannot read answers: the port sends no CORS headers, and a name that was made to point here
///   (DNS rebinding) is refused, since `Host` must be an address or a name of this server. Probes are
///   exempt, since load balancers send any name.
/// - A page cannot change anything: that takes a header that browsers do not let it send elsewhere,
///   and an origin that ``OwnSite`` admits.
struct PortGuard: RouterMiddleware {
    private static let policy = [
        "default-src 'none'", "script-src 'self'", "style-src 'self'", "img-src 'self' data:",
        "connect-src 'self'", "base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'",
    ].joined(separator: "; ")

    let site: OwnSite

    func handle(
        _ request: Request, context: AdminContext,
        next: @concurrent (Request, AdminContext) async throws -> Response
    ) async throws -> Response {
        var response: Response
        do {
            if !Probes.isPublic(request) { try check(request) }
            response = try await next(request, context)
        } catch {
            response = ErrorResponse.make(of: error)
        }
        request.adaptChallenge(of: &response)
        response.headers[.contentSecurityPolicy] = Self.policy
        response.headers[.xContentTypeOptions] = "nosniff"
        response.headers[.referrerPolicy] = "no-referrer"
        if response.body.contentLength == nil { response.headers[.accelBuffering] = "no" }
        if response.headers[.cacheControl] == nil { response.headers[.cacheControl] = "no-store" }
        return request.method == .head ? response.createHeadResponse() : response
    }

    private func check(_ request: Request) throws(HTTPFault) {
        let host = request.head.authority ?? ""
        guard site.admits(host: host) else {
            throw HTTPFault(
                .misdirectedRequest,
                Fault(
                    .invalidArgument, "unknown host name '\(Self.name(in: host))'",
                    hint: "Use the server's IP address, or set listen.admin.advertise to that name."
                ))
        }
        guard ![.get, .head].contains(request.method) else { return }
        let relation = request.headers[.secFetchSite]
        guard request.headers[.cordwood] == "1", relation == nil || relation == "same-origin" else {
            throw HTTPFault(
                .forbidden,
                Fault(
                    .invalidArgument,
                    "write requests must be same-origin and have the header 'X-Cordwood: 1'",
                    hint: "Add that header, and 'Content-Type: application/json'."))
        }
        if let origin = request.headers[.origin],
            !site.admits(origin: origin, forHost: host, isSameOrigin: relation == "same-origin")
        {
            throw HTTPFault(
                .forbidden,
                Fault(
                    .invalidArgument, "write requests from the origin '\(origin)' are refused",
                    hint: "If that is the origin of your proxy, set listen.admin.origin to it."))
        }
        let type = request.headers[.contentType]?.split(separator: ";").first
        guard request.method == .delete || type == "application/json" else {
            throw HTTPFault(
                .unsupportedMediaType,
                Fault(.invalidArgument, "Content-Type must be application/json"))
        }
    }

    static func name(in host: String) -> String {
        String(host.prefix { $0 != ":" }).lowercased()
    }

    /// Whether a browser cannot have got here through a name that somebody else has given out.
    static func isAddress(_ host: String) -> Bool {
        if name(in: host) == "localhost" { return true }
        if host.first == "[", let end = host.firstIndex(of: "]") {
            return
                (try? SocketAddress(
                    ipAddress: String(host[host.index(after: host.startIndex)..<end]), port: 0))
                != nil
        }
        return (try? SocketAddress(ipAddress: name(in: host), port: 0)) != nil
    }
}
