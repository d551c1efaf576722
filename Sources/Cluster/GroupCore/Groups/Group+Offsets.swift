// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Commits, reads, deletions and expiry of offsets.
extension Group {
    /// Commits offsets, or stores them as pending ones of a transaction.
    mutating func commit(
        _ id: RequestID, _ request: OffsetCommit, in transaction: TransactionIdentity?,
        _ turn: inout Turn
    ) {
        if let error = refusal(of: request) {
            let errors = request.entries.map { _ in Optional(error) }
            return turn.answer(id, .offsetCommit(OffsetCommit.Answer(errors: errors)))
        }
        withClassic(&turn) { $0.touch(request.memberID, &$1) }
        let now = turn.time.wallTime
        let expireTime = request.retention.map { retention in
            let (time, overflow) = now.rawValue.addingReportingOverflow(max(retention, 0))
            return Timestamp(milliseconds: overflow ? .max : max(time, 0))
        }
        let projected = projectedPending(turn)
        let order = transaction == nil ? 0 : projected.nextOrder
        var room = OffsetRoom(self, turn, pending: transaction == nil ? nil : projected)
        let imports = request.importRound.map {
            OffsetImport($0, overwrites: request.overwrites, into: self, turn)
        }
        var records: [GroupRecord] = []
        var errors: [GroupError?] = []
        for entry in request.entries {
            let verdict = imports?.verdict(on: entry) ?? .take
            guard verdict == .take else {
                errors.append(verdict == .inUse ? .groupSubscribedToTopic : nil)
                continue
            }
            let error =
                membership.consumer?.refusal(of: entry, in: request)
                ?? room.refusal(of: entry, in: self)
            errors.append(error)
            guard error == nil else { continue }
            let partition = TopicPartition(topic: entry.topic, partition: entry.partition)
            var committed = CommittedOffset(
                topicID: entry.topicID, offset: entry.offset, leaderEpoch: entry.leaderEpoch,
                metadata: entry.metadata, commitTime: now, expireTime: expireTime)
            committed.importRound = request.importRound
            if let transaction {
                let offset = PendingOffset(
                    transaction: transaction, order: order, committed: committed)
                records.append(
                    .pending(group: self.id, partition, producerID: transaction.producer.id, offset)
                )
            } else {
                committed.origin =
                    imports == nil
                    ? origin(in: partition, of: entry.topicID, turn) : request.origin(of: entry)
                records += projected.deletions(in: partition, of: self.id)
                records.append(.offset(group: self.id, partition, committed))
            }
        }
        guard !records.isEmpty else {
            return turn.answer(id, .offsetCommit(OffsetCommit.Answer(errors: errors)))
        }
        append(records, .commit(id, group: self.id, errors: errors), &turn)
    }

    /// The offsets and bytes that a group may still add while a request is processed.
    private struct OffsetRoom {
        private let metadataSizeMax: Int
        private var count: Int
        private var bytes: Int
        private var requestBytes: Int
        /// The bytes that pending offsets may still take; `nil` for a commit outside of a transaction.
        private var pendingBytes: Int?

        init(_ group: Group, _ turn: Turn, pending: PendingOffsets?) {
            let settings = turn.settings
            // The end of a transaction writes each of its offsets twice in one batch.
            pendingBytes = pending?.all.reduce(settings.offsetBytesMax / 2) {
                $0
                    - Self.pendingSize(
                        $1.key.partition.topic, $1.offset.committed.metadata, in: group)
            }
            metadataSizeMax = min(settings.offsetMetadataSizeMax, 32_767)
            count = settings.offsetsMax - group.offsets.count - group.offsetsUnderWay
            bytes =
                settings.offsetBytesMax - group.offsets.bytes
                - group.offsets.count * group.id.utf8.count - group.offsetBytesUnderWay
            bytes = min(bytes, turn.room)
            requestBytes = settings.offsetBytesMax
        }

        /// The most bytes of a pending offset's record.
        private static func pendingSize(_ topic: String, _ metadata: String, in group: Group) -> Int
        {
            OffsetTable.size(topic, metadata) + group.id.utf8.count + TransactionIdentity.sizeMax
        }

