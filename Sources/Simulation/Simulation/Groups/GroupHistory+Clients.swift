// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Records
internal import SimulationCore

/// The behaviour of consumers: join, sync, heartbeat, commit, leave, and recover from errors.
extension GroupHistory {
    mutating func makeClient(_ number: Int) -> GroupClient {
        var protocols = ["range"]
        if chance(50) { protocols.insert("sticky", at: draw(0...1)) }
        return GroupClient(
            number: number, group: number % settings.groupCount,
            instanceID: chance(40) ? "i\(number)" : nil,
            requiresKnownMemberID: chance(60), supportsSkippingAssignment: chance(50),
            sessionTimeout: Int64(draw(600...Int(GroupHistorySettings.sessionTimeoutMax))),
            rebalanceTimeout: Int64(draw(800...Int(GroupHistorySettings.rebalanceTimeoutMax))),
            heartbeatInterval: Int64(draw(100...200)), protocols: protocols)
    }

    /// Starts a client's process.
    mutating func start(_ client: Int, after delay: Int) {
        clients[client].processEpoch += 1
        clients[client].memberID = ""
        clients[client].generation = -1
        clients[client].assignment = []
        clients[client].pausedUntil = 0
        note("start", "client \(client)")
        rest(client, delay)
    }

    /// Ends a client's process without notice to the coordinator.
    mutating func kill(_ client: Int) {
        note("kill", "client \(client)")
        clients[client].processEpoch += 1
        clients[client].phase = .down
    }

    /// Waits before joining again.
    private mutating func rest(_ client: Int, _ delay: Int) {
        clients[client].phase = .resting
        clients[client].call += 1
        clients[client].assignment = []
        queue.plan(
            .wake(client: client, processEpoch: clients[client].processEpoch),
            at: now + Int64(delay))
    }

    mutating func wake(_ client: Int, _ processEpoch: Int) {
        guard isAwake(client, processEpoch, .wake(client: client, processEpoch: processEpoch))
        else { return }
        if clients[client].phase == .resting { join(client) }
    }

    /// Returns whether a process is running; if it is paused, postpones the event.
    private mutating func isAwake(_ client: Int, _ processEpoch: Int, _ event: Event) -> Bool {
        guard clients[client].processEpoch == processEpoch, clients[client].isUp else {
            return false
        }
        guard clients[client].pausedUntil <= now else {
            queue.plan(event, at: clients[client].pausedUntil)
            return false
        }
        return true
    }

    // MARK: Calls

    private mutating func join(_ client: Int) {
        clients[client].phase = .joining
        let it = clients[client]
        call(
            client, timeout: it.rebalanceTimeout + 1000,
            .joinGroup(
                JoinGroup(
                    groupID: Self.name(it.group), memberID: it.memberID, instanceID: it.instanceID,
                    clientID: "c\(client)", clientHost: "/10.0.0.\(client)",
                    sessionTimeout: it.sessionTimeout, rebalanceTimeout: it.rebalanceTimeout,
                    protocolType: "consumer",
                    protocols: it.protocols.map {
                        JoinGroup.Offer(name: $0, metadata: [it.subscription])
                    },
                    requiresKnownMemberID: it.requiresKnownMemberID,
                    supportsSkippingAssignment: it.supportsSkippingAssignment)))
    }

    private mutating func sync(_ client: Int, _ assignments: [SyncGroup.Assignment]) {
        clients[client].phase = .syncing
        let it = clients[client]
        call(
            client, timeout: it.rebalanceTimeout + 1000,
            .syncGroup(
                SyncGroup(
                    groupID: Self.name(it.group), generation: it.generation, memberID: it.memberID,
                    instanceID: it.instanceID, assignments: assignments)))
    }

    /// Sends a request and waits for the reply.
    private mutating func call(_ client: Int, timeout: Int64, _ request: GroupRequest) {
        clients[client].call += 1
        let call = GroupCall(
            client: client, processEpoch: clients[client].processEpoch, number: clients[client].call
        )
        send(call, request)
        queue.plan(.timeout(call), at: now + timeout)
    }

    /// Sends a request without waiting for the reply.
    private mutating func tell(_ client: Int, _ request: GroupRequest) {
        send(
            GroupCall(client: client, processEpoch: clients[client].processEpoch, number: 0),
            request)
    }

    /// Sends a request over the network, which may lose or duplicate it.
    private mutating func send(_ call: GroupCall, _ request: GroupRequest) {
        if period != .quiet, chance(settings.lossRate) {
            count(.losses)
        } else {
            queue.plan(.request(call, request), at: now + Int64(draw(0...settings.delayMax)))
        }
        guard period == .troubled, chance(settings.duplicateRate) else { return }
        // The reply to the duplicate is ignored.
        count(.duplicates)
        let ghost = GroupCall(client: call.client, processEpoch: 0, number: 0)
        queue.plan(.request(ghost, request), at: now + Int64(draw(0...(settings.delayMax * 20))))
    }

    mutating func timeOut(_ call: GroupCall) {
        guard isAwake(call.client, call.processEpoch, .timeout(call)),
            clients[call.client].call == call.number
        else { return }
        switch clients[call.client].phase {
        case .joining, .syncing: rest(call.client, draw(0...100))
        case .down, .resting, .stable: break
        }
    }

