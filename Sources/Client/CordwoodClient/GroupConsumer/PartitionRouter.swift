// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
internal import Logging
internal import Records

/// Finds the leader and a valid offset for each partition that a member does not read yet.
///
/// Each topic and leader gets one attempt a round, so an offline partition holds up no other. A leader
/// that does not respond delays the next round by its timeout.
struct PartitionRouter: Sendable {
    private typealias Cursors = [GroupPartition: FetchQueue.Cursor]

    private static let concurrentTopicsMax = 8

    let options: GroupConsumerOptions
    let state: Monitor<GroupMembership>
    let offsets: MemberOffsets
    let client: CordwoodClient
    /// The servers that partitions were routed to.
    let connections = Monitor<[ObjectIdentifier: ServerConnection]>([:])

    /// Runs until cancellation.
    func run() async {
        while !Task.isCancelled {
            await state.wait { !$0.queue.unrouted.isEmpty && $0.failure == nil }
            var outage = Outage()
            while !Task.isCancelled {
                await routeAll()
                let rest = state.read { $0.failure == nil ? $0.queue.unrouted : [] }
                guard let first = rest.min() else { break }
                if outage.noteLoss(wasServed: false) > client.configuration.retryTimeout {
                    client.logger.warning(
                        "assigned partitions are unavailable, retrying",
                        metadata: ["count": "\(rest.count)", "topic": "\(first.topic)"])
                    outage = Outage()
                }
                await outage.wait()
            }
        }
    }

    /// Notes an error that a retry can overcome, and ends the consumer with any other.
    ///
    /// A missing topic is either new to the server, or about to be revoked.
    func handle(_ error: CordwoodError, at server: ServerConnection? = nil) {
        guard !Task.isCancelled else { return }
        if let server {
            if error.isLoss { client.servers.noteLoss(of: server) }
            client.servers.noteRefusal(error, of: server)
        }
        let passing: [CordwoodError.Code] = [.topicNotFound, .partitionNotFound, .memberFenced]
        guard passing.contains(error.code) || error.isRetryable && error.code != .corruptBatch
        else { return state.update { $0.fail(error) } }
        client.logger.info("fetch failed, retrying", metadata: ["error": "\(error)"])
    }

    /// Limits a call to the short timeout of the coordinator's calls.
    func shortened(_ options: CallOptions) -> CallOptions {
        var options = options
        options.timeout = offsets.client.configuration.requestTimeout
        return options
    }

    private func routeAll() async {
        let unrouted = state.read { member in
            member.queue.cursors.filter { member.queue.unrouted.contains($0.key) }
        }
        var topics: [String: Cursors] = [:]
        for (name, cursor) in unrouted {
            topics[cursor.grant.id.topicID, default: [:]][name] = cursor
        }
        await withTaskGroup(of: Void.self) { group in
            for (index, cursors) in topics.values.enumerated() {
                if index >= Self.concurrentTopicsMax { await group.next() }
                group.addTask {
                    do throws(CordwoodError) { try await route(cursors) } catch { handle(error) }
                }
            }
        }
    }

    /// Routes partitions of one topic.
    private func route(_ unrouted: Cursors) async throws(CordwoodError) {
        guard let first = unrouted.first else { return }
        let topic = first.key.topic
        let topicID = first.value.grant.id.topicID
        var request = Cordwood_V1_DescribeTopicRequest()
        request.name = topic
        let description = try await client.servers.read { server, options in
            try await server.send(request, options: shortened(options))
        }
        // The coordinator revokes the partitions of a topic that was recreated.
        guard description.topic.id == topicID else { return }
        client.servers.noteLeaders(description.partitions, of: topic)
        let cursors = await addingCommittedOffsets(to: unrouted, topicID: topicID)
        var leaders: [String: Cursors] = [:]
        for partition in description.partitions {
            let name = GroupPartition(topic: topic, partition: Int(partition.number))
            let isOffline = partition.leaderAddress.isEmpty && !partition.replicas.isEmpty
            if !isOffline, let cursor = cursors[name] {
                leaders[partition.leaderAddress, default: [:]][name] = cursor
            }
        }
        await withDiscardingTaskGroup { group in
            for led in leaders.values { group.addTask { await route(led, atLeaderOf: topic) } }
        }
    }

    /// Fills in committed offsets, and leaves out the partitions whose offsets are not certain yet.
    private func addingCommittedOffsets(to cursors: Cursors, topicID: String) async -> Cursors {
        var known = cursors.filter { $1.next != nil }
        let new = cursors.filter { $1.next == nil }
        guard !new.isEmpty else { return known }
        do throws(CordwoodError) {
            let found = try await offsets.fetch(new.keys.map(\.partition), topicID: topicID)
            for (name, cursor) in new where !found.pending.contains(Int32(name.partition)) {
                let next = found.offsets[Int32(name.partition)].map { Offset($0) }
                known[name] = FetchQueue.Cursor(grant: cursor.grant, next: next)
            }
        } catch {
            handle(error)
        }
        return known
    }

