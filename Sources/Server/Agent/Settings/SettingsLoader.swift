// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
public import Faults
internal import Glibc

/// Reads a node's settings: flags over `CORDWOOD_*` variables over the file over the defaults.
///
/// The variables of OpenTelemetry come between the others and the file.
public struct SettingsLoader: Sendable {
    /// `CORDWOOD_*` variables that are no settings: the command line reads them.
    public static let commandVariables: Set<String> = [
        "CORDWOOD_CONFIG", "CORDWOOD_SERVER", "CORDWOOD_CLIENT_CA", "CORDWOOD_CLIENT_CERT",
        "CORDWOOD_CLIENT_KEY", "CORDWOOD_CLIENT_USER", "CORDWOOD_CLIENT_PASSWORD",
        "CORDWOOD_CLIENT_PASSWORD_FILE", "CORDWOOD_CLIENT_TOKEN", "CORDWOOD_CLIENT_TOKEN_FILE",
    ]

    /// Values by key from the command line, such as `listen.grpc.address`: `127.0.0.1:0`.
    public var flags: [String: String]
    /// The environment; other variables than `CORDWOOD_*` are left alone.
    public var environment: [String: String]
    /// The variables of OpenTelemetry.
    private let openTelemetryEnvironment: [String: String]
    /// The path of the YAML file, if there is one.
    public var file: String?
    /// The directory that `~` stands for at the beginning of a path.
    public var home: String?
    /// The defaults: ``Settings/init()`` for `serve`, ``Settings/development`` for `dev`.
    public var defaults: Settings
    /// The default of `memory.limit`; `nil` where the process is somebody else's.
    var availableMemory: Int?
    private var serverCount = 1

    /// A loader with these sources.
    public init(
        flags: [String: String] = [:], environment: [String: String] = [:], file: String? = nil,
        defaults: Settings = Settings()
    ) {
        self.flags = flags
        self.environment = environment.filter { $0.key.hasPrefix("CORDWOOD_") }
        openTelemetryEnvironment = environment.filter { $0.key.hasPrefix("OTEL_") }
        home = environment["HOME"]
        self.file = file
        self.defaults = defaults
    }

    /// The loader for a process that runs nothing but servers, which may use its memory.
    package func owningProcess(serverCount: Int = 1) -> Self {
        var loader = self
        (loader.availableMemory, loader.serverCount) = (MachineMemory().limit, max(1, serverCount))
        return loader
    }

    /// Returns the settings.
    ///
    /// - Throws: The first fault that ``check()`` finds.
    public func load() throws(Fault) -> LoadedSettings {
        let (loaded, faults) = read()
        if let fault = faults.first { throw fault }
        return loaded
    }

    /// Returns all faults of the settings; none if they are valid.
    ///
    /// Faults are unknown keys, with the nearest valid name, values of the wrong type or out of
    /// range, and values that contradict each other.
    public func check() -> [Fault] {
        read().faults
    }

    /// Returns a message for each value that is probably a mistake, but does not stop a start.
    ///
    /// These are invalid or unsupported variables of OpenTelemetry, placeholders, administrators
    /// that cannot exist, issuers that share names, and budgets that exceed the memory limit.
    public func warnings() -> [String] {
        let loaded = read().loaded
        let settings = loaded.settings
        return settings.telemetry.variables.warnings
            + settings.tokens.warnings(for: settings.administrators)
            + settings.tokens.prefixWarnings
            + (loaded.memoryWarning.map { [$0] } ?? [])
            + PathList.warnings(forDataDirectory: settings.dataDirectory)
            + loaded.entries.filter { Self.hasPlaceholder($0.value) }.map {
                "\($0.source): \($0.key) is '\($0.value)'. \(Self.placeholderNote)"
            }
    }

    private static let placeholderNote = "Variables in values are not expanded."

    private static func hasPlaceholder(_ text: String) -> Bool {
        text.contains("$") || text.contains("{{")
    }

