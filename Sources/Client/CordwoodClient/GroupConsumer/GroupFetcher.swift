// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
internal import Logging
internal import Records

/// Fills a member's ``FetchQueue``: looks up start offsets, and runs a reader for each topic.
struct GroupFetcher: Sendable {
    private typealias Grants = [GroupPartition: PartitionOwnership.Grant]

    let options: GroupConsumerOptions
    let state: Monitor<GroupMembership>
    let offsets: MemberOffsets
    let client: CordwoodClient

    /// Runs until cancellation.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await positionNewPartitions() }
            var started = 0
            while !Task.isCancelled {
                let (plans, version) = state.read { ($0.queue.plans, $0.queue.version) }
                for plan in plans.values where plan.version > started {
                    group.addTask {
                        await Cancellation.run {
                            await read(plan)
                        } until: {
                            await state.wait { !$0.queue.isCurrent(plan) }
                        }
                    }
                }
                started = version
                await state.wait { $0.queue.version != version }
            }
        }
    }

    // MARK: Start offsets

    private func positionNewPartitions() async {
        var backoff = Backoff()
        while !Task.isCancelled {
            await state.wait { !$0.queue.unpositioned.isEmpty }
            var topics: [String: Grants] = [:]
            for (partition, grant) in state.read({ $0.queue.unpositioned }) {
                topics[grant.id.topicID, default: [:]][partition] = grant
            }
            for grants in topics.values {
                do throws(CordwoodError) {
                    try await position(grants)
                } catch {
                    guard tolerate(error) else { return }
                }
            }
            if state.read({ $0.queue.unpositioned.isEmpty }) {
                backoff = Backoff()
            } else {
                await backoff.wait()
            }
        }
    }

    /// Starts partitions of one topic, except those whose offsets are in an open transaction.
    private func position(_ grants: Grants) async throws(CordwoodError) {
        guard let first = grants.first else { return }
        let (topic, topicID) = (first.key.topic, first.value.id.topicID)
        try await requireTopic(topic, id: topicID)
        let found = try await offsets.fetch(grants.keys.map(\.partition), topicID: topicID)
        var committed: [GroupPartition: Offset] = [:]
        var uncommitted: [Int] = []
        for partition in grants.keys {
            let number = Int32(clamping: partition.partition)
            if let offset = found.offsets[number] {
                committed[partition] = Offset(offset)
            } else if !found.pending.contains(number) {
                uncommitted.append(partition.partition)
            }
        }
        state.update { $0.queue.start(at: committed, grants: grants) }
        let starts = Dictionary(
            uniqueKeysWithValues: try await find(options.start, in: uncommitted, of: topic).map {
                (GroupPartition(topic: topic, partition: $0.partition), $0.offset)
            })
        if options.start != .start, !starts.isEmpty {
            try await offsets.commit { member in
                starts.filter { member.ownership.grants[$0.key] == grants[$0.key] }
            }
        }
        state.update { $0.queue.start(at: starts, grants: grants) }
    }

    // MARK: Reading

    private func read(_ plan: FetchQueue.Plan) async {
        var backoff = Backoff()
        var lastError: CordwoodError?
        while !Task.isCancelled {
            do throws(CordwoodError) {
                if let lastError {
                    try await requireTopic(plan.topic, id: plan.topicID)
                    if lastError.code == .offsetOutOfRange { try await resetPositions(of: plan) }
                }
                let error = await stream(plan)
                guard error.code == .offsetOutOfRange else { throw error }
                lastError = error
            } catch {
                guard tolerate(error) else { return }
                lastError = error
            }
            await backoff.wait()
        }
    }

    /// Reads from the current positions, and returns the reason why that ended.
    private func stream(_ plan: FetchQueue.Plan) async -> CordwoodError {
        // A reader without an end ignores the bounds.
        let starts = positions(of: plan).map { partition, offset in
            FoundOffset(
                partition: partition, offset: offset, timestamp: nil, logStartOffset: offset,
                highWatermark: offset, uncommittedEnd: offset)
        }
        let engine = ConsumerEngine(
            topic: plan.topic, bounds: starts, to: .never, isolation: options.isolation,
            bytesMax: options.bytesMax, client: client)
        return await withDiscardingTaskGroup(returning: CordwoodError.self) { group in
            group.addTask { await engine.run() }
            defer { group.cancelAll() }
            do throws(CordwoodError) {
                while !Task.isCancelled, let batches = try await engine.handoff.take() {
                    state.update { $0.queue.append(batches, for: plan) }
                    await state.wait { !$0.queue.hasBatches(of: plan.topic) }
                }
                return CordwoodError(.offsetOutOfRange, "no offset is left to read")
            } catch {
                return error
            }
        }
    }

    /// Moves positions below the log start to it, and those beyond the end to the start position.
    private func resetPositions(of plan: FetchQueue.Plan) async throws(CordwoodError) {
        let positions = positions(of: plan)
        for bounds in try await find(.start, in: Array(positions.keys), of: plan.topic) {
            guard let old = positions[bounds.partition],
                old < bounds.logStartOffset || old > bounds.uncommittedEnd
            else { continue }
            let target = old < bounds.logStartOffset ? .start : options.start
            for new in try await find(target, in: [bounds.partition], of: plan.topic) {
                client.logger.warning(
                    "offset out of range, resetting the position",
                    metadata: [
                        "topic": "\(plan.topic)", "partition": "\(new.partition)",
                        "from": "\(old.rawValue)", "to": "\(new.offset.rawValue)",
                    ])
                state.update { $0.queue.seek(new.partition, to: new.offset, in: plan) }
            }
        }
    }

    private func positions(of plan: FetchQueue.Plan) -> [Int: Offset] {
        state.read { $0.queue.plans[plan.topic]?.positions } ?? [:]
    }

    private func find(
        _ position: StartPosition, in partitions: [Int], of topic: String
    ) async throws(CordwoodError) -> [FoundOffset] {
        try await client.listOffsets(
            topic, partitions: partitions, at: position, isolation: options.isolation)
    }

    /// Looks up a topic's leaders, and throws if its name now belongs to another topic.
    private func requireTopic(_ name: String, id: String) async throws(CordwoodError) {
        guard try await client.describeTopic(name).topic.id == id else {
            throw CordwoodError(.topicNotFound, "topic \(name) was deleted and recreated")
        }
    }

    /// Returns whether to retry after an error, and otherwise ends the consumer with it.
    ///
    /// A missing topic is either new to the server, or about to be revoked.
    private func tolerate(_ error: CordwoodError) -> Bool {
        guard !Task.isCancelled else { return false }
        let passing: [CordwoodError.Code] = [.topicNotFound, .partitionNotFound, .memberFenced]
        guard passing.contains(error.code) || error.isRetryable && error.code != .corruptBatch
        else {
            state.update { $0.fail(error) }
            return false
        }
        client.logger.info("fetch failed, retrying", metadata: ["error": "\(error)"])
        return true
    }
}
