// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// One run of the uniform assignor.
///
/// It keeps valid ownership, gives each free partition to the least loaded subscriber, and then moves
/// partitions while that narrows a difference of two or more. Each move lowers the sum of the squared
/// loads, so the run ends. A member gives up the topic of which it has the most compared with the recipient,
/// which spreads each topic without any further move.
struct UniformAssignment {
    private struct Partition {
        var topic: Int
        var number: Int32
    }

    /// The progress of the search for a topic's least loaded subscriber.
    private struct Search {
        /// A lower bound of the subscribers' loads.
        var floor = 0
        var position = 0
    }

    /// The most partitions that are compared for one move.
    private static let choicesMax = 16

    private let topics: [GroupTopic]
    /// The members of each topic, ascending.
    private let subscribers: [[Int32]]
    private var searches: [Search]
    /// The partitions of each member; those that it had before come first, and move last.
    private var owned: [[Partition]] = []
    private var loads: [Int] = []
    /// The number of partitions at the beginning of each list that the member had before.
    private var keptCounts: [Int] = []
    /// The number of each member's partitions by topic; empty until partitions have to move.
    private var counts: [[Int: Int]] = []

    init(_ topics: [GroupTopic], subscribers: [[Int32]]) {
        self.topics = topics
        self.subscribers = subscribers
        searches = topics.map { _ in Search() }
    }

    mutating func compute(for members: [Assignor.Member]) -> [[GroupPartition]] {
        owned = members.map { _ in [] }
        loads = members.map { _ in 0 }
        let isKept = keepOwnership(of: members)
        keptCounts = loads
        // Topics with few subscribers have the least choice, so they choose first.
        for topic in topics.indices.sorted(by: { subscribers[$0].count < subscribers[$1].count }) {
            for number in isKept[topic].indices where !isKept[topic][number] {
                guard let member = leastLoaded(of: topic, loadMax: .max - 1) else { break }
                give(Partition(topic: topic, number: Int32(number)), to: member)
            }
        }
        if loads.max() ?? 0 > (loads.min() ?? 0) + 1 {
            interleaveTopics()
            while balance() {}
        }
        return owned.map { partitions in
            partitions.map { GroupPartition(topicID: topics[$0.topic].id, partition: $0.number) }
                .sorted()
        }
    }

    /// Returns, by topic and number, whether a partition stays with its owner.
    private mutating func keepOwnership(of members: [Assignor.Member]) -> [[Bool]] {
        let indexes = Dictionary(zip(topics.map(\.id), topics.indices)) { first, _ in first }
        var isKept = topics.map { [Bool](repeating: false, count: $0.partitionCount) }
        for member in members.indices {
            for partition in members[member].current {
                let number = Int(partition.partition)
                guard let topic = indexes[partition.topicID],
                    isKept[topic].indices.contains(number), !isKept[topic][number]
                else { continue }
                guard isSubscribed(member, to: topic) else { continue }
                isKept[topic][number] = true
                give(Partition(topic: topic, number: partition.partition), to: member)
            }
        }
        return isKept
    }

    private mutating func give(_ partition: Partition, to member: Int) {
        owned[member].append(partition)
        loads[member] += 1
    }

    /// Orders the kept partitions so that each part of a list has its topics in proportion.
    private mutating func interleaveTopics() {
        counts = owned.map { _ in [:] }
        for member in owned.indices {
            let ranked = owned[member].map { partition in
                counts[member][partition.topic, default: 0] += 1
                return (rank: counts[member][partition.topic, default: 0], partition: partition)
            }
            let kept = ranked[..<keptCounts[member]].map { rank, partition in
                let count = counts[member][partition.topic, default: 1]
                return (position: (Double(rank) - 0.5) / Double(count), partition: partition)
            }.sorted { $0.position < $1.position }
            owned[member].replaceSubrange(..<kept.count, with: kept.map(\.partition))
        }
    }

    /// Moves the partition at a place in the donor's list, or a better one shortly before it.
    private mutating func move(near index: Int, from donor: Int, to recipient: Int) {
        func surplus(_ index: Int) -> Int {
            let topic = owned[donor][index].topic
            return counts[donor][topic, default: 0] - counts[recipient][topic, default: 0]
        }
        // A partition that the donor had before would be a further move.
        let first = max(index - Self.choicesMax, index < keptCounts[donor] ? 0 : keptCounts[donor])
        var best = index
        for other in (first..<index).reversed()
        where surplus(other) > surplus(best)
            && isSubscribed(recipient, to: owned[donor][other].topic)
        {
            best = other
        }
        let partition = owned[donor].remove(at: best)
        if best < keptCounts[donor] { keptCounts[donor] -= 1 }
        loads[donor] -= 1
        counts[donor][partition.topic, default: 0] -= 1
        counts[recipient][partition.topic, default: 0] += 1
        give(partition, to: recipient)
    }

    private func isSubscribed(_ member: Int, to topic: Int) -> Bool {
        let index = subscribers[topic].partitionPoint { $0 < Int32(member) }
        return subscribers[topic][index...].first == Int32(member)
    }

    /// Moves partitions, always from the most loaded member that can give one; `false` if none moved.
    private mutating func balance() -> Bool {
        // The previous pass may have lowered loads below the floors.
        searches = Array(repeating: Search(floor: loads.min() ?? 0), count: topics.count)
        var membersByLoad = [[Int]](repeating: [], count: (loads.max() ?? 0) + 1)
        for member in loads.indices { membersByLoad[loads[member]].append(member) }
        // The number of partitions at the end of each list that found no recipient in this pass.
        var skipped = loads.map { _ in 0 }
        var hasMoved = false
        for load in membersByLoad.indices.reversed() {
            for donor in membersByLoad[load] {
                while loads[donor] == load, skipped[donor] < load {
                    let index = load - 1 - skipped[donor]
                    guard
                        let recipient = leastLoaded(
                            of: owned[donor][index].topic, loadMax: load - 2)
                    else {
                        skipped[donor] += 1
                        continue
                    }
                    move(near: index, from: donor, to: recipient)
                    membersByLoad[load - 1].append(donor)
                    membersByLoad[loads[recipient]].append(recipient)
                    hasMoved = true
                }
            }
        }
        return hasMoved
    }

    /// The least loaded subscriber of a topic; `nil` if none is within `loadMax`.
    ///
    /// The search resumes at its last result, so it visits each subscriber about twice for each load.
    private mutating func leastLoaded(of topic: Int, loadMax: Int) -> Int? {
        let search = searches[topic]
        guard search.floor <= loadMax else { return nil }
        let members = subscribers[topic]
        var best = Search(floor: .max)
        var position = search.position
        for _ in members.indices {
            let load = loads[Int(members[position])]
            if load < best.floor {
                best = Search(floor: load, position: position)
                if load <= search.floor { break }
            }
            position = position + 1 == members.count ? 0 : position + 1
        }
        searches[topic] = best
        return best.floor <= loadMax ? Int(members[best.position]) : nil
    }
}
