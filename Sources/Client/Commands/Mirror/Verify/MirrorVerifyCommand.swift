// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Records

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
            var described: [TopicDescription] = []
            for name in try await selectedTopics(client) {
                described.append(try await client.describeTopic(name))
            }
            return try await verify(described, with: client, on: session.console)
        }
        session.console.endProgress()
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

    private func verify(
        _ topics: [TopicDescription], with client: CordwoodClient, on console: Console
    ) async throws -> VerificationSummary {
        var summary = VerificationSummary()
        var progress = VerificationProgress(of: topics, on: console)
        for described in topics {
            let topic = described.topic
            do {
                var request = Cordwood_V1_DescribeMirrorSourceRequest()
                request.topic = topic.name
                let source = try await client.read(request, timeout: .mirrorOperation)
                for partition in 0..<max(topic.partitionCount, Int(source.partitions)) {
                    let bounds = described.partitions.first { $0.number == partition }
                    let verifier = PartitionVerifier(
                        client: client, topic: topic, source: source, partition: partition
                    ) { [progress] in progress.show(at: $0, in: bounds) }
                    summary.reports.append(try await verifier.run())
                    progress.finish(bounds)
                }
            } catch let error as CordwoodError
                where error.code == .topicNotFound || error.code == .dataLoss
            {
                // A topic that is deleted, recreated or damaged does not keep the others from a check.
                summary.failures.append((topic.name, error.message))
            }
        }
        return summary
    }
}

/// The progress bar of `mirror verify`, which counts this cluster's offsets.
private struct VerificationProgress {
    private let console: Console
    private let total: Int
    private let began = ContinuousClock.now
    /// The offsets of the finished partitions.
    private var done = 0

    init(of topics: [TopicDescription], on console: Console) {
        self.console = console
        total = topics.flatMap(\.partitions).reduce(0) { Self.sum($0, $1.recordCount) }
    }

    func show(at offset: Offset, in partition: PartitionDescription?) {
        guard let partition else { return }
        let reached = min(offset.distance(from: partition.logStartOffset), partition.recordCount)
        console.show(
            ProgressLine(
                done: Self.sum(done, reached), total: total, unit: .records, elapsed: .now - began))
    }

    mutating func finish(_ partition: PartitionDescription?) {
        done = Self.sum(done, partition?.recordCount ?? 0)
    }

    /// A source's offsets can overflow a sum.
    private static func sum(_ left: Int, _ right: Int) -> Int {
        left + min(max(0, right), .max - left)
    }
}
