// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

internal import struct ClusterCore.StoreID

/// `cordwood remote`.
struct RemoteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remote", abstract: "Check object storage and manage restore points.",
        discussion: examples(
            "cordwood remote check --config cordwood.yaml", "cordwood remote status",
            "To restore a cluster from its bucket, see `cordwood cluster restore`."),
        subcommands: [
            RemoteCheckCommand.self, RemoteStatusCommand.self, RemotePointsCommand.self,
            RemoteVerifyCommand.self,
            RemoteAdoptCommand.self, RemoteReleaseCommand.self,
        ])

    /// Parses the id of a cluster, and returns it as servers spell it.
    static func clusterID(_ text: String) throws -> String {
        guard let id = StoreID(text: text) else {
            throw ValidationError("expected 32 hexadecimal digits, as in `cordwood remote points`")
        }
        return id.text
    }

    /// Returns the state of object storage; throws if the cluster has none.
    static func status(_ client: CordwoodClient) async throws -> Cordwood_V1_RemoteStatus {
        guard let remote = try await client.clusterStatus().remote else {
            throw Fault(
                .invalidSetting, "the cluster has no bucket",
                hint: "Set remote.bucket on all servers.")
        }
        return remote
    }
}

/// `cordwood remote check`.
struct RemoteCheckCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Try each call of the bucket with a server's settings.",
        discussion: examples(
            "cordwood remote check --config cordwood.yaml",
            "cordwood remote check --config cordwood.yaml --set remote.region=eu-west-1 -o json",
            """
            Writes, reads, lists and deletes a small object under check/, and exits with status 1 if \
            a step fails. Needs no running server. Run it on the server's machine, as the server's \
            user.
            """))

    @OptionGroup var file: FileOptions
    @OptionGroup var options: SettingOptions
    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let settings = try SettingsLoader(
            flags: options.flags, environment: session.environment, file: file.path(in: session)
        ).owningProcess().load().settings
        let steps = try await BlockingCalls(label: "check").run { try settings.checkBucket() }
        let lines = steps.map { step in
            "\(step.name): " + (step.failure.map { "failed: \($0.message)" } ?? "ok")
        }
        let rows = steps.map { step -> [Listing.Field] in
            [
                .text("step", step.name), .flag("ok", step.failure == nil),
                .text("reason", step.failure?.reason), .text("message", step.failure?.message),
            ]
        }
        try await session.output.write(
            output.format == .table
                ? HumanText.lines(lines) : Listing(rows).text(as: output.format))
        if steps.contains(where: { $0.failure != nil }) { throw Outcome(status: .failed) }
    }
}

/// `cordwood remote status`.
struct RemoteStatusCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the newest restore point, uploads and failures.",
        discussion: examples(
            "cordwood remote status", "cordwood remote status -o json",
            """
            The loss window is the period whose records a restore may lose. The backlog counts \
            closed segments that wait for their upload. `cordwood cluster status` has the remedies.
            """))

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let status = try await connection.withClient(in: session) { client in
            try await RemoteCommand.status(client)
        }
        try await session.output.write(
            output.format == .table
                ? RemoteText.text(of: status) : RemoteText.json(of: status).text + "\n")
    }
}

/// `cordwood remote points`.
struct RemotePointsCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "points",
        abstract: "List the clusters in the bucket and their restore points.",
        usage: "cordwood remote points [CLUSTER] [options]",
        discussion: examples(
            "cordwood remote points",
            "cordwood remote points 5f0c9a7e31d24b68a1c3e07d9b46f281 --limit 100 -o json",
            """
            Any cluster with the same remote.bucket and remote.prefix can be asked, also a new one. \
            The heirs of a cluster were restored from it, and still need its objects.
            """))

    @Argument(help: "The id of a cluster. (default: all)", transform: RemoteCommand.clusterID)
    var cluster: String?

    @Option(help: ArgumentHelp("The most points of each cluster, up to 1000.", valueName: "count"))
    var limit = 10

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard 1...1000 ~= limit else { throw Fault(.invalidUsage, "--limit must be 1 to 1000") }
    }

    func perform(in session: Session) async throws {
        let clusters = try await connection.withClient(in: session) { client in
            try await client.listRestorePoints(of: cluster, limit: limit)
        }
        let objects = clusters.map(RemoteText.json)
        switch output.format {
        case .table:
            if clusters.isEmpty { session.console.say("the bucket has no clusters") }
            try await session.output.write(RemoteText.text(of: clusters))
        case .json: try await session.output.write(Listing.array(objects))
        case .jsonl: try await session.output.write(objects.map { $0.text + "\n" }.joined())
        }
    }
}