        mutating func refusal(of entry: OffsetCommit.Entry, in group: Group) -> GroupError? {
            guard entry.metadata.utf8.count <= metadataSizeMax else {
                return .offsetMetadataTooLarge
            }
            guard entry.topic.utf8.count <= textSizeMax else { return .invalidRequest }
            let partition = TopicPartition(topic: entry.topic, partition: entry.partition)
            let former = group.offsets[partition]
            let size = OffsetTable.size(entry.topic, entry.metadata) + group.id.utf8.count
            let growth =
                former.map { entry.metadata.utf8.count - $0.metadata.utf8.count } ?? size
            // Partitions with an offset can be committed again even in a full group.
            guard size <= requestBytes, growth <= max(bytes, 0), former != nil || count > 0 else {
                return .invalidCommitOffsetSize
            }
            if let room = pendingBytes {
                let size = Self.pendingSize(entry.topic, entry.metadata, in: group)
                guard size <= room else { return .invalidCommitOffsetSize }
                pendingBytes = room - size
            }
            requestBytes -= size
            bytes -= max(growth, 0)
            if former == nil { count -= 1 }
            return nil
        }
    }

    /// Checks the sender of a commit; `nil` if it is valid.
    ///
    /// Members of the current generation may commit, and others while the group has no members.
    private func refusal(of request: OffsetCommit) -> GroupError? {
        guard isAvailable else { return .coordinatorNotAvailable }
        guard !isShare else { return .groupIDNotFound }
        if request.importRound != nil || !request.hasGeneration && membership.emptySince != nil {
            return nil
        }
        guard request.hasGeneration || !request.memberID.isEmpty || request.instanceID != nil else {
            // Producers before KIP-447 name no member.
            return request.claim == nil ? .unknownMemberID : nil
        }
        return switch membership {
        case .classic(let classic): classic.refusal(of: request)
        case .consumer(let consumer):
            consumer.members.refusal(of: request.memberID, instanceID: request.instanceID)
        }
    }

    func fetch(_ request: OffsetFetch, from offsets: OffsetTable) -> OffsetFetch.Answer {
        if let error = membership.consumer?.refusal(of: request) {
            return OffsetFetch.Answer(error: error)
        }
        var answer = OffsetFetch.Answer()
        guard let topics = request.topics else {
            for (topic, rows) in zip(offsets.topics.keys, offsets.topics.values) {
                answer.topics.append(
                    OffsetFetch.TopicRows(
                        name: topic,
                        rows: zip(rows.keys, rows.values).map {
                            OffsetFetch.Row(partition: $0, committed: $1)
                        }))
            }
            return answer
        }
        var foundCount = 0
        answer.topics = topics.map { topic in
            OffsetFetch.TopicRows(
                name: topic.name,
                rows: topic.partitions.map {
                    let committed = offsets[TopicPartition(topic: topic.name, partition: $0)]
                    foundCount += committed == nil ? 0 : 1
                    return OffsetFetch.Row(partition: $0, committed: committed)
                })
        }
        // Refuse repeated partitions, which would inflate the response.
        guard foundCount <= offsets.count else { return OffsetFetch.Answer(error: .invalidRequest) }
        return answer
    }

    mutating func deleteOffsets(
        _ id: RequestID, _ request: OffsetDelete, _ turn: inout Turn
    ) {
        if let error = refusalOfDelete {
            return turn.answer(id, .offsetDelete(OffsetDelete.Answer(error: error)))
        }
        let subscribed = membership.subscribedTopics
        let underWay = Set(turn.partitionsUnderWay(in: self.id))
        let projected = projectedPending(turn)
        var errors: [GroupError?] = []
        var records: [GroupRecord] = []
        for entry in request.entries {
            guard subscribed?.contains(entry.topic) == false else {
                errors.append(.groupSubscribedToTopic)
                continue
            }
            errors.append(nil)
            let partition = TopicPartition(topic: entry.topic, partition: entry.partition)
            records += projected.deletions(in: partition, of: self.id)
            // Pending commits come before this deletion in the log.
            if offsets[partition] != nil || underWay.contains(partition) {
                records.append(.offset(group: self.id, partition, nil))
            }
        }
        guard !records.isEmpty else {
            return turn.answer(
                id, .offsetDelete(OffsetDelete.Answer(error: nil, errors: errors)))
        }
        append(records, .offsetDelete(id, group: self.id, errors: errors), &turn)
    }