    /// Returns the settings, which are valid only if there are no faults.
    func read() -> (loaded: LoadedSettings, faults: [Fault]) {
        var faults: [Fault] = []
        var settingsFile: SettingsFile?
        if let file {
            do {
                settingsFile = try SettingsFile(path: file, names: SettingsReference.keys)
            } catch {
                faults += [error] + Self.unknownProperties(in: file)
            }
        }
        let keys = (settingsFile?.keys.map(\.name) ?? []) + Array(flags.keys)
        let named = NamedSection.all.flatMap {
            $0.definitions(inKeys: keys, variables: Array(environment.keys))
        }
        let definitions = SettingsTable.definitions + named
        faults += unknownKeys(in: settingsFile, among: definitions)

        let openTelemetry = openTelemetryVariables(over: settingsFile)
        let layers = layers(over: settingsFile, openTelemetry)
        var settings = defaults
        settings.telemetry.variables = openTelemetry
        var entries: [LoadedSettings.Entry] = []
        var set: Set<String> = []
        for definition in definitions {
            var source = SettingSource.defaults
            do {
                if let found = try value(of: definition, in: layers) {
                    source = found.source(definition)
                    let text =
                        definition.isPath
                        ? try expanded(found.text) : String(trimming: found.text.utf8)
                    if definition.isPath { try PathList.refuse(text) }
                    if definition.share == nil || text.lowercased() != "auto" {
                        try definition.write(text, &settings)
                        set.insert(definition.key)
                    }
                }
            } catch {
                faults.append(refusal(of: definition, at: source, error, in: layers))
            }
            let value = definition.isSecret ? "***" : definition.read(settings)
            entries.append(.init(key: definition.key, value: value, source: source))
        }
        var loaded = LoadedSettings(settings: settings, entries: entries)
        loaded.fitRecordLimitToQueue()
        loaded.divideMemory(available: availableMemory, serverCount: serverCount, besides: set)
        // Check the rules between values only if each value is valid by itself.
        return (loaded, faults.isEmpty ? SettingsRules.broken(in: loaded) : faults)
    }
}

// MARK: - Layers

extension SettingsLoader {
    /// One source of values.
    private struct Layer {
        var text: (SettingDefinition) throws(UnexpectedList) -> String?
        var source: (SettingDefinition) -> SettingSource
    }

    /// The file has a list for a setting with a single value.
    private struct UnexpectedList: Error {}

    private struct Found {
        var text: String
        var source: (SettingDefinition) -> SettingSource
    }

    /// Reads the variables of OpenTelemetry for the protocol that all sources together select.
    ///
    /// The valid forms of an endpoint depend on the protocol.
    private func openTelemetryVariables(over file: SettingsFile?) -> OpenTelemetryVariables {
        let layers = layers(over: file, OpenTelemetryVariables(openTelemetryEnvironment))
        // `read` reports a protocol that is invalid.
        let found = SettingsTable.definitions.first { $0.key == OpenTelemetryVariables.protocolKey }
            .flatMap { try? value(of: $0, in: layers) }
        let selected = found.flatMap {
            TelemetrySettings.OTLPProtocol(rawValue: $0.text.lowercased())
        }
        return OpenTelemetryVariables(
            openTelemetryEnvironment, protocol: selected ?? defaults.telemetry.protocol, home: home)
    }

    /// The sources of values, the strongest first.
    private func layers(
        over file: SettingsFile?, _ openTelemetry: OpenTelemetryVariables
    ) -> [Layer] {
        var layers = [
            Layer(text: { flags[$0.key] }, source: { _ in .flag }),
            Layer(
                text: { environment[$0.variable] }, source: { .environment(variable: $0.variable) }),
            Layer(
                text: { openTelemetry.settings[$0.key]?.text },
                source: {
                    .environment(variable: openTelemetry.settings[$0.key]?.variable ?? $0.variable)
                }),
        ]
        guard let file else { return layers }
        func text(of definition: SettingDefinition) throws(UnexpectedList) -> String? {
            guard let key = file.keys.first(where: { $0.name == definition.key }) else {
                return nil
            }
            guard definition.takesList || !key.isList else { throw UnexpectedList() }
            return key.isNull ? "" : key.texts.joined(separator: ", ")
        }
        layers.append(
            Layer(text: text, source: { .file(path: file.path, line: file.line(of: $0.key)) }))
        return layers
    }

    private func value(of definition: SettingDefinition, in layers: [Layer]) throws -> Found? {
        for layer in layers {
            if let text = try layer.text(definition) {
                return Found(text: text, source: layer.source)
            }
        }
        return nil
    }

