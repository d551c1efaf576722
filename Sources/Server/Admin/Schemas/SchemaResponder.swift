// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Bytes
internal import Faults
internal import HTTPTypes
internal import Hummingbird
internal import Meters
internal import NIOCore
internal import Registry
internal import Schemas

/// The port of the schema registry: guards, identifies and measures the requests of ``SchemaRoute``.
///
/// Serializers cannot send the header that protects the admin port. A foreign page is refused by its
/// `Origin`, cannot send JSON without one, and has a `Host` that is not this server's.
struct SchemaResponder: HTTPResponder {
    /// A schema of the largest size, with its quotes escaped.
    private static let bodyBytesMax = 3 * Schema.textSizeMax
    private static let mediaType = "application/vnd.schemaregistry.v1+json"
    /// Nobody can register these names in the public DNS, and make them point here.
    private static let privateSuffixes = [".internal", ".svc", ".svc.cluster.local"]

    let listener: AdminListener
    let parts: AdminParts

    func respond(to request: Request, context: AdminContext) async throws -> Response {
        let identity = Identity(
            hasTLS: listener.tls != nil, broker: parts.broker, login: parts.login)
        do {
            // Before the login, so that a page cannot try passwords.
            guard request.headers[.origin] == nil else {
                throw HTTPFault(
                    .forbidden, Fault(.invalidArgument, "requests of web pages are refused"))
            }
            return try await identity.handle(request, context: context) { await measure($0, $1) }
        } catch {
            var response = Self.response(for: error, to: context.caller)
            request.adaptChallenge(of: &response)
            return response
        }
    }

    private func measure(_ request: Request, _ context: AdminContext) async -> Response {
        let start = Moment.now
        let requests = parts.broker.requests
        let segments = SchemaRoute.segments(of: request.uri.path)
        let routes = SchemaRoute.all.filter { $0.matches(segments) }
        let route = routes.first { $0.method == (request.method == .head ? .get : request.method) }
        var response: Response
        do {
            try check(request, context)
            guard let route else {
                let status: HTTPResponse.Status = routes.isEmpty ? .notFound : .methodNotAllowed
                throw HTTPFault(
                    status, Fault(.invalidArgument, "HTTP \(status.code) \(status.reasonPhrase)"))
            }
            response = try await answer(request, route, segments, context)
        } catch {
            response = Self.response(for: error, to: context.caller)
        }
        requests.end(
            requests.kind(route?.name ?? "schemas unknown", .http), of: context.caller,
            since: start,
            isStream: false,
            code: response.status.code >= 400 ? "HTTP-\(response.status.code)" : nil)
        return request.method == .head ? response.createHeadResponse() : response
    }

    private func check(_ request: Request, _ context: AdminContext) throws(HTTPFault) {
        if parts.requiresAuthentication() || !parts.broker.knows(context.caller) {
            try context.requireAuthentication()
        }
        let host = request.head.authority ?? ""
        let name = PortGuard.name(in: host)
        guard
            context.caller.principal.proof != .nothing || PortGuard.isAddress(host)
                || !name.contains(".") || Self.privateSuffixes.contains(where: name.hasSuffix)
                || listener.isOwnName(name)
        else {
            throw HTTPFault(
                .misdirectedRequest,
                Fault(
                    .invalidArgument,
                    "unknown host name '\(name)'; set listen.schemas.advertise to it"))
        }
        let type =
            request.headers[.contentType]?.prefix { $0 != ";" && $0 != " " }.lowercased() ?? ""
        guard
            ![.post, .put].contains(request.method) || type.hasSuffix("+json")
                || ["application/json", "application/octet-stream"].contains(type)
        else {
            throw HTTPFault(
                .unsupportedMediaType,
                Fault(.invalidArgument, "Content-Type must be \(Self.mediaType)"))
        }
    }

    private func answer(
        _ request: Request, _ route: SchemaRoute, _ segments: [String], _ context: AdminContext
    ) async throws -> Response {
        var request = request
        var body = JSON.null
        var reservation: Reservation?
        defer { withExtendedLifetime(reservation) {} }
        if [.post, .put].contains(request.method) {
            let size = request.headers[.contentLength].flatMap { Int($0) } ?? Self.bodyBytesMax
            guard (0...Self.bodyBytesMax).contains(size) else { throw Self.tooLarge }
            // The bytes, their copy, and the strings in them.
            reservation = try await Reservation.wait(
                for: 4 * size, in: parts.broker.memory.grpcRequests)
            let bytes = Array(buffer: try await request.collectBody(upTo: Self.bodyBytesMax))
            do throws(JSONParser.Failure) {
                body = try JSONParser(bytes, valuesMax: 10_000).document()
            } catch {
                throw RegistryError(
                    .malformed,
                    "the body is not JSON: \(TextPosition(of: error.offset, in: bytes)): \(error.reason)"
                )
            }
        }
        let call = SchemaCall(
            schemas: parts.broker.scope(of: context.caller, request: route.name).schemas,
            about: parts.about,
            parameters: route.parameters(in: segments),
            query: RequestFields.parse(query: request.uri.query ?? ""),
            body: body,
            listSizeMax: min(Schema.outputSizeMax, parts.broker.memory.responses.limit / 8))
        try call.checkParameters()
        return Self.response(.ok, try await route.answer(call))
    }

    // MARK: Responses

    private static let tooLarge = RegistryError(
        .tooLarge, "the request body exceeds \(bodyBytesMax) bytes")

    private static func response(for error: any Error, to caller: Caller) -> Response {
        var code: Int
        var message: String
        switch error is NIOTooManyBytesError
            ? tooLarge : (error as? Fault).map(RegistryError.init) ?? error
        {
        case let error as RegistryError:
            code = error.code.rawValue
            message = error.message
        case let error as HTTPFault:
            code = Int(error.status.code)
            message = error.fault.message
        default:
            code = 500
            message = "\(error)"
        }
        if code == 401
            || code == RegistryError.Code.denied.rawValue && caller.principal.proof == .nothing
        {
            message = code == 401 ? message : Fault.authenticationRequired.message
            code = RegistryError.Code.unauthenticated.rawValue
        }
        let body = JSON.members(["error_code": .number(code), "message": .string(message)])
        return response(HTTPResponse.Status(code: code < 1000 ? code : code / 100), body.text)
    }

    private static func response(_ status: HTTPResponse.Status, _ text: String) -> Response {
        var headers: HTTPFields = [.contentType: mediaType, .xContentTypeOptions: "nosniff"]
        if status == .unauthorized {
            headers[.wwwAuthenticate] = "Basic realm=\"Cordwood\", charset=\"UTF-8\""
        }
        return Response(
            status: status, headers: headers,
            body: ResponseBody(byteBuffer: ByteBuffer(string: text)))
    }
}
