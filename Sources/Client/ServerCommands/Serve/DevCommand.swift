// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Bytes
internal import Commands
internal import Disk
internal import Faults
internal import Logging
internal import PosixDisk

/// `cordwood dev`: runs a server for development.
struct DevCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "dev", abstract: "Run a development server without configuration.",
        usage: "cordwood dev [options]",
        discussion: examples(
            "cordwood dev", "cordwood dev --servers 3 --tls",
            """
            Listens on loopback only, and stores its data in ./.cordwood-dev. A single server and a \
            cluster keep separate data there. With --tls, it \
            writes certificates to the tls subdirectory and prints commands that use them. \
            CORDWOOD_* variables apply; configuration files are ignored.
            """))

    static var handlesSignals: Bool { true }

    @Flag(help: "Delete all topics and groups in the data directory before starting.")
    var fresh = false

    @Option(
        help: ArgumentHelp(
            "Run a cluster of this many servers, with port numbers 10 apart.",
            valueName: "count"))
    var servers = 1

    @Flag(help: "Require mutual TLS, with certificates generated at the first start.")
    var tls = false

    @OptionGroup var options: SettingOptions

    @Option(
        name: [.short, .customLong("output")],
        help: ArgumentHelp(
            "With json, print the ready message as JSON to standard output.", valueName: "format"))
    var output = OutputFormat.table

    func validate() throws {
        guard DevCluster.counts.contains(servers) else {
            throw ValidationError(
                """
                --servers must be \(DevCluster.counts.lowerBound) to \(DevCluster.counts.upperBound)
                """)
        }
    }

    func perform(in session: Session) async throws {
        var defaults = Settings.development
        // The ready message reports success, so the log needs only warnings.
        defaults.log.level = .warning
        defaults.listen.schemasAddress = ListenAddress(host: "127.0.0.1", port: 8081)
        if servers > 1 { defaults.gossip.profile = .local }
        var loader = SettingsLoader(
            flags: options.flags, environment: session.environment, defaults: defaults
        ).owningProcess(serverCount: servers)
        let certificates =
            tls ? try await DevCertificates.prepare(for: &loader, in: session) : nil
        let settings = try loader.load().settings
        let note = DevelopmentData.note(
            on: settings.dataDirectory, servers: servers, isFresh: fresh)
        if let note { session.console.say("note: \(Listing.printable(note))") }
        guard servers == 1 else {
            return try await runCluster(like: settings, certificates, in: session)
        }
        if fresh { report(wiped: try DevelopmentData.wipe(settings.dataDirectory), session) }
        let format = output
        try await NodeProcess.run(settings, in: session) { node in
            let ready = ReadyMessage(
                address: node.grpcAddress, kafka: node.kafkaAddress, gossip: node.gossipAddress,
                admin: node.adminAddress, schemas: node.schemasAddress,
                dataDirectory: settings.dataDirectory,
                hasTLS: node.hasTLS,
                certificates: certificates, hasClientFile: ClientFile.exists(in: session),
                time: .now - session.began)
            switch format {
            case .table: session.console.write(ready.text(session.console.style))
            case .json, .jsonl: session.output.writeNow(ready.json.text + "\n")
            }
        }
    }

    private func report(wiped directories: [String], _ session: Session) {
        for path in directories { session.console.say("deleted the topics and groups in \(path)") }
    }

    private func runCluster(
        like settings: Settings, _ certificates: DevCertificates?, in session: Session
    ) async throws {
        let all = try DevCluster.settings(servers, like: settings)
        if fresh { report(wiped: try DevelopmentData.wipeCluster(settings.dataDirectory), session) }
        let format = output
        try await NodeProcess.runCluster(all, like: settings, in: session) { nodes in
            let ready = ClusterReadyMessage(
                servers: all.compactMap { settings in
                    guard let node = nodes.first(where: { $0.name == settings.nodeID }) else {
                        return nil
                    }
                    return .init(
                        name: settings.nodeID, address: node.grpcAddress, kafka: node.kafkaAddress,
                        gossip: node.gossipAddress, peers: node.peersAddress,
                        admin: node.adminAddress, schemas: node.schemasAddress,
                        dataDirectory: settings.dataDirectory)
                }, dataDirectory: settings.dataDirectory, hasTLS: nodes.allSatisfy(\.hasTLS),
                certificates: certificates, hasClientFile: ClientFile.exists(in: session),
                time: .now - session.began)
            switch format {
            case .table: session.console.write(ready.text(session.console.style))
            case .json, .jsonl: session.output.writeNow(ready.json.text + "\n")
            }
        }
    }
}