    /// Replaces `~` at the beginning of a path with the user's home, as a shell does.
    private func expanded(_ path: String) throws(SettingDefinition.Mismatch) -> String {
        guard path == "~" || path.hasPrefix("~/") else { return path }
        guard let home, !home.isEmpty else {
            throw SettingDefinition.Mismatch(expected: "an absolute path, because HOME is not set")
        }
        let whole = home + path.dropFirst()
        guard access(path, F_OK) != 0 else {
            throw SettingDefinition.Mismatch(
                expected: "./\(path) for the existing path with that literal name, or \(whole)")
        }
        return whole
    }
}

// MARK: - Refusals

extension SettingsLoader {
    private func refusal(
        of definition: SettingDefinition, at source: SettingSource, _ error: any Error,
        in layers: [Layer]
    ) -> Fault {
        guard let mismatch = error as? SettingDefinition.Mismatch else {
            // Only values in the file have types, and the only wrong type is a list where none is
            // allowed.
            let place = layers.last.map { "\($0.source(definition))" } ?? ""
            return Fault(
                .invalidValue, "\(place): \(definition.key) is a list",
                hint: "Expected a single value: \(definition.range).")
        }
        // An error cannot occur: the value was read a moment ago.
        let text = definition.isSecret ? "***" : (try? value(of: definition, in: layers))?.text
        let note =
            Self.hasPlaceholder(text ?? "")
            ? " \(Self.placeholderNote) Set \(definition.variable) to the value instead." : ""
        return Fault(
            .invalidValue, "\(source): \(definition.key) cannot be '\(text ?? "")'",
            hint: "Expected \(mismatch.expected).\(note)")
    }

    private func unknownKeys(in file: SettingsFile?, among definitions: [SettingDefinition])
        -> [Fault]
    {
        let names = definitions.map(\.key)
        var faults = (file?.unknownKeys(among: names) ?? []).map { key in
            Self.unknown(key.name, "\(key.source)", among: names)
        }
        let variables = definitions.map(\.variable)
        for variable in environment.keys.sorted() {
            guard !variables.contains(variable), !Self.commandVariables.contains(variable),
                !Self.isServiceLink(variable, value: environment[variable] ?? "")
            else { continue }
            faults.append(Self.unknown(variable, "environment", among: variables))
        }
        for key in flags.keys.sorted() where !names.contains(key) {
            faults.append(Self.unknown(key, "flag", among: names))
        }
        return faults
    }

    /// The unknown keys of a file in the format of `server.properties`, each with its equivalent.
    private static func unknownProperties(in path: String) -> [Fault] {
        // The caller has reported a file that cannot be read.
        guard let text = try? SettingsFile.read(path) else { return [] }
        let names = SettingsReference.keys
        return SettingsFile.properties(in: text).filter { !names.contains($0.name) }.map {
            unknown($0.name, "\(path):\($0.line)", among: names)
        }
    }

    static func unknown(_ name: String, _ place: String, among names: [String]) -> Fault {
        let hint =
            NamedSection.all.compactMap { $0.hint(for: name) }.first
            ?? ForeignSettings.hint(for: name)
        return .unknownKey(name, in: place, among: names, hint: hint)
    }

    /// Whether Kubernetes set a variable for a Service whose name begins with cordwood.
    ///
    /// Every container in its namespace gets such variables, for example
    /// `CORDWOOD_KAFKA_PORT_9092_TCP_ADDR`. The value tells the link `CORDWOOD_KAFKA_PORT=tcp://…` from a
    /// mistaken `CORDWOOD_KAFKA_PORT=9092`.
    static func isServiceLink(_ variable: String, value: String) -> Bool {
        let words = variable.split(separator: "_").dropFirst().map(String.init)
        let protocols = ["TCP", "UDP", "SCTP"]
        if words.first == "PORT" || variable.hasSuffix("_SERVICE_HOST") { return true }
        return words.indices.contains { index in
            guard words[index] == "PORT" else { return false }
            if words[index - 1] == "SERVICE" { return true }
            let rest = Array(words[(index + 1)...])
            if rest.isEmpty {
                return protocols.contains { value.uppercased().hasPrefix("\($0)://") }
            }
            return rest.count >= 2 && UInt16(rest[0]) != nil && protocols.contains(rest[1])
        }
    }
}
