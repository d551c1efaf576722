// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Commands
internal import CordwoodClient
internal import Faults
internal import Logging
internal import Membership
internal import Telemetry

/// `cordwood debug gossip`.
struct DebugGossipCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "gossip",
        abstract: "Join a Serf cluster as an observer and print its events.",
        usage: "cordwood debug gossip --join HOST:PORT [options]",
        discussion: examples(
            "cordwood debug gossip --join 127.0.0.1:8401",
            "cordwood debug gossip --join 10.0.0.7:7946 --cluster-key-file cluster.key -o jsonl",
            """
            Works with Cordwood clusters and with Serf agents. The observer is a member with the \
            tag role=observer, which other members see and probe. It acknowledges queries without \
            responding to them, and leaves on Ctrl-C. With -o json or jsonl, it prints one JSON \
            object per event and line.
            """))

    @Option(
        help: ArgumentHelp(
            "A member's gossip address (default port 8401); may be repeated.",
            valueName: "host:port"))
    var join: [String] = []

    @Option(
        help: ArgumentHelp(
            "File with the gossip encryption keys in base64, one per line.",
            valueName: "path"),
        completion: .file())
    var clusterKeyFile: String?

    @Option(
        help: ArgumentHelp(
            """
            Listen address (UDP and TCP), which members must be able to reach. (default: a free \
            port on the local address that routes to the first member)
            """,
            valueName: "host:port"))
    var bind: String?

    @Option(
        help: ArgumentHelp(
            "The observer's name. (default: observer-RANDOM)", valueName: "name"))
    var name: String?

    @Option(
        help: ArgumentHelp(
            "The cluster's gossip profile: lan, wan or local.", valueName: "profile"),
        transform: Self.profile)
    var profile = GossipProfile.lan

    @OptionGroup var output: OutputOptions

    @Flag(help: "Print diagnostic messages.")
    var verbose = false

    func check() throws(Fault) {
        guard !join.isEmpty else {
            throw Fault(
                .invalidUsage, "--join is required",
                hint: "cordwood debug gossip --join HOST:PORT")
        }
        if let bind, ListenAddress(bind) == nil {
            throw Fault(.invalidUsage, "invalid bind address '\(bind)'", hint: "Specify host:port.")
        }
    }

    func perform(in session: Session) async throws {
        let addresses = try join.map { text throws(Fault) in
            guard let address = GossipAddress.parse(text) else {
                throw Fault(
                    .invalidUsage, "invalid address '\(text)'", hint: "Specify host or host:port.")
            }
            return address
        }
        let observer = GossipObserver(
            try await settings(joining: addresses), logger: logger(in: session))
        let format = output.format
        do {
            try await observer.run(joining: addresses.map(\.description)) {
                session.console.say("joined as \($0); press Ctrl-C to leave")
            } onEvent: { event in
                let lines = GossipEventText.lines(of: event, at: session.now(), as: format)
                try await session.output.write(lines)
            }
        } catch  where Task.isCancelled && !(error is Output.ReaderIsGone) {
            // Ctrl-C ends the observation, and is not an error.
        }
    }

    private func settings(joining addresses: [ListenAddress]) async throws -> SerfNodeSettings {
        let chance = String(UInt32.random(in: 0...UInt32.max), radix: 16)
        var settings = SerfNodeSettings(name: name ?? "observer-\(chance)", profile: profile)
        settings.tags = ["role": "observer"]
        if let clusterKeyFile {
            settings.keys = try GossipKeys.read(clusterKeyFile, of: "--cluster-key-file")
        }
        let address: ListenAddress
        if let bind, let wanted = ListenAddress(bind) {
            address = wanted
        } else {
            // The name lookup may block.
            let seed = addresses[0]
            address = try await BlockingCalls(label: "route").run { try Route.local(to: seed) }
        }
        settings.bindHost = address.host == "localhost" ? "127.0.0.1" : address.host
        settings.bindPort = UInt16(clamping: address.port)
        return settings
    }

    private static func profile(_ text: String) throws -> GossipProfile {
        guard let profile = GossipProfile(rawValue: text.lowercased()) else {
            throw ValidationError("the profile must be lan, wan or local, not '\(text)'")
        }
        return profile
    }

    private func logger(in session: Session) -> Logger {
        guard verbose else { return Logger(label: "gossip") { _ in SwiftLogNoOpLogHandler() } }
        return LogOutput.standardError(
            format: .auto, identity: .init(nodeID: "observer", version: Version.number),
            environment: session.environment
        ).logger(label: "gossip", level: .debug)
    }
}
