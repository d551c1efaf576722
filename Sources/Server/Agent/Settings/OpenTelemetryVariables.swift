// SPDX-License-Identifier: Apache-2.0

/// The variables that OpenTelemetry defines for every program, as far as a server follows them.
///
/// Some have the meaning of a setting; the setting's own variable comes before them. A platform may set
/// them for all its programs, so none of them stops a server: as OpenTelemetry specifies, an invalid or
/// unknown value causes a warning and counts as unset.
public struct OpenTelemetryVariables: Sendable, Equatable {
    /// The value of a setting, and the variable that it comes from.
    struct Value: Sendable, Equatable {
        var variable: String
        var text: String
    }

    static let protocolKey = "telemetry.otlp.protocol"
    static let authoritiesKey = "telemetry.otlp.ca"
    /// The longest time for one request to the collector, in milliseconds.
    private static let timeoutMax = 600_000

    /// The values of settings, by key; all of them are valid.
    private(set) var settings: [String: Value] = [:]
    /// The attributes of the process.
    private(set) var resource: [Pair] = []
    /// Headers for the collector, which are secrets.
    private(set) var headers: [Pair] = []
    /// The time for one request to the collector.
    private(set) var timeout = Duration.seconds(10)
    /// Whether nothing is exported, whatever the settings say.
    private(set) var isDisabled = false
    /// A message for each value that is not used.
    ///
    /// Endpoints and headers may be secret, and are not quoted.
    private(set) var warnings: [String] = []

    /// No variables.
    init() {}

    /// The variables of an environment.
    ///
    /// - Parameters:
    ///   - selected: The protocol in effect, whichever source selects it.
    ///   - home: The directory that `~` stands for at the beginning of a path.
    init(
        _ environment: [String: String], protocol selected: TelemetrySettings.OTLPProtocol = .http,
        home: String? = nil
    ) {
        let reader = Reader(environment: environment)
        isDisabled = flag(reader.values("OTEL_SDK_DISABLED"))
        guard !isDisabled else { return }
        readSampler(reader)
        readExporters(reader)
        guard !isDisabled else { return }
        readProtocol(reader)
        readEndpoint(reader, for: selected)
        readCertificate(reader, home: home)
        readTimeout(reader)
        readHeaders(reader)
        readResource(reader)
    }
}

// MARK: - Variables

extension OpenTelemetryVariables {
    private mutating func readSampler(_ reader: Reader) {
        for var sampler in reader.values("OTEL_TRACES_SAMPLER") {
            switch sampler.text.lowercased() {
            case "always_on", "parentbased_always_on": sampler.text = "1"
            case "always_off", "parentbased_always_off": sampler.text = "0"
            case "traceidratio", "parentbased_traceidratio":
                sampler.text = "1"
                for argument in reader.values("OTEL_TRACES_SAMPLER_ARG") {
                    if let ratio = Double(argument.text), (0...1).contains(ratio) {
                        sampler = argument
                    } else {
                        ignore(argument, expected: "a number from 0 to 1")
                    }
                }
            default:
                return ignore(
                    sampler,
                    expected: "always_on, always_off or traceidratio, with or without parentbased_")
            }
            settings["telemetry.ratio"] = sampler
        }
    }

    private mutating func readExporters(_ reader: Reader) {
        for list in reader.values("OTEL_TRACES_EXPORTER") {
            let names = Pair.items(of: list.text)
            for name in names where !["otlp", "none"].contains(name.lowercased()) {
                ignore(Value(variable: list.variable, text: name), expected: "otlp or none")
            }
            isDisabled = names.contains { $0.lowercased() == "none" }
        }
    }

    private mutating func readProtocol(_ reader: Reader) {
        for var value in reader.exporterValues("PROTOCOL") {
            var selected = TelemetrySettings.OTLPProtocol(rawValue: value.text.lowercased())
            if value.text.lowercased() == "http/json" {
                // The endpoint then is an HTTP receiver, and these accept both encodings.
                warnings.append(
                    "\(value.variable): http/json is not supported; using http/protobuf")
                selected = .http
            }
            guard let selected else {
                ignore(value, expected: "grpc or http/protobuf")
                continue
            }
            value.text = selected.rawValue
            settings[Self.protocolKey] = value
            return
        }
    }