    private var refusalOfDelete: GroupError? {
        guard isAvailable else { return .coordinatorNotAvailable }
        guard !isShare else { return .groupIDNotFound }
        return membership.emptySince != nil || membership.protocolType == "consumer"
            ? nil : .nonEmptyGroup
    }

    // MARK: Deletion and expiry

    /// Checks whether the group can be deleted; `nil` if so.
    func refusalOfDeletion(_ turn: Turn) -> GroupError? {
        guard isAvailable else { return .coordinatorNotAvailable }
        return membership.isVacant && !hasPendingOffsets(turn) ? nil : .nonEmptyGroup
    }

    /// Deletes a group without members from the log.
    ///
    /// Until the deletion is durable, the group is dead and refuses all requests.
    mutating func delete(_ purpose: PendingAppend.Purpose, _ turn: inout Turn) {
        var forgotten = offsets.partitions()
        forgotten += turn.partitionsUnderWay(in: id).filter { offsets[$0] == nil }
        var records = forgotten.map { GroupRecord.offset(group: id, $0, nil) }
        records += shares.deletions(turn) { _ in true }
        if !durable.isEmpty || appendsUnderWay > 0 || records.isEmpty {
            records.append(.group(id: id, nil))
        }
        isDead = true
        append(records, purpose, &turn)
    }

    /// Handles the outcome of a deletion.
    mutating func endDeletion(isDurable: Bool, _ turn: inout Turn) {
        isDead = false
        if isDurable {
            // A new group counts its generations from 1 again.
            membership = .classic(ClassicGroup(id: id, at: turn.time))
        } else {
            // The retention time starts again before the next attempt.
            withClassic(&turn) { $0.phase = .empty(since: $1.now) }
            withConsumer(&turn) { $0.emptySince = $1.now }
        }
    }

    /// Deletes the expired offsets of a group without members, or in topics that a stable group has left.
    mutating func expireOffsets(_ turn: inout Turn) {
        let now = turn.time.wallTime.rawValue
        let retention = turn.settings.offsetRetention
        let isAgedByGroup = isUnused && !membership.protocolType.isEmpty
        let emptySince: Int64? = isAgedByGroup ? membership.stateTime : nil
        var expired = offsets.partitions { committed in
            if let expireTime = committed.expireTime { return expireTime.rawValue <= now }
            guard let retention else { return false }
            let commitTime = committed.commitTime.rawValue
            let unusedSince = max(commitTime, emptySince ?? commitTime)
            let (age, overflow) = now.subtractingReportingOverflow(unusedSince)
            return !overflow && age >= retention
        }
        if !isUnused, !expired.isEmpty { expired = abandoned(among: expired, turn) }
        guard !expired.isEmpty else { return }
        append(
            expired.map { .offset(group: id, $0, nil) },
            .expiry(group: id, count: expired.count), &turn)
    }

    /// The partitions that no member of a stable group reads, and that no commit is about to change.
    private func abandoned(among partitions: [TopicPartition], _ turn: Turn) -> [TopicPartition] {
        guard isAvailable, listing.state == .stable, !turn.awaitsTopicConfirmation,
            membership.protocolType == ConsumerGroup.protocolType,
            membership.subscribedTopics != nil
        else { return [] }
        let subscribed = subscribedTopics
        let underWay = Set(turn.partitionsUnderWay(in: id))
        let pending = projectedPending(turn)
        return partitions.filter {
            !subscribed.contains($0.topic) && !underWay.contains($0)
                && pending.deletions(in: $0, of: id).isEmpty
        }
    }
}
