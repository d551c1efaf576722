// SPDX-License-Identifier: Apache-2.0

extension SettingsTable {
    /// Settings for traces.
    static let telemetry: [SettingDefinition] = [
        SettingDefinition(
            "telemetry.otlp.endpoint", \.telemetry.endpoint,
            range: "http://host:port or https://host:port, with an optional path, or empty",
            about: """
                OpenTelemetry (OTLP) collector to which spans are exported. For HTTP, the default \
                path is /v1/traces. If empty, spans are not exported. OTEL_EXPORTER_OTLP_ENDPOINT \
                is also supported.
                """,
            render: { $0?.text ?? "" },
            parse: { text in
                text.isEmpty ? .some(nil) : TelemetrySettings.Endpoint(text).map(Optional.some)
            }),
        .choice(
            "telemetry.otlp.protocol", \.telemetry.protocol,
            about: "Export protocol. Collectors accept gRPC on port 4317 and HTTP on port 4318."),
        .path(
            "telemetry.otlp.headers.file", \.telemetry.headersFile, isOptional: true,
            about: """
                File with headers to send to the collector, such as a token: one `name: value` per \
                line. It must be readable only by the server's user and group.
                """),
        .path(
            "telemetry.otlp.ca", \.telemetry.authorities, isOptional: true,
            about: """
                CA certificates in PEM format, used to verify the collector. If empty, the system \
                trust store is used.
                """),
        SettingDefinition(
            "telemetry.ratio", \.telemetry.ratio, range: "number, 0 to 1",
            about: """
                Sampling ratio for requests without a sampling decision from the caller: 0.01 is \
                1%. Requests sampled by the caller are also traced, up to 100 per second, as are \
                server errors.
                """,
            render: { "\($0)" },
            parse: { Double($0).flatMap { (0...1).contains($0) ? $0 : nil } }),
        .choice(
            "telemetry.user_id", \.telemetry.userID,
            about: """
                How spans identify the user: by the authenticated name, by a hash keyed with the \
                cluster's keys, or not at all.
                """),
    ]
}
