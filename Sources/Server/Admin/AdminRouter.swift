// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Bytes
internal import Faults
internal import HTTPTypes
internal import Hummingbird
internal import Meters
internal import NIOCore

/// The paths of the admin port.
enum AdminRouter {
    /// The paths of a server that is still starting.
    static func starting(_ listener: AdminListener) -> Router<AdminContext> {
        let router = Router(context: AdminContext.self)
        router.add(middleware: PortGuard(site: listener.site))
        router.add(middleware: StartGate())
        Probes(listener: listener) { _ in throw StartGate.refusal }.add(to: router)
        return router
    }

    /// The paths of a server that has started.
    static func make(_ listener: AdminListener, _ parts: AdminParts) -> Router<AdminContext> {
        let router = Router(context: AdminContext.self)
        router.add(middleware: PortGuard(site: listener.site))
        router.add(middleware: RequestMeter(requests: parts.broker.requests))
        router.add(
            middleware: Identity(
                hasTLS: listener.tls != nil, broker: parts.broker, login: parts.login)
        )
        let probes = Probes(listener: listener) { context in
            if parts.requiresAuthentication() { try context.requireAuthentication() }
            try parts.broker.scope(of: context.caller, request: "readyz").require(
                .describe, on: .cluster)
        }
        probes.add(to: router)
        addMetrics(to: router, parts)
        addConsole(to: router)
        LoginRoutes.add(to: router, parts)
        addAPI(to: router, parts)
        return router
    }

    // MARK: Metrics

    private static func addMetrics(to router: Router<AdminContext>, _ parts: AdminParts) {
        router.get("/metrics") { request, context in
            let scope = parts.broker.scope(of: context.caller, request: "metrics")
            if !parts.areMetricsPublic {
                if parts.areMetricsProtected { try context.requireAuthentication() }
                try scope.require(.describe, on: .cluster)
            }
            let accept = request.headers[.accept] ?? ""
            let format: MetricPage.Format =
                accept.contains("application/openmetrics-text") ? .openMetrics : .text
            var page = MetricPage(format, isPublic: parts.areMetricsPublic)
            await parts.addMetrics(&page)
            return Response(
                status: .ok, headers: [.contentType: format.contentType],
                body: ResponseBody(byteBuffer: ByteBuffer(bytes: page.finish())))
        }
    }

    // MARK: The console

    private static func addConsole(to router: Router<AdminContext>) {
        // Browsers ask for it when they show pages without an icon, such as the metrics.
        router.get("/favicon.ico") { _, _ in Response(status: .noContent) }
        for file in ConsoleFiles.all + [.topicSettings] {
            router.get(RouterPath(file.path)) { request, _ in
                let headers: HTTPFields = [
                    .contentType: file.contentType, .eTag: file.etag, .cacheControl: "no-cache",
                ]
                guard request.headers[.ifNoneMatch] != file.etag else {
                    return Response(status: .notModified, headers: headers)
                }
                let body = ByteBuffer(string: file.content)
                return Response(
                    status: .ok, headers: headers, body: ResponseBody(byteBuffer: body))
            }
        }
    }

    // MARK: The JSON API

    private static func addAPI(to router: Router<AdminContext>, _ parts: AdminParts) {
        let api = router.group("/api/v1")
            .add(middleware: AuthenticationGate(isRequired: parts.requiresAuthentication))
        for route in Route.all {
            api.on(RouterPath(route.path), method: route.method) { request, context in
                try await route.answer(request, context, parts)
            }
        }
        let records = RecordRoutes(services: parts.services, broker: parts.broker)
        api.get("/topics/{topic}/records") { try await records.page($0, $1) }
        let produce = ProduceRoute(services: parts.services, broker: parts.broker)
        api.post("/topics/{topic}/records") { try await produce.answer($0, $1) }
        api.get("/topics/{topic}/offsets") { try await records.offsets($0, $1) }
        api.get("/topics/{topic}/tail") { try await records.tail($0, $1) }
        let redrive = RedriveRoute(services: parts.services, broker: parts.broker)
        api.post("/topics/{topic}/redrive") { try await redrive.answer($0, $1) }
        let search = SearchRoute(parts)
        api.get("/topics/{topic}/search") { try await search.answer($0, $1) }
        let encoding = EncodingRoute(broker: parts.broker)
        api.post("/subjects/{subject}/encode") { try await encoding.answer($0, $1) }
        api.get("/whoami") { _, context in
            let scope = parts.broker.scope(of: context.caller, request: "whoami")
            return Response.json(Array(JSON.object(identity(in: scope)).text.utf8))
        }
        api.get("/permissions") { request, context -> Response in
            // The challenge makes a browser prompt for a password, without a denial in the audit log.
            if request.uri.query == "login" { try context.requireAuthentication() }
            let scope = parts.broker.scope(of: context.caller, request: "permissions")
            let allowed = scope.allowedOperations(on: .cluster)
            let operations = AccessCore.Operation.allCases
                .filter { allowed.contains(OperationSet($0)) }
                .map { JSON.string($0.kafkaName) }
            let members =
                identity(in: scope) + [JSON.Member("cluster_operations", .array(operations))]
            return Response.json(Array(JSON.object(members).text.utf8))
        }
        api.get("/openapi.json") { _, _ in Response.json(Array(OpenAPI.document.text.utf8)) }
    }

    private static func identity(in scope: RequestScope) -> [JSON.Member] {
        let groups = scope.caller.principal.groups.map(JSON.string)
        return [
            .init("principal", .string(scope.caller.principal.name)),
            .init("proof", .string("\(scope.caller.principal.proof)")),
            .init("mode", .string(scope.accessMode.word)),
        ] + (scope.caller.principal.proof == .token ? [.init("groups", .array(groups))] : [])
    }
}

/// Refuses all requests but probes: a starting server has no data to show, and knows no access rules.
struct StartGate: RouterMiddleware {
    static let refusal = HTTPFault(
        .serviceUnavailable,
        Fault(
            .unreachable, "the server is starting",
            hint: "Try again later. The server log shows the startup progress."))

    func handle(
        _ request: Request, context: AdminContext,
        next: @concurrent (Request, AdminContext) async throws -> Response
    ) async throws -> Response {
        guard Probes.isPublic(request) else { throw Self.refusal }
        return try await next(request, context)
    }
}

/// Measures the requests of the port.
struct RequestMeter: RouterMiddleware {
    let requests: RequestWatch

    func handle(
        _ request: Request, context: AdminContext,
        next: @concurrent (Request, AdminContext) async throws -> Response
    ) async throws -> Response {
        let start = Moment.now
        var response: Response
        do {
            response = try await next(request, context)
        } catch {
            response = ErrorResponse.make(of: error)
        }
        // The path with its parameters would make a series of each topic.
        let name = "\(request.method) \(context.endpointPath ?? "unknown")"
        requests.end(
            requests.kind(name, .http), of: context.caller, since: start,
            isStream: response.body.contentLength == nil,
            code: response.status.code >= 400 ? "HTTP-\(response.status.code)" : nil)
        return response
    }
}
