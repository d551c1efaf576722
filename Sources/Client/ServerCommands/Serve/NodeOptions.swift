// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Commands
internal import Faults
internal import Logging
internal import PosixDisk
internal import Telemetry

/// The options that override the environment and the configuration file.
struct SettingOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Data directory (data_dir).", valueName: "dir"))
    var dataDir: String?

    @Option(
        help: ArgumentHelp(
            "gRPC listen address (listen.grpc.address); port 0 selects a free port.",
            valueName: "host:port"))
    var listen: String?

    @Option(
        help: ArgumentHelp(
            """
            Kafka listen address (listen.kafka.address); port 0 selects a free port, none disables \
            it.
            """,
            valueName: "host:port"))
    var kafka: String?

    @Option(
        help: ArgumentHelp(
            """
            Listen address for the console and metrics (listen.admin.address); port 0 selects a \
            free port, none disables it.
            """,
            valueName: "host:port"))
    var admin: String?

    @Option(
        help: ArgumentHelp(
            """
            Listen address for the API of the schema registry (listen.schemas.address); port 0 \
            selects a free port, none disables it.
            """,
            valueName: "host:port"))
    var schemas: String?

    @Option(
        help: ArgumentHelp(
            "Gossip listen address (gossip.bind); port 0 selects a free port, none disables it.",
            valueName: "host:port"))
    var gossip: String?

    @Option(
        help: ArgumentHelp(
            "Peer listen address (listen.peers.address); port 0 selects a free port.",
            valueName: "host:port"))
    var peers: String?

    @Option(
        help: ArgumentHelp(
            "A seed server to join (gossip.seeds); may be repeated.",
            valueName: "host:port"))
    var join: [String] = []

    @Option(
        help: ArgumentHelp("Minimum log level (log.level).", valueName: "level"))
    var logLevel: String?

    @Option(
        help: ArgumentHelp(
            "Any setting, such as disk.low=2GiB; may be repeated.", valueName: "key=value"),
        transform: SettingFlag.init)
    var set: [SettingFlag] = []

    /// The settings that the options set, by key.
    var flags: [String: String] {
        var flags = Dictionary(set.map { ($0.key, $0.value) }) { $1 }
        flags["data_dir"] = dataDir ?? flags["data_dir"]
        flags["listen.grpc.address"] = listen ?? flags["listen.grpc.address"]
        flags["listen.kafka.address"] = kafka ?? flags["listen.kafka.address"]
        flags["listen.admin.address"] = admin ?? flags["listen.admin.address"]
        flags["listen.schemas.address"] = schemas ?? flags["listen.schemas.address"]
        flags["gossip.bind"] = gossip ?? flags["gossip.bind"]
        flags["listen.peers.address"] = peers ?? flags["listen.peers.address"]
        if !join.isEmpty { flags["gossip.seeds"] = join.joined(separator: ", ") }
        flags["log.level"] = logLevel ?? flags["log.level"]
        return flags
    }
}

/// A setting as typed.
struct SettingFlag: Sendable, Equatable {
    var key: String
    var value: String

    /// Parses text such as `disk.low=2GiB`.
    init(_ text: String) throws {
        guard let pair = NameAndValue(text) else {
            throw ValidationError("expected key=value, such as disk.low=2GiB")
        }
        (key, value) = (pair.name, pair.value)
    }
}

/// The option for the configuration file.
struct FileOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("The configuration file. (default: CORDWOOD_CONFIG)", valueName: "file"),
        completion: .file(extensions: ["yaml", "yml"]))
    var config: String?

    /// The path of the file; `nil` without one.
    func path(in session: Session) -> String? {
        let variable = session.environment["CORDWOOD_CONFIG"] ?? ""
        return config ?? (variable.isEmpty ? nil : variable)
    }
}

/// Runs a node until it is stopped.
enum NodeProcess {
    /// Runs a node that logs to standard error.
    ///
    /// - Parameter loader: Reloads the settings on SIGHUP; without it, SIGHUP stops the node.
    static func run(
        _ settings: Settings, in session: Session, reloading loader: SettingsLoader? = nil,
        onReady: @escaping @Sendable (Node) -> Void
    ) async throws(Fault) {
        let output = logOutput(settings, in: session)
        defer { output.flush() }
        let logger = output.logger(label: "cordwood")
        try takeDescriptors()
        let reload = loader.map { SettingsReload(loader: $0, settings: settings, output: output) }
        try await NodeRunner.run(
            settings: settings, fileSystem: PosixFileSystem(), logger: logger, output: output,
            reload: reload,
            onReady: onReady)
    }

    /// Runs the servers of a cluster in this process.
    ///
    /// - Parameters:
    ///   - settings: The settings of each server.
    ///   - common: The settings of the process.
    static func runCluster(
        _ settings: [Settings], like common: Settings, in session: Session,
        onReady: @escaping @Sendable ([Node]) -> Void
    ) async throws(Fault) {
        let output = logOutput(common, in: session)
        defer { output.flush() }
        try takeDescriptors()
        try await NodeRunner.runCluster(
            settings, fileSystem: PosixFileSystem(), logger: output.logger(label: "cordwood"),
            output: output,
            onReady: onReady,
            // Servers that stop together would warn that they lose each other.
            onStop: { output.setLevel(max(common.log.level, .error)) })
    }

    private static func logOutput(_ settings: Settings, in session: Session) -> LogOutput {
        let output = LogOutput.standardError(
            format: settings.log.format,
            identity: .init(nodeID: settings.nodeID, version: Version.number),
            environment: session.environment)
        output.bootstrap(level: settings.log.level)
        return output
    }

    /// Raises the limit for open files as far as possible; throws if it is still too low.
    static func takeDescriptors() throws(Fault) {
        DescriptorShares.raiseLimit()
        let total = DescriptorShares.current.total
        guard total < DescriptorShares.leastTotal else { return }
        throw Fault(
            .invalidValue,
            "the server requires at least \(DescriptorShares.leastTotal) open files, but "
                + "the limit is \(total)",
            hint: "Raise the limit: ulimit -n 65536, or LimitNOFILE=65536 in a systemd unit.")
    }
}