    private func route(_ cursors: Cursors, atLeaderOf topic: String) async {
        let numbers = cursors.keys.map(\.partition)
        await client.servers.probeLeaders(of: numbers, in: topic)
        guard let server = client.servers.byLeader(numbers, of: topic).first?.server else { return }
        var found = cursors
        do throws(CordwoodError) {
            for (name, valid) in try await validate(cursors, at: server) {
                found[name]?.next = valid.offset
            }
        } catch {
            return handle(error, at: server)
        }
        // A position that the next owner might choose differently is committed before it is used.
        let chosen = found.filter { name, new in
            cursors[name]?.next.map { $0 != new.next } ?? (options.start != .start)
        }
        do throws(CordwoodError) {
            if !chosen.isEmpty { try await commit(chosen, replacing: cursors) }
        } catch {
            return handle(error)
        }
        connections.update { $0[ObjectIdentifier(server)] = server }
        state.update { $0.queue.route(found, to: ObjectIdentifier(server)) }
    }

    /// Resolves positions: one below the log start moves there, one beyond the end to the start position.
    private func validate(
        _ cursors: Cursors, at server: ServerConnection
    ) async throws(CordwoodError) -> [GroupPartition: FoundOffset] {
        var wanted = cursors.mapValues { $0.next.map(StartPosition.offset) ?? options.start }
        do throws(CordwoodError) {
            return try await find(wanted, at: server)
        } catch {
            guard error.code == .offsetOutOfRange else { throw error }
        }
        var valid = try await find(wanted.mapValues { _ in .start }, at: server)
        for (name, bounds) in valid {
            wanted[name] = start(within: bounds)
            guard let old = cursors[name]?.next else { continue }
            if old <= bounds.uncommittedEnd { wanted[name] = nil }
            if old >= bounds.logStartOffset { valid[name] = nil }
            if old > bounds.uncommittedEnd, try await isAwaited(old, in: name, at: server) {
                wanted[name] = nil
            }
        }
        return wanted.isEmpty ? valid : valid.merging(try await find(wanted, at: server)) { $1 }
    }

    /// Whether a position beyond the end is valid, as in a mirror that is behind its source.
    private func isAwaited(
        _ offset: Offset, in name: GroupPartition, at server: ServerConnection
    ) async throws(CordwoodError) -> Bool {
        do throws(CordwoodError) {
            _ = try await find([name: .offset(offset)], at: server)
            return true
        } catch {
            guard error.code == .offsetOutOfRange else { throw error }
            return false
        }
    }

    /// The start position, moved into a log: one offset cannot suit all partitions of a subscription.
    private func start(within bounds: FoundOffset) -> StartPosition {
        guard case .offset(let offset) = options.start else { return options.start }
        if offset < bounds.logStartOffset { return .start }
        return offset > bounds.uncommittedEnd ? .end : options.start
    }

    private func find(
        _ positions: [GroupPartition: StartPosition], at server: ServerConnection
    ) async throws(CordwoodError) -> [GroupPartition: FoundOffset] {
        let list = Array(positions)
        var request = Cordwood_V1_ListOffsetsRequest()
        request.isolation = .init(options.isolation)
        request.positions = list.map {
            $0.value.message(topic: $0.key.topic, partition: Int32($0.key.partition))
        }
        let response = try await client.servers.read(at: server) { options in
            try await server.send(request, options: shortened(options))
        }
        client.servers.noteAnswer(of: server)
        return Dictionary(
            uniqueKeysWithValues: zip(list.map(\.key), response.results.map(FoundOffset.init)))
    }

    private func commit(_ chosen: Cursors, replacing cursors: Cursors) async throws(CordwoodError) {
        for (name, cursor) in chosen {
            guard let old = cursors[name]?.next, let new = cursor.next else { continue }
            state.update { $0.reset(name, from: old, to: cursor) }
            client.logger.warning(
                "offset out of range, resetting the position",
                metadata: [
                    "topic": "\(name.topic)", "partition": "\(name.partition)",
                    "from": "\(old.rawValue)", "to": "\(new.rawValue)",
                ])
        }
        try await offsets.commit { member in
            let owned = chosen.filter { member.ownership.grants[$0] == $1.grant }
                .compactMapValues(\.next)
            // Only the reset into a log that has become shorter may undo a commit.
            let rewound = owned.filter { $1 < (cursors[$0]?.next ?? $1) }
            return member.commit(member.notBehindCommits(owned).merging(rewound) { $1 })
        }
    }
}