/// The message that clients can connect.
struct ReadyMessage: Equatable {
    var address: ListenAddress
    var kafka: ListenAddress?
    var gossip: ListenAddress?
    var admin: ListenAddress?
    var schemas: ListenAddress?
    var dataDirectory: String
    var hasTLS = false
    var certificates: DevCertificates?
    /// Whether the user's `client.yaml` could lead the commands elsewhere.
    var hasClientFile = false
    var time: Duration

    /// The message for people, with the next steps.
    func text(_ style: Style) -> String {
        let kafka = kafka.map { "kafka \(style.bold("\($0)"))    " } ?? ""
        let gossip = gossip.map { "gossip \(style.bold("\($0)"))    " } ?? ""
        return """
            \(style.green("✓")) ready in \(HumanText.duration(time))    \
            grpc \(style.bold("\(address)"))    \(kafka)\(gossip)data in \(dataDirectory) (kept; --fresh wipes it)
            \(console(style))  \(hasTLS ? "" : "no TLS, ")no access rules: for development only

            \(nextSteps)
            """
    }

    /// The line with the addresses of the console and the schema registry; empty without them.
    func console(_ style: Style) -> String {
        let links = [("console", admin), ("schemas", schemas)].compactMap { name, address in
            address.map { "\(name) \(style.bold("\(hasTLS ? "https" : "http")://\($0)"))" }
        }
        return links.isEmpty ? "" : "  \(links.joined(separator: "    "))\n"
    }

    /// Commands to try, for people.
    var nextSteps: String {
        let isDefault = "\(address)" == ClientOptions.defaultServer && !hasClientFile
        let scheme = hasClientFile && !hasTLS ? "http://" : ""
        var exports = isDefault ? "" : "  export CORDWOOD_SERVER=\(scheme)\(address)\n"
        if let certificates { exports += "  \(certificates.exports)\n" }
        let others = certificates?.commands(grpc: address, kafka: kafka).map { "  \($0)\n" } ?? []
        return """
            \(exports)  echo '{"id":1}' | cordwood produce orders -k u42
              cordwood consume orders --follow
              cordwood topic list
            \(others.joined())

            """
    }

    /// The message for programs.
    var json: JSON { .object(fields) }

    var fields: [JSON.Member] {
        [
            .init("address", .string("\(address)")),
            .init("kafka", kafka.map { .string("\($0)") } ?? .null),
            .init("gossip", gossip.map { .string("\($0)") } ?? .null),
            .init("admin", admin.map { .string("\($0)") } ?? .null),
            .init("schemas", schemas.map { .string("\($0)") } ?? .null),
            .init("data_dir", .string(dataDirectory)),
            .init("ready_ms", .decimal(time.seconds * 1000)),
        ]
    }
}

/// The lock that gives one process exclusive use of a data directory.
enum DataLock {
    static let name = "lock"

    /// Takes the lock, and holds it for the lifetime of the returned value.
    ///
    /// - Throws: ``Faults/ErrorCode/dataDirectoryLocked`` while a server uses the directory.
    static func take(_ path: String, on disk: PosixFileSystem) throws(Fault) -> any FileLock {
        do throws(FileError) {
            if let lock = try disk.lock(path + "/" + name) { return lock }
        } catch {
            throw Fault(offline: error)
        }
        throw Fault(
            .dataDirectoryLocked, "\(path) is in use by a running server",
            hint: "Stop the server first.")
    }
}