/// `cordwood remote adopt`.
struct RemoteAdoptCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "adopt", abstract: "Make this cluster the only user of its objects.",
        usage: "cordwood remote adopt [--yes] [options]",
        discussion: examples(
            "cordwood remote adopt", "cordwood remote adopt --yes",
            """
            Ends a dispute with a copy of this cluster, so that uploads resume. After a restore, lets \
            this cluster delete the restore points and unused objects of the clusters that it was \
            restored from. Those clusters, and any copy, must have stopped for good.
            """))

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let (cluster, isChanged) = try await connection.withClient(in: session) { client in
            let status = try await RemoteCommand.status(client)
            let stored = try await client.listRestorePoints(of: status.cluster, limit: 1)
            let effects = Self.effects(on: status, heirs: stored.flatMap(\.heirs))
            guard !effects.isEmpty else { return (status.cluster, false) }
            for effect in effects { session.console.say(effect) }
            if !yes {
                try await Confirmation.ask(
                    "This cannot be undone.", name: "adopt",
                    repeated: "Repeat the command with --yes.", session)
            }
            try await client.adoptBucket()
            return (status.cluster, true)
        }
        let row: [Listing.Field] = [.text("cluster", cluster), .flag("adopted", isChanged)]
        guard output.format == .table else {
            return try await session.output.write(Listing([row]).objects[0].text + "\n")
        }
        session.console.say(
            isChanged ? "adopted" : "nothing to adopt: this cluster is the only user of its objects"
        )
    }

    /// The consequences of an adoption; none if it would change nothing.
    ///
    /// - Parameter heirs: Those of the cluster, which is its own heir once a copy has noticed it.
    static func effects(on status: Cordwood_V1_RemoteStatus, heirs: [String] = []) -> [String] {
        let copy =
            "Objects that only a copy of this cluster needs will be deleted. The copy must have "
            + "stopped."
        let dispute =
            "The restore points of the other cluster with the id \(status.cluster) are deleted, and "
            + "the earlier ones of this cluster are given up. Uploads resume. The other cluster "
            + "must have stopped, or use another remote.prefix."
        let ancestors =
            "The restore points of \(HumanText.list(status.ancestors)), and the objects there that "
            + "this cluster does not need, will be deleted. Those clusters must never run again."
        return (status.disputed ? [dispute] : heirs.contains(status.cluster) ? [copy] : [])
            + (status.ancestors.isEmpty || status.ownsAncestors ? [] : [ancestors])
    }
}

/// `cordwood remote release`.
struct RemoteReleaseCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "release", abstract: "Stop keeping objects for a restored cluster.",
        usage: "cordwood remote release CLUSTER [--yes] [options]",
        discussion: examples(
            "cordwood remote release 5f0c9a7e31d24b68a1c3e07d9b46f281",
            "cordwood remote release 5f0c9a7e31d24b68a1c3e07d9b46f281 --yes",
            """
            A cluster deletes no objects while it has heirs: clusters that were restored from it. \
            After a drill, run this on the original cluster with the id of the drill's cluster.
            """))

    @Argument(help: "The id of the heir.", transform: RemoteCommand.clusterID)
    var cluster: String

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        session.console.say(
            "Objects that only cluster \(cluster) needs will be deleted. If it still runs, it loses "
                + "the records that it has inherited.")
        if !yes {
            try await Confirmation.ask(
                "This cannot be undone.", name: "release",
                repeated: "Repeat the command with --yes.", session)
        }
        try await connection.withClient(in: session) { try await $0.releaseHeir(cluster) }
        guard output.format != .table else { return session.console.say("released \(cluster)") }
        try await session.output.write(
            JSON.object([.init("released", .string(cluster))]).text + "\n")
    }
}