    /// Sends a heartbeat, and sometimes a commit.
    mutating func beat(_ client: Int, _ processEpoch: Int) {
        let it = clients[client]
        guard isAwake(client, processEpoch, .heartbeat(client: client, processEpoch: processEpoch)),
            it.phase == .stable
        else { return }
        tell(
            client,
            .heartbeat(
                Heartbeat(
                    groupID: Self.name(it.group), generation: it.generation, memberID: it.memberID,
                    instanceID: it.instanceID)))
        if chance(30) { commit(client) }
        if chance(5) { fetch(it.group, client) }
        queue.plan(
            .heartbeat(client: client, processEpoch: processEpoch), at: now + it.heartbeatInterval)
    }

    private mutating func commit(_ client: Int) {
        let it = clients[client]
        guard !it.assignment.isEmpty else { return }
        var entries: [OffsetCommit.Entry] = []
        for partition in it.assignment where entries.isEmpty || chance(50) {
            entries.append(entry(partition))
        }
        tell(
            client,
            .offsetCommit(
                OffsetCommit(
                    groupID: Self.name(it.group), generation: it.generation, memberID: it.memberID,
                    instanceID: it.instanceID, entries: entries)))
    }

    /// Returns a commit with a unique offset, which identifies the commit.
    mutating func entry(_ partition: Int32) -> OffsetCommit.Entry {
        lastValue += 1
        return OffsetCommit.Entry(
            topic: Self.topic, topicID: 0, partition: partition, offset: Offset(lastValue))
    }

    private mutating func fetch(_ group: Int, _ client: Int) {
        tell(client, offsetFetch(group))
    }

    func offsetFetch(_ group: Int) -> GroupRequest {
        let topic = OffsetFetch.Topic(
            name: Self.topic, partitions: (0..<settings.partitionCount).map { Int32($0) })
        return .offsetFetch(OffsetFetch(groupID: Self.name(group), topics: [topic]))
    }

    mutating func leave(_ client: Int) {
        let it = clients[client]
        tell(
            client,
            .leaveGroup(
                LeaveGroup(
                    groupID: Self.name(it.group),
                    members: [LeaveGroup.Leaver(memberID: it.memberID, instanceID: it.instanceID)]))
        )
        kill(client)
    }

    // MARK: Replies

    mutating func hear(_ call: GroupCall, _ response: GroupResponse) throws(Violation) {
        guard isAwake(call.client, call.processEpoch, .answer(call, response)) else { return }
        let isCurrent = call.number == clients[call.client].call
        switch response {
        case .joinGroup(let answer):
            if isCurrent, clients[call.client].phase == .joining {
                try hear(joined: answer, call.client)
            }
        case .syncGroup(let answer):
            if isCurrent, clients[call.client].phase == .syncing {
                try hear(synced: answer, call.client)
            }
        case .heartbeat(let error?):
            if clients[call.client].phase == .stable { recover(call.client, from: error) }
        case .offsetCommit(let answer):
            // A fenced commit is handled like a failed heartbeat.
            let fence = answer.errors.compactMap { $0 }.first { $0 != .offsetMetadataTooLarge }
            if let fence, clients[call.client].phase == .stable {
                recover(call.client, from: fence)
            }
        case .heartbeat, .leaveGroup, .offsetFetch, .describeGroups, .listGroups, .deleteGroups,
            .offsetDelete, .consumerHeartbeat, .describeConsumerGroups, .shareState:
            break
        }
    }

    private mutating func hear(
        joined answer: JoinGroup.Answer, _ client: Int
    ) throws(Violation) {
        if let error = answer.error {
            if error == .memberIDRequired {
                clients[client].memberID = answer.memberID
                return rest(client, 0)
            }
            return recover(client, from: error)
        }
        clients[client].memberID = answer.memberID
        clients[client].generation = answer.generation
        let isLeader = answer.leaderID == answer.memberID && !answer.skipAssignment
        sync(client, isLeader ? assign(answer.members) : [])
    }

    /// Distributes the partitions among the members.
    private mutating func assign(_ members: [JoinGroup.Joined]) -> [SyncGroup.Assignment] {
        guard !members.isEmpty else { return [] }
        var shares = [[UInt8]](repeating: [], count: members.count)
        let first = draw(0...(members.count - 1))
        for partition in 0..<settings.partitionCount {
            shares[(first + partition) % members.count].append(UInt8(partition))
        }
        return zip(members, shares).map {
            SyncGroup.Assignment(memberID: $0.memberID, assignment: $1)
        }
    }

    private mutating func hear(
        synced answer: SyncGroup.Answer, _ client: Int
    ) throws(Violation) {
        if let error = answer.error { return recover(client, from: error) }
        clients[client].phase = .stable
        clients[client].assignment = answer.assignment.map { Int32($0) }
        queue.plan(
            .heartbeat(client: client, processEpoch: clients[client].processEpoch),
            at: now + clients[client].heartbeatInterval)
    }

    /// Handles an error as a client does.
    private mutating func recover(_ client: Int, from error: GroupError) {
        note("recover", "client \(client)", "from \(error)")
        switch error {
        case .unknownMemberID:
            clients[client].memberID = ""
            clients[client].generation = -1
            rest(client, draw(0...50))
        case .illegalGeneration:
            // Some clients keep their member ids in this case.
            if client % 2 == 0 { clients[client].memberID = "" }
            clients[client].generation = -1
            rest(client, draw(0...50))
        case .fencedInstanceID:
            // A supervisor restarts the process.
            count(.fencedMembers)
            kill(client)
            start(client, after: draw(100...1000))
        case .rebalanceInProgress:
            if clients[client].phase == .stable, chance(50) { commit(client) }
            rest(client, draw(0...20))
        default:
            rest(client, draw(50...200))
        }
    }
}
