// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import Commands
internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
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
            Changes nothing. Exits with status 6 if records or files are damaged or missing. \
            The bucket is not read: for a tiered log, START is the first offset on the disk.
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
        for log in logs.logs {
            let console = session.console
            reports.append(
                try await calls.run {
                    try log.verify(on: wal?.view ?? disk) { read, total in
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
        try Self.judge(reports, wal?.losses ?? [], logs, session)
    }

    /// The remedy for damage.
    static func advice(isInCluster: Bool) -> String {
        isInCluster
            ? DebugRepairCommand.adviceForReplicas
            : "Restore from a backup, or accept the loss: cordwood debug repair DIR"
    }

    private static func judge(
        _ reports: [LogVerifier.Report], _ losses: [WALError], _ logs: LogDirectories,
        _ session: Session
    ) throws {
        for loss in logs.losses { session.console.say("damaged: \(loss)") }
        for damage in reports.flatMap(\.damages) { session.console.say("damaged: \(damage)") }
        for loss in losses { session.console.say("damaged: \(loss)") }
        for report in reports where report.mayHaveOlderStores {
            session.console.say(
                "warning: \(report.directory)/cleaned is lost or does not match the stores, which "
                    + "may have deleted keys")
        }
        let hint = advice(isInCluster: logs.isInCluster)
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
        guard logs.losses.isEmpty else {
            throw Fault(.dataLoss, "files beside the logs are damaged or missing", hint: hint)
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
