// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Crypto
internal import Faults
internal import Logging
internal import Traces

/// The spans of a node, and their way to a collector, if there is one.
struct NodeTraces: Sendable {
    /// How long the end of a node waits for the last spans to be sent.
    private static let finishMax = Duration.seconds(2)

    let recorder: SpanRecorder
    /// `nil` without a collector.
    private let exporting: Task<Void, Never>?

    /// Begins to export spans, if the settings name a collector.
    ///
    /// - Parameter key: The key for hashes of users' names, which all servers of the cluster have.
    init(
        _ settings: Settings, headers: CollectorHeaders, key: [UInt8], logger: Logger
    ) throws(Fault) {
        let telemetry = settings.telemetry
        for warning in telemetry.variables.warnings {
            // The variable is part of the message, because repeats of one message are suppressed.
            logger.warning("\(warning)")
        }
        let destination = try Self.destination(telemetry, headers, logger)
        let recorder = SpanRecorder(
            ratio: telemetry.ratio, isExported: destination != nil,
            userID: Self.userID(telemetry.userID, key))
        self.recorder = recorder
        guard let (endpoint, collector) = destination else {
            exporting = nil
            return
        }
        let exporter = SpanExporter(
            recorder, as: TraceExport(resource: Self.resource(settings), version: Release.number),
            to: collector
        ) { count, reason in
            logger.warning(
                "cannot export spans to the collector",
                metadata: [
                    "spans": .stringConvertible(count), "endpoint": "\(endpoint.text)",
                    "error": "\(reason)",
                ])
        }
        // Unstructured: spans are sent from here on, before the node's `run` is called.
        exporting = Task {
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await collector.run() }
                await exporter.run()
                await collector.close()
            }
        }
    }

    /// Sends the spans that are left, and ends the export.
    func finish() async {
        recorder.finish()
        guard let exporting else { return }
        let limit = Task {
            // A collector that does not answer must not hold up the stop of the server.
            try await Task.sleep(for: Self.finishMax)
            exporting.cancel()
        }
        await exporting.value
        limit.cancel()
    }

    /// Throws what a start would; connects to nothing.
    static func check(
        _ settings: TelemetrySettings, _ headers: CollectorHeaders, logger: Logger
    ) async throws(Fault) {
        try await destination(settings, headers, logger)?.1.close()
    }

    /// The collector and its endpoint; `nil` if spans are not exported.
    private static func destination(
        _ settings: TelemetrySettings, _ headers: CollectorHeaders, _ logger: Logger
    ) throws(Fault) -> (TelemetrySettings.Endpoint, any ConnectedCollector)? {
        guard !settings.variables.isDisabled, let endpoint = settings.endpoint else { return nil }
        switch settings.protocol {
        case .http: return (endpoint, HTTPCollector(settings, at: endpoint, headers))
        case .grpc:
            do {
                return (endpoint, try GRPCCollector(settings, at: endpoint, headers))
            } catch {
                if let source = settings.variables.settings[OpenTelemetryVariables.authoritiesKey],
                    source.text == settings.authorities
                {
                    // The system's CAs are no substitute: they accept more than the operator chose.
                    logger.warning(
                        "\(source.variable): the certificate cannot be loaded; spans are not exported",
                        metadata: ["path": "\(source.text)", "error": "\(error)"])
                    return nil
                }
                throw Fault(
                    .invalidValue, "spans cannot be sent to \(endpoint.text): \(error)",
                    hint: "Check telemetry.otlp.endpoint and telemetry.otlp.ca.")
            }
        }
    }

    /// The attributes of the server itself.
    private static func resource(_ settings: Settings) -> [SpanRecord.Attribute] {
        var pairs = [
            OpenTelemetryVariables.Pair(name: "service.name", value: "cordwood"),
            .init(name: "service.version", value: Release.number),
            .init(name: "service.instance.id", value: settings.nodeID),
        ]
        for pair in settings.telemetry.variables.resource {
            pairs.removeAll { $0.name.utf8.elementsEqual(pair.name.utf8) }
            pairs.append(pair)
        }
        return pairs.map { ($0.name, .text($0.value)) }
    }

    private static func userID(
        _ form: TelemetrySettings.UserID, _ key: [UInt8]
    ) -> @Sendable (String) -> SpanRecord.Attribute? {
        switch form {
        case .off: return { _ in nil }
        case .plain: return { ("enduser.id", .text($0)) }
        case .hashed:
            return { name in
                // A plain hash could be found with a list of names.
                let code = HMAC<SHA256>.authenticationCode(
                    for: Array(name.utf8), using: SymmetricKey(data: key))
                return ("enduser.pseudo.id", .text(Hexadecimal.text(Array(code)[..<16])))
            }
        }
    }
}

/// A collector with a connection of its own.
protocol ConnectedCollector: SpanCollector {
    /// Serves the connection until ``close()``.
    func run() async
    /// Ends the connection.
    func close() async
}
