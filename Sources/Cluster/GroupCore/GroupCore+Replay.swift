// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Replay of records, and snapshots.
extension GroupCore {
    /// Applies a record of the log; call this in the order of the log.
    public mutating func replay(_ record: GroupRecord) {
        precondition(!isServing, "a record is replayed while requests are served")
        let id = record.groupID
        if !groups.contains(id) { groups.insert(Group(id: id, at: turn.time)) }
        groups.change(id) { $0.apply([record]) }
    }

    /// Ends the replay and begins to serve.
    ///
    /// Members of a stable generation stay in it, and have a full session timeout to send a
    /// heartbeat.
    public mutating func finishReplay(at time: GroupTime) {
        precondition(!isServing, "the replay ends twice")
        isServing = true
        turn.time = time
        var hasExpiry = turn.settings.offsetRetention != nil
        var hasPending = false
        for id in groups.ids {
            change(id) { group, turn in
                group.revive(&turn)
                hasPending = hasPending || !group.pendingOffsets.isEmpty
                hasExpiry =
                    hasExpiry || !group.offsets.partitions { $0.expireTime != nil }.isEmpty
            }
        }
        if hasExpiry { scheduleRetentionCheck() }
        mayHavePending = hasPending
        // Do not report the removal of groups that the log holds nothing of.
        turn.effects = []
    }

    /// A position in the records of a snapshot.
    public struct SnapshotPosition: Sendable, Equatable {
        var group: String
        /// The number of the group's records that were returned so far.
        var count: Int
    }

    /// Returns the records of a snapshot in parts, ordered by group, topic and partition.
    ///
    /// Their replay gives the same state as that of all records that are durable so far. Pending
    /// appends are not included; their records must follow the snapshot in the log. To take the
    /// parts over time, copy the coordinator first: a copy is cheap and does not change.
    ///
    /// - Parameters:
    ///   - position: The end of the previous part; `nil` for the first part.
    ///   - countMax: The most records of the part.
    /// - Returns: The records, and the position of the next part; `nil` after the last.
    public func snapshotRecords(
        from position: SnapshotPosition?, countMax: Int
    ) -> (records: [GroupRecord], next: SnapshotPosition?) {
        precondition(countMax > 0, "a part has room for \(countMax) records")
        var records: [GroupRecord] = []
        let start = groups.ids.partitionPoint { $0.precedes(position?.group ?? "") }
        for id in groups.ids[start...] {
            guard let group = groups[id] else { continue }
            let all = group.records
            let isResumed = position?.group.isSame(as: id) == true
            let given = isResumed ? min(position?.count ?? 0, all.count) : 0
            let taken = all[given...].prefix(countMax - records.count)
            records += taken
            if given + taken.count < all.count || records.count == countMax {
                return (records, SnapshotPosition(group: id, count: given + taken.count))
            }
        }
        return (records, nil)
    }

    // MARK: Queries

    /// A group with its members and offsets; `nil` if it does not exist.
    public func overview(of groupID: String) -> GroupOverview? {
        groups[groupID]?.overview(turn.topics)
    }

    /// The ids of all topics with committed offsets, ascending, without 0.
    ///
    /// After a replay, pass in ``Input/topicDeleted(_:at:)`` for each topic that does not exist.
    public var topicIDs: [UInt128] {
        var ids: Set<UInt128> = []
        for id in groups.ids {
            groups[id]?.offsets.walk { ids.insert($1.topicID) }
            ids.formUnion(groups[id]?.pendingOffsets.all.map(\.offset.committed.topicID) ?? [])
            ids.formUnion(groups[id]?.shares.states.keys.map(\.topicID) ?? [])
        }
        ids.remove(0)
        return ids.sorted()
    }

    /// Calls `body` with each committed offset: its group, its partition and the offset.
    public func walkOffsets(_ body: (String, TopicPartition, CommittedOffset) -> Void) {
        for id in groups.ids { groups[id]?.offsets.walk { body(id, $0, $1) } }
    }

    /// Calls `body` with each group and each topic that it is subscribed to or has offsets in, and with
    /// these offsets; those of a share group are its start offsets.
    package func walkTopics(
        _ body: (_ group: String, _ topic: String, [GroupOverview.Commit], _ isSubscribed: Bool)
            -> Void
    ) {
        for id in groups.ids {
            guard let group = groups[id] else { continue }
            let subscribed = group.subscribedTopics
            let commits = Dictionary(grouping: group.commits(turn.topics), by: \.partition.topic)
            for topic in subscribed.union(commits.keys).sorted() {
                body(id, topic, commits[topic] ?? [], subscribed.contains(topic))
            }
        }
    }

    /// Calls `body` with each share partition and its durable state, by group.
    package func walkShares(_ body: (ShareKey, ShareState) -> Void) {
        for id in groups.ids {
            guard let states = groups[id]?.shares.states else { continue }
            for (key, state) in zip(states.keys, states.values) {
                body(ShareKey(group: id, key), state)
            }
        }
    }

    /// Whether replayed members keep their partitions of unknown topics until the owner confirms
    /// its topics with ``Input/topics(_:isConfirmed:at:)``.
    public var awaitsTopicConfirmation: Bool { turn.awaitsTopicConfirmation }

    /// The number of groups.
    public var groupCount: Int { groups.count }
}

extension Group {
    /// The records from which a replay restores the group's durable state.
    var records: [GroupRecord] {
        var records = durable.records(of: id) + shares.records
        offsets.walk { partition, committed in
            records.append(.offset(group: id, partition, committed))
        }
        return records
            + pendingOffsets.all.map { key, offset in
                .pending(group: id, key.partition, producerID: key.producerID, offset)
            }
    }

    /// Restores the members from the replayed state.
    mutating func revive(_ turn: inout Turn) {
        if shares.states.values.contains(where: \.needsLeader) {
            shares.scheduleReminder(after: 0, &turn)
        }
        if let stored = durable.consumer {
            membership = .consumer(ConsumerGroup(id: id, stored, durable.members, &turn))
        } else {
            var classic = ClassicGroup(id: id, at: turn.time)
            if let stored = durable.classic { classic.revive(stored, &turn) }
            membership = .classic(classic)
        }
    }
}
