// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Records

/// Compares topics of mirrors with their sources, partition by partition.
struct TopicVerifier {
    let client: CordwoodClient
    let console: Console

    func verify(_ names: [String]) async throws -> VerificationSummary {
        var topics: [TopicDescription] = []
        for name in names { topics.append(try await client.describeTopic(name)) }
        defer { console.endProgress() }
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

/// The progress bar of a comparison, which counts this cluster's offsets.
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