    private mutating func readEndpoint(
        _ reader: Reader, for selected: TelemetrySettings.OTLPProtocol
    ) {
        let isInsecure = flag(reader.exporterValues("INSECURE"))
        for var value in reader.exporterValues("ENDPOINT") {
            var parsed = TelemetrySettings.Endpoint(value.text)
            if parsed == nil, selected == .grpc {
                parsed = TelemetrySettings.Endpoint(target: value.text, isSecure: !isInsecure)
            }
            guard var endpoint = parsed else {
                let forms = selected == .grpc ? "host:port or " : ""
                warnings.append(
                    "\(value.variable): invalid endpoint is ignored; expected \(forms)an http:// or "
                        + "https:// URL without user or query")
                continue
            }
            if selected == .http {
                // The endpoint of traces is used as it is; the common one is a base URL.
                let isBase = value.variable == "OTEL_EXPORTER_OTLP_ENDPOINT"
                if endpoint.path.isEmpty || isBase && !endpoint.path.hasSuffix("/") {
                    endpoint.path += "/"
                }
                if isBase { endpoint.path += "v1/traces" }
            }
            value.text = endpoint.text
            settings["telemetry.otlp.endpoint"] = value
            return
        }
    }

    private mutating func readCertificate(_ reader: Reader, home: String?) {
        guard var value = reader.exporterValues("CERTIFICATE").first else { return }
        // The loader would refuse a `~` that it cannot expand.
        if value.text == "~" || value.text.hasPrefix("~/") {
            let home = home ?? ""
            value.text = home.isEmpty ? "./\(value.text)" : "\(home)\(value.text.dropFirst())"
        }
        settings[Self.authoritiesKey] = value
    }

    private mutating func readTimeout(_ reader: Reader) {
        for value in reader.exporterValues("TIMEOUT") {
            guard let count = Int(value.text), count >= 0 else {
                ignore(value, expected: "a number of milliseconds")
                continue
            }
            // 0 stands for no limit.
            timeout = .milliseconds(count == 0 ? Self.timeoutMax : min(count, Self.timeoutMax))
            return
        }
    }

    private mutating func readHeaders(_ reader: Reader) {
        guard let value = reader.exporterValues("HEADERS").first else { return }
        headers = pairs(in: value) { $0.isValidHeader }
    }

    private mutating func readResource(_ reader: Reader) {
        for value in reader.values("OTEL_RESOURCE_ATTRIBUTES") {
            resource = pairs(in: value) { _ in true }
        }
        for value in reader.values("OTEL_SERVICE_NAME") {
            resource.removeAll { $0.name == "service.name" }
            resource.append(Pair(name: "service.name", value: value.text))
        }
    }
}

// MARK: - Types of values

extension OpenTelemetryVariables {
    /// Finds the variables that are set; an empty value counts as unset.
    private struct Reader {
        var environment: [String: String]

        /// The values of variables, in the order of their names here.
        func values(_ names: String...) -> [Value] {
            names.map { Value(variable: $0, text: String(trimming: (environment[$0] ?? "").utf8)) }
                .filter { !$0.text.isEmpty }
        }

        /// The values of an option of the exporter: that for traces, then that for all signals.
        func exporterValues(_ option: String) -> [Value] {
            values("OTEL_EXPORTER_OTLP_TRACES_\(option)", "OTEL_EXPORTER_OTLP_\(option)")
        }
    }

    /// Whether the first value is `true`; any other value is false.
    private mutating func flag(_ values: [Value]) -> Bool {
        guard let value = values.first else { return false }
        let text = value.text.lowercased()
        if text != "true", text != "false" { ignore(value, expected: "true or false") }
        return text == "true"
    }

    /// The valid entries of `name=value,name=value`, where values are percent-encoded.
    private mutating func pairs(in list: Value, where isValid: (Pair) -> Bool) -> [Pair] {
        var pairs: [Pair] = []
        for (number, item) in Pair.items(of: list.text).enumerated() {
            if let pair = Pair(item.utf8, separator: "=")?.percentDecoded, isValid(pair) {
                pairs.append(pair)
            } else {
                warnings.append("\(list.variable): invalid entry \(number + 1) is ignored")
            }
        }
        return pairs
    }

    private mutating func ignore(_ value: Value, expected: String) {
        warnings.append(
            "\(value.variable): unsupported value '\(value.text)' is ignored; expected \(expected)")
    }
}
