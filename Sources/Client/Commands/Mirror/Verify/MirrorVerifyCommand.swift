// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

internal import struct ClusterCore.Mirror

/// `cordwood mirror verify`.
struct MirrorVerifyCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Compare the records of topics with those at the source.",
        usage: "cordwood mirror verify [TOPIC ...] [options]",
        discussion: examples(
            "cordwood mirror verify", "cordwood mirror verify 'orders*' -o json",
            """
            Reads the committed records of both clusters, compares their offsets, keys, values, \
            headers and timestamps, and exits with status 1 if any differ. Records that retention or \
            compaction has removed on one side, and those not copied yet, are no difference. Works \
            until the mirror is removed, also for promoted topics.
            """))

    @Argument(
        help: ArgumentHelp(
            "The topics, or patterns with *. (default: those of all mirrors)", valueName: "topic"))
    var topics: [String] = []

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let summary = try await connection.withClient(in: session) { client in
            let verifier = TopicVerifier(client: client, console: session.console)
            return try await verifier.verify(selectedTopics(client))
        }
        try await session.output.write(
            output.format == .table ? summary.text : summary.json.text + "\n")
        if !summary.isEqual { throw Outcome(status: .failed) }
    }

    private func selectedTopics(_ client: CordwoodClient) async throws -> [String] {
        let names = try await client.mirrors(named: nil).flatMap(\.topics).map(\.name).sorted()
        let patterns = topics.isEmpty ? ["*"] : topics
        if let pattern = Mirror.unmatched(patterns, among: names).first {
            throw Fault(
                .topicNotFound, "no topic of a mirror matches \(ShellWord.quoted(pattern))",
                hint: "cordwood mirror status lists them.")
        }
        return names.filter { Mirror.matches($0, anyOf: patterns) }
    }
}
