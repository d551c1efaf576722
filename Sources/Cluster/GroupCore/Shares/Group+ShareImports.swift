// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The start offsets that a share group takes from the source of a mirror.
///
/// Invariant: an import never replaces a state of a later round, or of a topic to which members
/// subscribe. It replaces a state that was used or reset here only if the request says so.
extension Group {
    /// Stores start offsets, and answers once they are durable; an unused group becomes a share group.
    mutating func importShares(
        _ id: RequestID, _ request: OffsetCommit, round: UInt64, _ turn: inout Turn
    ) {
        do throws(GroupError) {
            guard isAvailable else { throw .coordinatorNotAvailable }
            guard let group = isShare ? membership.consumer : newShareGroup(&turn) else {
                throw .groupIDNotFound
            }
            let (starts, errors) = selectStarts(of: request, round: round, turn)
            var records = try shares.resets(
                to: starts, importRound: round, recordsOrigins: request.recordsOrigins, &turn)
            guard !records.isEmpty else {
                return turn.answer(id, .offsetCommit(OffsetCommit.Answer(errors: errors)))
            }
            // The journal of a group with members has stored the group.
            if group.members.isEmpty {
                membership = .consumer(group)
                records.insert(.consumerGroup(id: self.id, group.metadata), at: 0)
            }
            append(records, .commit(id, group: self.id, errors: errors), &turn)
        } catch {
            turn.answer(id, GroupRequest.offsetCommit(request).refused(error))
        }
    }

    /// Returns the start offsets to store, and the error of each entry of the request.
    private func selectStarts(
        of request: OffsetCommit, round: UInt64, _ turn: Turn
    ) -> (starts: [GroupPartition: Int64], errors: [GroupError?]) {
        let subscribed = subscribedTopics
        let states = shares.projectedStates(turn)
        var starts: [GroupPartition: Int64] = [:]
        let errors = request.entries.map { entry -> GroupError? in
            guard entry.offset >= .zero, entry.partition >= 0 else { return .invalidRequest }
            // The state of a topic that was deleted a moment ago would stay.
            guard turn.topics[id: entry.topicID] != nil else { return .coordinatorNotAvailable }
            guard !subscribed.contains(entry.topic) else { return .groupSubscribedToTopic }
            let partition = GroupPartition(topicID: entry.topicID, partition: entry.partition)
            if let state = states[partition] {
                if let stored = state.importRound {
                    guard stored <= round else { return nil }
                } else {
                    guard request.overwrites else { return .groupSubscribedToTopic }
                }
            }
            starts[partition] = entry.offset.rawValue
            return nil
        }
        return (starts, errors)
    }

    /// The start offsets in the form of committed offsets.
    func startOffsets(_ topics: GroupTopics) -> OffsetTable {
        var table = OffsetTable()
        for commit in shareCommits(topics) { table.set(commit.partition, commit.committed) }
        return table
    }
}
