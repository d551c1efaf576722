// SPDX-License-Identifier: Apache-2.0

import Bytes
import GroupCore
import Testing

@Suite("Assignors")
struct AssignorTests {
    private static func topics(_ counts: [Int]) -> [GroupTopic] {
        counts.indices.map {
            GroupTopic(id: UInt128($0), name: "t\($0)", partitionCount: counts[$0])
        }
    }

    @Test(
        "give each partition to one subscriber, and change no result", arguments: Assignor.allCases)
    func properties(assignor: Assignor) {
        var generator = SplitMix64(seed: 1)
        func draw(_ limit: Int) -> Int { Int.random(in: 0..<limit, using: &generator) }
        for _ in 0..<300 {
            let topics = Self.topics((0..<draw(6)).map { _ in draw(15) })
            // Previous targets overlap, and name partitions that do not exist.
            let members = (0..<draw(8)).map { _ in
                Assignor.Member(
                    topics: topics.indices.filter { _ in draw(2) == 0 },
                    current: (0..<draw(60)).map { _ in
                        GroupPartition(topicID: UInt128(draw(6)), partition: Int32(draw(15) - 1))
                    })
            }
            let result = assignor.assign(topics, to: members)
            for (index, topic) in topics.enumerated() {
                let subscribers = members.indices.filter { members[$0].topics.contains(index) }
                let owners = members.indices.filter {
                    result[$0].contains { $0.topicID == topic.id }
                }
                let numbers = result.joined().filter { $0.topicID == topic.id }.map {
                    Int($0.partition)
                }
                #expect(
                    numbers.sorted() == Array(0..<(subscribers.isEmpty ? 0 : topic.partitionCount)))
                #expect(Set(owners).isSubset(of: subscribers))
                guard assignor == .uniform, let least = subscribers.map({ result[$0].count }).min()
                else { continue }
                #expect(owners.allSatisfy { result[$0].count <= least + 1 })
            }
            let again = zip(members, result).map { Assignor.Member(topics: $0.topics, current: $1) }
            #expect(assignor.assign(topics, to: again) == result)
        }
    }

    @Test(
        "move only the share of a member that joins or leaves",
        arguments: [[200], [7, 90, 1, 102]])
    func sticky(counts: [Int]) {
        func assign(_ current: [[GroupPartition]]) -> [[GroupPartition]] {
            Assignor.uniform.assign(
                Self.topics(counts),
                to: current.map { .init(topics: Array(counts.indices), current: $0) })
        }
        var before = assign([[]])
        for count in 2...21 {
            let after = assign(before + [[]])
            #expect(after.last?.count == 200 / count)
            #expect(zip(before, after).allSatisfy { Set($1).isSubset(of: $0) })
            let rest = Array(after.dropFirst())
            #expect(zip(rest, assign(rest)).allSatisfy { Set($0).isSubset(of: $1) })
            before = after
        }
    }

    @Test("spread each topic over the members that join", arguments: [[12, 12], [24, 6, 36]])
    func spread(counts: [Int]) {
        let topics = Self.topics(counts)
        var members: [[GroupPartition]] = []
        for count in 1...12 {
            members = Assignor.uniform.assign(
                topics,
                to: (members + [[]]).map { .init(topics: Array(counts.indices), current: $0) })
            for topic in topics {
                let shares = members.map { $0.count { $0.topicID == topic.id } }
                #expect(
                    (shares.max() ?? 0) - (shares.min() ?? 0) <= (count == 2 ? 0 : 2), "\(shares)")
            }
        }
    }

    @Test("align the ranges of topics with the same size")
    func ranges() {
        let result = Assignor.range.assign(
            Self.topics([5, 5]), to: Array(repeating: .init(topics: [0, 1]), count: 3))
        #expect(result.map { $0.map(\.partition) } == [[0, 1, 0, 1], [2, 3, 2, 3], [4, 4]])
    }
}
