// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Commands
internal import Faults
internal import HostCore
internal import PosixDisk

/// `cordwood debug replay`.
struct DebugReplayCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Replay the write-ahead log into the segments after a crash.",
        usage: "cordwood debug replay DIR",
        discussion: examples(
            "cordwood debug replay /var/lib/cordwood", "cordwood debug replay ./.cordwood-dev",
            """
            A server does this when it starts. Use the command before you copy a partition's \
            directory or start an earlier release. Exits with status 6 if records of the \
            write-ahead log are lost; cordwood debug verify checks the segments.
            """))

    @Argument(help: "A data directory.", completion: .directory)
    var directory: String

    func perform(in session: Session) async throws {
        let logs = try LogDirectories(directory, on: PosixFileSystem())
        guard let wal = logs.wal else {
            throw Fault(
                .invalidArgument, "\(directory) is not a data directory")
        }
        // Without its journal, nothing says whether the directory should have a write-ahead log.
        guard logs.losses.isEmpty || logs.isInCluster else {
            throw Fault(
                .dataLoss, logs.losses.map(\.description).joined(separator: "; "),
                hint: DebugVerifyCommand.advice(isInCluster: false))
        }
        let count = try await BlockingCalls(label: "replay").run {
            try wal.replay(acceptsLoss: false)
        }
        withExtendedLifetime(logs) {}
        session.console.say(
            count == 0 ? "nothing to replay" : "replayed \(HumanText.noun(count, "append"))")
    }
}
