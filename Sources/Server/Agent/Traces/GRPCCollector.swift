// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import NIOCore
internal import Traces

/// A collector that takes spans over OTLP with gRPC.
struct GRPCCollector: ConnectedCollector {
    private static let method = MethodDescriptor(
        fullyQualifiedService: "opentelemetry.proto.collector.trace.v1.TraceService",
        method: "Export")

    private let client: GRPCClient<HTTP2ClientTransport.Posix>
    private let metadata: Metadata
    private let timeout: Duration

    /// A collector that is connected to while ``run()`` runs.
    init(
        _ settings: TelemetrySettings, at endpoint: TelemetrySettings.Endpoint,
        _ headers: CollectorHeaders
    ) throws {
        let security: HTTP2ClientTransport.Posix.TransportSecurity =
            endpoint.isSecure
            ? .tls { tls in
                guard !settings.authorities.isEmpty else { return }
                tls.trustRoots = .certificates([.file(path: settings.authorities, format: .pem)])
            } : .plaintext
        var config = HTTP2ClientTransport.Posix.Config.defaults
        if endpoint.isSecure {
            config.channelDebuggingCallbacks.onCreateTCPConnection = {
                [host = endpoint.host] channel in
                channel.eventLoop.makeCompletedFuture {
                    try HostNameCheck.add(to: channel, of: host)
                }
            }
        }
        client = GRPCClient(
            transport: try HTTP2ClientTransport.Posix(
                target: Self.target(endpoint), transportSecurity: security, config: config)
        )
        var metadata = Metadata()
        for header in headers.ofRequest { metadata.addString(header.value, forKey: header.name) }
        self.metadata = metadata
        timeout = settings.variables.timeout
    }

    /// The target for the transport.
    ///
    /// The host of a DNS target becomes the TLS server name, which must not be an IP address. Without
    /// a server name, the certificate is verified against the address.
    private static func target(_ endpoint: TelemetrySettings.Endpoint) -> any ResolvableTarget {
        let (host, port) = (endpoint.host, endpoint.port)
        // A host that is not an IP address is a name.
        switch try? NIOCore.SocketAddress(ipAddress: host, port: port) {
        case .v4?: return .ipv4(address: host, port: port)
        case .v6?: return .ipv6(address: host, port: port)
        default: return .dns(host: host, port: port)
        }
    }

    /// Keeps the connection until ``close()``.
    func run() async {
        // The calls report what is wrong with the connection.
        try? await client.runConnections()
    }

    func close() async { client.beginGracefulShutdown() }

    func send(_ request: [UInt8]) async -> ExportOutcome {
        var options = CallOptions.defaults
        options.timeout = timeout
        options.waitForReady = false
        do {
            return try await client.unary(
                request: ClientRequest(message: request, metadata: metadata),
                descriptor: Self.method, serializer: PlainBytes(), deserializer: PlainBytes(),
                options: options
            ) { response in
                .taken(refused: TraceExport.refusedCount(in: try response.message))
            }
        } catch let error as RPCError {
            let isBusy = [.unavailable, .resourceExhausted].contains(error.code)
            return isBusy
                ? .busy("\(error)", retryAfter: nil) : .refused("\(error)")
        } catch {
            return .refused("\(error)")
        }
    }
}

/// Passes messages on that are encoded already.
private struct PlainBytes: MessageSerializer, MessageDeserializer {
    func serialize<Bytes: GRPCContiguousBytes>(_ message: [UInt8]) throws -> Bytes {
        Bytes(message)
    }

    func deserialize<Bytes: GRPCContiguousBytes>(_ serializedMessageBytes: Bytes) throws -> [UInt8]
    {
        serializedMessageBytes.withUnsafeBytes { Array($0) }
    }
}
