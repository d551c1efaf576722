// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Records

/// Checks a ``ConsumerHistory`` against the partitions that its clients really read.
struct OwnershipModel {
    /// An uninterrupted ownership of a partition.
    struct Tenure: Equatable {
        var memberID: String
        var number: Int
    }

    /// The state of a commit's partition when the commit arrives.
    enum Standing {
        case kept, lost, undecided
    }

    // The collections are only for lookups.
    private(set) var tenures: [GroupPartition: Tenure] = [:]
    /// The members that a coordinator has removed; they read on until they learn of it.
    private var removed: Set<String> = []
    private var tenureCount = 0
    /// The last acknowledged offsets in the fixed topic.
    private var offsets = [Int64](repeating: -1, count: HistoryTopics.fixed.partitionCount)

    mutating func noteRemoval(of memberID: String) {
        removed.insert(memberID)
        tenures = tenures.filter { $0.value.memberID != memberID }
    }

    /// Notes a step of a client, and checks that it takes only free partitions.
    mutating func note(_ old: HistoryConsumer?, becomes new: HistoryConsumer?) throws(Violation) {
        guard old?.owned != new?.owned else { return }
        for partition in old?.owned ?? [] where new?.owned.contains(partition) != true {
            if tenures[partition]?.memberID == old?.memberID { tenures[partition] = nil }
        }
        guard let new, !removed.contains(new.memberID) else { return }
        for partition in new.owned where old?.owned.contains(partition) != true {
            if let other = tenures[partition] {
                throw Violation(
                    "\(partition) has two owners: \(other.memberID) and \(new.memberID)")
            }
            tenureCount += 1
            tenures[partition] = Tenure(memberID: new.memberID, number: tenureCount)
        }
    }

    /// Compares the partition's owner with that at the time when a commit was sent.
    func standing(of commit: OffsetCommit, sentIn tenure: Tenure?) -> Standing {
        let entry = commit.entries[0]
        guard
            let current = tenures[
                GroupPartition(topicID: entry.topicID, partition: entry.partition)]
        else {
            return .undecided
        }
        return current.memberID != commit.memberID ? .lost : current == tenure ? .kept : .undecided
    }

    mutating func check(
        _ commit: OffsetCommit, _ standing: Standing, error: GroupError?, isTransactional: Bool
    ) throws(Violation) {
        if standing == .lost, error == nil {
            throw Violation("\(commit.memberID) commits for a lost partition")
        }
        if standing == .kept, let error, error != .coordinatorNotAvailable {
            throw Violation("\(commit.memberID) gets \(error) for a kept partition")
        }
        guard error == nil, !isTransactional else { return }
        offsets[Int(commit.entries[0].partition)] = commit.entries[0].offset.rawValue
    }

    /// Checks that no offset is lost, which would let the next owner skip to the end of the partition.
    func checkOffsets(_ overview: GroupOverview?) throws(Violation) {
        for (number, offset) in offsets.enumerated() {
            let found = overview?.commits.first { $0.partition.partition == number }
            guard found?.committed.offset.rawValue ?? -1 >= offset else {
                throw Violation("offset \(offset) of partition \(number) is lost")
            }
        }
    }

    /// Checks that exactly the running clients are members, and read each subscribed partition once.
    func checkSettled(
        _ overview: GroupOverview?, _ clients: [HistoryConsumer], _ topics: HistoryTopics
    ) throws(Violation) {
        try checkOffsets(overview)
        let members = overview?.members.map(\.memberID) ?? []
        guard members == clients.map(\.memberID).sorted(),
            members.isEmpty || overview?.state == .stable
        else {
            throw Violation("the group has not converged: \(overview?.state ?? .dead), \(members)")
        }
        for client in clients
        where !Set(client.owned).isSubset(of: topics.partitions(subscribedBy: client)) {
            throw Violation("\(client.memberID) owns a partition outside of its subscription")
        }
        guard clients.flatMap(\.owned).sorted() == Set(clients.flatMap(topics.partitions)).sorted()
        else {
            throw Violation("a subscribed partition does not have exactly one owner")
        }
    }
}
