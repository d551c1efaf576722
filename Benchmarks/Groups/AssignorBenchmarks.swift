// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Measuring

/// Measures the assignors of consumer groups.
@main
struct AssignorBenchmarks {
    private static let help = """
        usage: bench-groups [--only uniform|range]

        Measures the CPU time in which an assignor of consumer groups assigns 10,000 partitions to
        1,000 members, without storing the assignment. Each figure is the slowest of three cases:
        a new group, one new member, and 500 new members. A case is the median of five rounds.
        """

    private static let (partitionCount, memberCount) = (10_000, 1000)

    static func main() async throws {
        try await Arguments(help: help).run([
            ("uniform", { try measure(.uniform) }), ("range", { try measure(.range) }),
        ])
    }

    private static func measure(_ assignor: Assignor) throws -> [Outcome] {
        [
            try measure(assignor, "1 topic", topicCount: 1) { _ in 0..<1 },
            try measure(assignor, "100 topics", topicCount: 100) { _ in 0..<100 },
            try measure(assignor, "1,000 topics", topicCount: 1000) { _ in 0..<1000 },
            try measure(assignor, "100 topics, 51 subscriptions", topicCount: 100) {
                ($0 % 51)..<($0 % 51 + 50)
            },
        ]
    }

    /// The slowest case of a new group, of one more member, and of twice as many members.
    private static func measure(
        _ assignor: Assignor, _ name: String, topicCount: Int, subscription: (Int) -> Range<Int>
    ) throws -> Outcome {
        let topics = (1...topicCount).map {
            GroupTopic(id: UInt128($0), name: "t\($0)", partitionCount: partitionCount / topicCount)
        }
        let fresh = (0..<memberCount).map { Assignor.Member(topics: Array(subscription($0))) }
        let times = try [0, memberCount - 1, memberCount / 2].map { formerCount in
            var members = fresh
            let former = assignor.assign(topics, to: Array(fresh.prefix(formerCount)))
            for (index, partitions) in former.enumerated() { members[index].current = partitions }
            let rounds = try (0...5).map { _ in
                try milliseconds { assignor.assign(topics, to: members) }
            }
            return Measure.median(Array(rounds.dropFirst()))
        }
        let detail = zip(["new group", "one joins", "half join"], times).map {
            "\($0) \(($1 * 10).rounded() / 10)"
        }
        return Outcome(
            name: "\(assignor), \(name)", value: times.reduce(0, max), unit: "ms",
            bound: .atMost(50), detail: detail.joined(separator: ", "))
    }

    private static func milliseconds(_ assign: () -> [[GroupPartition]]) throws -> Double {
        let start = Measure.processorSeconds()
        let shares = assign()
        let seconds = Measure.processorSeconds() - start
        guard shares.joined().count == partitionCount, Set(shares.joined()).count == partitionCount
        else { throw Unexpected("a partition has no owner, or two") }
        return seconds * 1000
    }
}
