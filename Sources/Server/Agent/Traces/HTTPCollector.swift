// SPDX-License-Identifier: Apache-2.0

internal import AsyncHTTPClient
internal import Encryption
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL
internal import Traces
internal import WebClient

/// A collector that takes spans over OTLP with HTTP.
struct HTTPCollector: ConnectedCollector {
    /// The statuses after which the same request may succeed later.
    private static let busyStatuses: Set<UInt> = [429, 502, 503, 504]
    /// The most bytes of a response.
    private static let responseMax = 64 << 10

    private let client: HTTPClient
    private let request: HTTPClientRequest
    private let timeout: TimeAmount

    init(
        _ settings: TelemetrySettings, at endpoint: TelemetrySettings.Endpoint,
        _ headers: CollectorHeaders
    ) {
        let configuration = HTTPClient.Configuration(
            host: endpoint.host,
            trusting: settings.authorities.isEmpty ? nil : .file(settings.authorities))
        client = HTTPClient(configuration: configuration)
        var endpoint = endpoint
        if endpoint.path.isEmpty { endpoint.path = "/v1/traces" }
        var request = HTTPClientRequest(url: endpoint.text)
        request.method = .POST
        for header in headers.ofRequest {
            request.headers.add(name: header.name, value: header.value)
        }
        request.headers.replaceOrAdd(name: "content-type", value: "application/x-protobuf")
        self.request = request
        timeout = TimeAmount(settings.variables.timeout)
    }

    func run() async {}

    func close() async {
        // Fails only if the client is closed already.
        try? await client.shutdown()
    }

    func send(_ bytes: [UInt8]) async -> ExportOutcome {
        var request = request
        request.body = .bytes(ByteBuffer(bytes: bytes))
        do {
            let response = try await client.execute(request, timeout: timeout)
            guard response.status.code == 200 else {
                let reason = "HTTP status \(response.status.code)"
                guard Self.busyStatuses.contains(response.status.code) else {
                    return .refused(reason)
                }
                let pause = response.headers.first(name: "retry-after").flatMap { Int($0) }
                return .busy(reason, retryAfter: pause.map { .seconds(max(0, $0)) })
            }
            let body = try await response.body.collect(upTo: Self.responseMax)
            return .taken(refused: TraceExport.refusedCount(in: Array(buffer: body)))
        } catch {
            return .busy(error.serverTLSFailure ?? "\(error)", retryAfter: nil)
        }
    }
}
