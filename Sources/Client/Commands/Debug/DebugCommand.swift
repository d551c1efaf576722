// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CommitLog
internal import Disk
internal import Faults
internal import PosixDisk

/// `cordwood debug`.
struct DebugCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "debug",
        abstract: "Inspect and repair logs offline, and monitor gossip.",
        discussion: examples(
            "cordwood debug verify /var/lib/cordwood",
            "cordwood debug dump-segment DIR/00000000000000000000.store"),
        subcommands: [
            DebugDumpCommand.self, DebugVerifyCommand.self, DebugRepairCommand.self,
            DebugReplayCommand.self,
            DebugGossipCommand.self,
        ])
}

/// `cordwood debug verify`.
struct DebugVerifyCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Check a data directory for corruption.",
        usage: "cordwood debug verify DIR [options]",
        discussion: examples(
            "cordwood debug verify /var/lib/cordwood",
            "cordwood debug verify ./.cordwood-dev -o json",
            """
            DIR is a data directory, or the directory of one log in it. Stop the server first. \
            Changes nothing. Exits with status 6 if acknowledged records are damaged.
            """))

    @Argument(help: "A data directory, or the directory of one log.", completion: .directory)
    var directory: String

    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let disk = PosixFileSystem()
        let logs = try LogDirectories(directory, on: disk)
        let began = ContinuousClock.now
        let calls = BlockingCalls(label: "verify")
        let wal = try await calls.run { [wal = logs.wal] in try wal?.inspect() }
        var reports: [LogVerifier.Report] = []
        for path in logs.paths {
            let (console, vouched) = (session.console, logs.vouched(of: path))
            reports.append(
                try await calls.run {
                    try LogVerifier.verify(
                        directory: path, on: wal?.view ?? disk, vouched: vouched
                    ) { read, total in
                        console.show(
                            ProgressLine(
                                done: Int(read), total: Int(total), unit: .bytes,
                                elapsed: .now - began))
                    }
                })
        }
        withExtendedLifetime(logs) {}
        session.console.endProgress()
        let listing = Listing(
            reports.map { Self.fields($0, name: logs.names.name(of: $0.directory)) })
        try await session.output.write(listing.text(as: output.format))
        try Self.judge(reports, wal?.losses ?? [], isInCluster: logs.isInCluster, session)
    }

    private static func judge(
        _ reports: [LogVerifier.Report], _ losses: [WALError], isInCluster: Bool, _ session: Session
    ) throws {
        for damage in reports.flatMap(\.damages) { session.console.say("damaged: \(damage)") }
        for loss in losses { session.console.say("damaged: \(loss)") }
        let hint =
            isInCluster
            ? DebugRepairCommand.adviceForReplicas
            : "Restore from a backup, or accept the loss: cordwood debug repair DIR"
        let damaged = reports.filter { !$0.isSound }
        guard damaged.isEmpty else {
            let lost = reports.flatMap(\.damages).reduce(0) { $0 + $1.offsets.count }
            throw Fault(
                .dataLoss,
                "\(HumanText.noun(damaged.count, "log")) of \(reports.count) \(damaged.count == 1 ? "is" : "are") damaged, "
                    + "\(HumanText.noun(lost, "record")) cannot be read",
                hint: hint)
        }
        guard losses.isEmpty else {
            throw Fault(.dataLoss, "the write-ahead log is damaged", hint: hint)
        }
        let records = reports.reduce(0) { $0 + $1.recordCount }
        session.console.say(
            "\(HumanText.noun(reports.count, "log")) intact, \(HumanText.noun(records, "record"))")
    }

    private static func fields(
        _ report: LogVerifier.Report, name: String
    ) -> [Listing.Field] {
        let damages = report.damages.map { damage in
            JSON.object([
                .init("start", .number(damage.offsets.lowerBound)),
                .init("end", .number(damage.offsets.upperBound)),
                .init("path", .string(damage.path)),
                .init("position", .number(Int64(clamping: damage.position))),
                .init("reason", .string(damage.reason)),
            ])
        }
        let state =
            !report.isSound ? "damaged" : report.givenUp.isEmpty ? "sound" : "repaired"
        return [
            .text("name", name), .text("state", state), .count("segments", report.segmentCount),
            .count("batches", report.batchCount), .count("records", report.recordCount),
            .bytes("bytes", Int64(clamping: report.byteCount)),
            .count("start", Int(report.offsets.lowerBound)),
            .count("end", Int(report.offsets.upperBound)),
            .count("torn_bytes", Int(clamping: report.tornBytes)),
            .text("log", report.directory), .hidden("damages", .array(damages)),
            .hidden("given_up", .array(report.givenUp.map(Self.range))),
            .hidden("stray_files", .array(report.strayNames.map(JSON.string))),
            .hidden("checkpoint_is_lost", .bool(report.checkpointIsLost)),
        ]
    }

    /// A range of offsets as an object.
    static func range(_ offsets: Range<Int64>) -> JSON {
        .object([
            .init("start", .number(offsets.lowerBound)), .init("end", .number(offsets.upperBound)),
        ])
    }
}

