// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood cluster restore`.
struct ClusterRestoreCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a lost cluster from its bucket into a new one.",
        usage: """
            cordwood cluster restore CLUSTER [--point N] [--skip-missing] [--yes] [options]
            cordwood cluster restore --abort [options]
            """,
        discussion: examples(
            "cordwood cluster restore 5f0c9a7e31d24b68a1c3e07d9b46f281",
            "cordwood cluster restore 5f0c9a7e31d24b68a1c3e07d9b46f281 --point 812 --yes",
            """
            Send this to a new cluster without records that has the same remote.bucket and \
            remote.prefix; `cordwood remote points` lists the ids. Without --yes, the command only \
            checks the objects, and reports what returns and what is lost. With --yes, it waits for \
            the end of the restore, which a missing or damaged object refuses or halts. \
            Ctrl-C leaves the restore running, and the same command resumes it. At the end, the \
            users and access rules of the restore point replace those of the new cluster.
            """))

    /// The pause between two polls: servers do not announce their progress.
    private static let pause = Duration.milliseconds(500)
    /// The time after which a server that knows of no restore is not just behind.
    private static let lagMax = Duration.seconds(10)
    /// The problems that keep a restore from going on.
    private static let obstacles = ["bucket-failure", "server-down", "no-controller", "disk-full"]

    @Argument(help: "The id of the lost cluster, or its name if that is unique.")
    var cluster: String?

    @Option(help: ArgumentHelp("The restore point. (default: the newest)", valueName: "number"))
    var point: UInt64?

    @Flag(help: "Restore the point and accept the loss of later records.")
    var yes = false

    @Flag(help: "Leave out the records of missing and damaged objects.")
    var skipMissing = false

    @Flag(help: "End the restore that is under way, and remove what it has built.")
    var abort = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard abort else {
            if cluster == nil { throw Fault(.invalidUsage, "name the cluster to restore") }
            return
        }
        guard point == nil, !skipMissing, cluster == nil else {
            throw Fault(.invalidUsage, "--abort takes no cluster, --point or --skip-missing")
        }
    }

    func perform(in session: Session) async throws {
        guard let cluster else { return try await abortRestore(in: session) }
        let id = try await connection.withClient(in: session) { client in
            try await RemoteVerbs.clusterID(cluster, client)
        }
        try await restore(id, in: session)
    }

    private func restore(_ cluster: String, in session: Session) async throws {
        var text = RestoreText(cluster: cluster)
        try await connection.withClient(in: session) { client in
            guard try await RemoteVerbs.status(client).ancestors.last != cluster else { return }
            var request = Cordwood_V1_RestoreClusterRequest()
            (request.cluster, request.skipMissing) = (cluster, skipMissing)
            if let point { request.point = point }
            let plan = try await preview(request, client)
            (text.plan, text.state) = (plan, .preview)
            if output.format == .table { try await session.output.write(text.content) }
            guard yes else { return }
            if !skipMissing { try text.requireNoLoss() }
            (request.point, request.confirmed) = (plan.point.number, true)
            try await client.call(request, timeout: .objectCheck)
            session.console.say("restoring; Ctrl-C leaves it running, and this command resumes it")
            text.state = try await wait(for: cluster, client, session)
        }
        try await session.output.write(
            output.format == .table ? text.conclusion : text.json.text + "\n")
    }

    private func abortRestore(in session: Session) async throws {
        let isAborted = try await connection.withClient(in: session) { client in
            try await client.call(Cordwood_V1_AbortRestoreRequest()).aborted
        }
        guard output.format == .table else {
            return try await session.output.write(
                JSON.object([.init("aborted", .bool(isAborted))]).text + "\n")
        }
        session.console.say(isAborted ? "aborted the restore" : "no restore is under way")
    }

    /// The content of the point, after all its partitions were checked.
    private func preview(_ first: Cordwood_V1_RestoreClusterRequest, _ client: CordwoodClient)
        async throws -> Cordwood_V1_RestoreClusterResponse
    {
        var request = first
        var plan = try await client.call(request, timeout: .objectCheck)
        request.point = plan.point.number
        while plan.hasNextCheck {
            let missing = plan.missing
            request.checkStart = plan.nextCheck
            plan = try await client.call(request, timeout: .objectCheck)
            plan.missing = missing + plan.missing
        }
        return plan
    }

    /// Shows the progress and the obstacles until the restore has ended.
    private func wait(for cluster: String, _ client: CordwoodClient, _ session: Session)
        async throws
        -> RestoreText.State
    {
        var (shown, lastAnswer) = ([String](), ContinuousClock.now)
        var lastSeen = lastAnswer
        while true {
            var lines = ["waiting: no server is responding"]
            do {
                let status = try await client.clusterStatus()
                guard status.remote?.ancestors.last != cluster else { return .restored }
                if status.remote?.hasRestore == true { lastSeen = .now }
                guard .now - lastSeen < Self.lagMax else {
                    throw Fault(.invalidArgument, "the restore was aborted")
                }
                (lines, lastAnswer) = (try progress(of: cluster, in: status), .now)
            } catch let error as CordwoodError {
                // These credentials have begun the restore, and only its end changes users and rules.
                if [.notAuthenticated, .accessDenied].contains(error.code) { return .lockedOut }
                guard error.isRetryable, .now - lastAnswer < connection.timeout else { throw error }
                lastSeen = .now
            }
            for line in lines where !shown.contains(line) {
                session.console.say(Listing.printable(line))
            }
            shown = lines
            // A cancellation ends the wait.
            try await Task.sleep(for: Self.pause)
        }
    }

    private func progress(of cluster: String, in status: ClusterStatus) throws(Fault) -> [String] {
        let warnings = status.problems.filter { Self.obstacles.contains($0.kind) }
            .map { "warning: \($0.message)" }
        // The server that responds may not have learned of the restore yet.
        guard let remote = status.remote, remote.hasRestore || !remote.ancestors.isEmpty else {
            return warnings
        }
        if let halt = status.problems.first(where: { $0.kind == "restore-halted" }) {
            throw Fault(.dataLoss, halt.message, hint: halt.remedy)
        }
        guard remote.restore.cluster == cluster else {
            throw Fault(
                .invalidArgument, "the restore of another cluster has replaced this one",
                hint: "cordwood remote status")
        }
        return [RemoteText.progress(of: remote.restore)] + warnings
    }
}
