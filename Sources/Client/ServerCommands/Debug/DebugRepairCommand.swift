// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import ClusterCore
internal import Commands
internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
internal import PosixDisk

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
            The command first lists the offsets that it would discard, and asks. \
            Damaged bytes are left in place and marked as a gap with the lost offsets. Intact logs \
            are not changed. A transaction whose outcome is lost counts as aborted, and the command \
            lists its offsets. Missing folders, and the damaged journal or id of a single server, are \
            replaced. Stop the server first, and make a backup if possible.

            In a cluster, repair only a log that has no intact replica on another server: the \
            command discards records that the other replicas still have.
            """))

    /// The alternative to a repair, for a server that belongs to a cluster.
    static let adviceForReplicas = """
        Start the server: it fetches damaged records from the other replicas. If the damage \
        remains, replace the server with an empty one. Repair only a log that has no intact \
        replica, and do not restore a backup (docs/durability.md#damage).
        """

    private struct DamagedLog: Sendable {
        var log: StoredLog
        var damages: [Damage]
    }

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
        let (all, wal, dataDirectory) = (logs.logs, logs.wal, logs.dataDirectory)
        func findDamaged(on files: any FileSystem) async throws -> [DamagedLog] {
            try await calls.run {
                try all.map { DamagedLog(log: $0, damages: try $0.verify(on: files).damages) }
                    .filter { !$0.damages.isEmpty }
            }
        }
        let inspection = try await calls.run { try wal?.inspect() }
        var damaged = try await findDamaged(on: inspection?.view ?? disk)
        let losses = inspection?.losses ?? []
        if damaged.isEmpty, losses.isEmpty, logs.losses.isEmpty {
            session.console.say("no damage found")
        } else {
            try await confirm(damaged, losses, logs, session)
        }
        // A repair changes bytes that records of the write-ahead log could overwrite later.
        let count = try await calls.run { try wal?.replay(acceptsLoss: true) ?? 0 }
        if count > 0 || !losses.isEmpty { damaged = try await findDamaged(on: disk) }
        // Before the logs: a metadata log that has given up entries may hide that it had other members.
        let files = try await calls.run {
            try dataDirectory.map { try Self.repairFiles(in: $0, disk) }
        }
        for note in files?.notes ?? [] { session.console.say(note) }
        var rows: [[Listing.Field]] = []
        for log in damaged.map(\.log) {
            let report = try await calls.run { try log.repair(on: disk) }
            rows.append(Self.row(report, name: logs.names.name(of: log.path), of: log, session))
        }
        withExtendedLifetime(logs) {}
        try await session.output.write(Listing(rows).text(as: output.format))
        guard let left = files?.left, !left.isEmpty else { return }
        throw Fault(
            .dataLoss,
            "cannot repair the server's place in its cluster: \(left.joined(separator: "; "))",
            hint:
                "Start the server, so that it rejoins. If it does not start, replace it with an empty "
                + "one (docs/durability.md#damage).")
    }

    /// Replaces the lost files beside the logs; returns lines for the operator, and the losses that remain.
    private static func repairFiles(
        in directory: String, _ disk: PosixFileSystem
    ) throws(Fault) -> (notes: [String], left: [String]) {
        let check = try StoreCheck(directory, on: disk)
        let left = check.lossesBeyondRepair.map(\.description)
        let replaced = try check.repair(newID: StoreID(rawValue: .random(in: 1 ... .max)))
        let orphans = check.isMember ? [] : check.orphanPaths
        return (
            replaced.map { "replaced \($0)" }
                + orphans.map { "warning: \($0) belongs to no topic; the server ignores it" }, left
        )
    }

    /// Describes the repair of a log, and names the records that it has hidden.
    private static func row(
        _ report: LogRepair.Report, name: String, of log: StoredLog, _ session: Session
    ) -> [Listing.Field] {
        for hidden in report.hidden {
            session.console.say(
                "hidden: \(name): the records of producer \(hidden.producerID) at offsets "
                    + "\(hidden.offsets) count as aborted, since the outcome of their transaction is lost"
            )
        }
        if LogNames.folder(of: log.path) == DataDirectory.groupsName {
            session.console.say(
                "\(name): committed offsets may be lost, and transactions whose decision may be lost "
                    + "will be aborted")
        }
        let hidden = report.hidden.map { hidden in
            JSON.object([
                .init("producer_id", .number(hidden.producerID)),
                .init("start", .number(hidden.offsets.lowerBound)),
                .init("end", .number(hidden.offsets.upperBound)),
            ])
        }
        return [
            .text("name", name), .text("log", log.path),
            .count("given_up", report.givenUp.reduce(0) { $0 + $1.count }),
            .count("renamed", report.renamed.count),
            .hidden("ranges", .array(report.givenUp.map(DebugVerifyCommand.range))),
            .hidden("renamed_files", .texts(report.renamed)),
            .hidden("hidden_transactions", .array(hidden)),
        ]
    }

    /// Describes what the repair of a log gives up.
    private static func loss(of damaged: DamagedLog) -> String {
        let ranges = damaged.damages.map(\.offsets).filter { !$0.isEmpty }
        guard !ranges.isEmpty else { return "damaged files, in which no record is known" }
        let offsets = ranges.map { "\($0.lowerBound) to \($0.upperBound - 1)" }
        let consequence =
            switch LogNames.folder(of: damaged.log.path) {
            case "meta": "topics, settings and rules may lose their changes"
            case DataDirectory.groupsName: "groups may lose committed offsets"
            default: "transactions that ended there count as aborted"
            }
        return "\(HumanText.noun(ranges.reduce(0) { $0 + $1.count }, "record")) at offsets "
            + "\(offsets.joined(separator: ", ")); \(consequence)"
    }

    private func confirm(
        _ damaged: [DamagedLog], _ losses: [WALError], _ logs: LogDirectories, _ session: Session
    ) async throws {
        for loss in logs.losses { session.console.say("damaged: \(loss)") }
        for loss in losses { session.console.say("damaged: \(loss)") }
        for entry in damaged {
            let name = logs.names.name(of: entry.log.path)
            session.console.say("to discard: \(name): \(Self.loss(of: entry))")
        }
        if logs.isInCluster {
            session.console.say(
                "warning: this server belongs to a cluster, and a repair discards records that "
                    + "other replicas may still have. \(Self.adviceForReplicas)")
        }
        guard !yes else { return }
        let locations = [
            damaged.isEmpty ? nil : HumanText.noun(damaged.count, "log"),
            losses.isEmpty ? nil : "the write-ahead log",
            logs.losses.isEmpty ? nil : "the files beside the logs",
        ]
        try await Confirmation.ask(
            """
            This discards the damaged data in \
            \(locations.compactMap(\.self).joined(separator: " and ")).
            """,
            name: "repair", repeated: "cordwood debug repair \(ShellWord.quoted(directory)) --yes",
            session)
    }
}