/// `cordwood debug repair`.
struct DebugRepairCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "repair",
        abstract: "Make damaged logs writable by discarding unreadable records.",
        usage: "cordwood debug repair DIR [--yes]",
        discussion: examples(
            "cordwood debug repair /var/lib/cordwood",
            "cordwood debug repair /var/lib/cordwood --yes -o json",
            """
            Damaged bytes are left in place and marked as a gap with the lost offsets. Intact logs \
            are not changed. Stop the server first, and make a backup if possible.

            In a cluster, repair only a log that has no intact replica on another server: the \
            command discards records that the other replicas still have.
            """))

    /// The alternative to a repair, for a server that belongs to a cluster.
    static let adviceForReplicas = """
        Start the server: it fetches damaged records from the other replicas. If the damage \
        remains, replace the server with an empty one. Repair only a log that has no intact \
        replica, and do not restore a backup (docs/durability.md#damage).
        """

    @Argument(help: "A data directory, or the directory of one log.", completion: .directory)
    var directory: String

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let disk = PosixFileSystem()
        let logs = try LogDirectories(directory, on: disk)
        let calls = BlockingCalls(label: "repair")
        // A call may end a moment after its result is there, and must not hold the lock that long.
        let all = logs.paths.map { (path: $0, vouched: logs.vouched(of: $0)) }
        func findDamaged(on files: any FileSystem) async throws -> [(String, DurableExtent)] {
            try await calls.run {
                try all.filter { log in
                    !(try LogVerifier.verify(directory: log.path, on: files, vouched: log.vouched)
                        .isSound)
                }
            }
        }
        let wal = logs.wal
        let inspection = try await calls.run { try wal?.inspect() }
        var damaged = try await findDamaged(on: inspection?.view ?? disk)
        let losses = inspection?.losses ?? []
        if damaged.isEmpty, losses.isEmpty {
            session.console.say("no damage found")
        } else {
            try await confirm(damagedCount: damaged.count, losses, logs.isInCluster, session)
        }
        // A repair changes bytes that records of the write-ahead log could overwrite later.
        let count = try await calls.run { try wal?.replay(acceptsLoss: true) ?? 0 }
        if count > 0 || !losses.isEmpty { damaged = try await findDamaged(on: disk) }
        var rows: [[Listing.Field]] = []
        for (path, vouched) in damaged {
            let report = try await calls.run {
                try LogRepair.repair(directory: path, on: disk, vouched: vouched)
            }
            rows.append([
                .text("name", logs.names.name(of: path)), .text("log", path),
                .count("given_up", report.givenUp.reduce(0) { $0 + $1.count }),
                .count("renamed", report.renamed.count),
                .hidden("ranges", .array(report.givenUp.map(DebugVerifyCommand.range))),
                .hidden("renamed_files", .array(report.renamed.map(JSON.string))),
            ])
        }
        withExtendedLifetime(logs) {}
        try await session.output.write(Listing(rows).text(as: output.format))
    }

    private func confirm(
        damagedCount: Int, _ losses: [WALError], _ isInCluster: Bool, _ session: Session
    ) async throws {
        for loss in losses { session.console.say("damaged: \(loss)") }
        if isInCluster {
            session.console.say(
                "warning: this server belongs to a cluster, and a repair discards records that "
                    + "other replicas may still have. \(Self.adviceForReplicas)")
        }
        guard !yes else { return }
        let places = [
            damagedCount > 0 ? HumanText.noun(damagedCount, "log") : nil,
            losses.isEmpty ? nil : "the write-ahead log",
        ]
        try await Confirmation.ask(
            """
            This discards the damaged data in \
            \(places.compactMap(\.self).joined(separator: " and ")).
            """,
            name: "repair", repeated: "cordwood debug repair \(directory) --yes", session)
    }
}
