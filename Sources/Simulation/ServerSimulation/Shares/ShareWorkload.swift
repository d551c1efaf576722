// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Faults
internal import GroupCore
internal import Records
internal import Replication
internal import ShareCore
internal import SimulationCore

/// A share group with its operator, its consumers, and a producer of batches with several records.
final class ShareWorkload {
    static let group = "queue"
    static let deadLetterTopic = "dlq.queue"

    /// Whether servers are lost once the group is drained.
    let probesLoss: Bool
    private unowned let world: World
    private var random: SplitMix64
    private var settings: [String: String] = [:]
    private let memberCount: Int
    /// The members, and former ones that keep their connections.
    private var consumers: [ShareConsumer] = []
    /// The time until which the group stays empty, unless a reset succeeds before.
    private var resetDeadline: Int64 = 0
    private let resetOffset: Int64
    /// The time until which the group stays empty after a loss of servers; `nil` if it goes on.
    private var pauseEnd: Int64?
    private var serial: UInt64 = 1 << 40
    private var (hasBegun, hasEnded) = (false, false)

    init(in world: World) {
        self.world = world
        random = world.random.fork()
        memberCount = random.pick(2...4)
        (resetOffset, pauseEnd) = (random.pick([0, 0, 0, 3]), random.pick([nil, 0, 0]))
        probesLoss = random.happens(percent: 40) && !world.plan.repairs.damagesFiles
        let choices: [(GroupConfigKey, [String])] = [
            (.shareStart, ["earliest"]), (.shareIsolation, ["read_uncommitted", "read_committed"]),
            (.lockDuration, ["1000", "1500"]), (.deliveryLimit, ["2", "3", "5"]),
            (.inFlightLimit, ["4", "2000"]),
            (.backoff, ["0", "100"]), (.deadLetterCopies, ["true", "false"]),
            (.deadLetterTopic, [""] + Array(repeating: Self.deadLetterTopic, count: 5)),
        ]
        for (key, values) in choices { settings[key.rawValue] = random.pick(values) }
        step()
    }

    private var state: ClusterState { world.history.state }
    private var partitions: [GroupPartition] { state.groupPartitions(of: TopicOperator.names) }

    private func leader(of log: RaftGroupID) -> ServerProcess? {
        world.running.first { $0.shards.replica(of: log)?.isReady == true }
    }

    private func step() {
        guard !hasEnded else { return }
        let now = world.timeline.now
        world.timeline.after(world.plan.delay(random.time(100...300), from: now)) { [self] in step()
        }
        guard configure(), !refill() else { return }
        guard now >= resetDeadline else { return reset() }
        let members = consumers.filter { !$0.hasLeft }
        if members.count < memberCount {
            consumers.append(ShareConsumer("s\(now)", in: world, random: random.fork()))
        }
        for member in members { member.connect() }
        guard !world.isCalm, !members.isEmpty else { return }
        if probesLoss, state.topic("t2") == nil {
            // Other topics seldom lose records together with a server.
            world.request("create t2", &random) { node, done throws(Fault) in
                try node.topics.create(
                    "t2", partitionCount: 3, settings: [], replicas: .fixed(1), then: done)
            }
        }
        switch random.pick(0...99) {
        case 0: beginReset(within: 2000)
        case 1: deleteDeadLetterTopic()
        case 2...5: random.pick(members).leave(isSilent: random.happens(percent: 30))
        case 6...12: random.pick(consumers).disconnect()
        case 13...50: if !partitions.isEmpty { produce(to: random.pick(partitions).log) }
        default: break
        }
    }

    /// Asks for the dead-letter topic and the settings if they are missing; returns whether the settings hold.
    private func configure() -> Bool {
        if state.topic(Self.deadLetterTopic) == nil {
            world.request("create \(Self.deadLetterTopic)", &random) { node, done throws(Fault) in
                let enabled = TopicOverride(
                    name: "errors.deadletterqueue.group.enable", value: "true")
                try node.topics.create(
                    Self.deadLetterTopic, partitionCount: 1, settings: [enabled], replicas: .auto,
                    then: done)
            }
        }
        if state.groupConfigs.groups.contains(Self.group) {
            if !hasBegun {
                world.shares.settings = ShareSettings(of: Self.group, in: state.groupConfigs)
            }
            hasBegun = true
            return true
        }
        world.shares.settings = nil
        world.request("configure the share group", &random) { [settings] node, done throws(Fault) in
            node.groups.configure(
                try GroupConfigChange(group: Self.group, set: settings, reset: []),
                defaults: { $0.shareDefault ?? ($0 == .sessionTimeout ? "45000" : "5000") },
                deadLetterPrefix: DeadLetterTopic.defaultPrefix, validateOnly: false, then: done)
        }
        return false
    }

    private func deleteDeadLetterTopic() {
        world.settings.begin(
            SettingsLedger.Write(topic: Self.deadLetterTopic, name: nil, value: nil), in: state)
        world.request("delete \(Self.deadLetterTopic)", &random) { node, done in
            node.topics.delete(Self.deadLetterTopic, then: done)
        }
    }

    /// Gives lost offsets to new records before any member fetches; returns whether that goes on.
    private func refill() -> Bool {
        guard let end = pauseEnd else { return false }
        if world.machines.contains(where: \.isLost) { pauseEnd = world.timeline.now + 1000 }
        guard world.timeline.now < end else { return false }
        for consumer in consumers { consumer.leave() }
        for log in partitions.map(\.log) where world.records.mayHaveLostRecords(log) {
            if random.happens(percent: 20) { produce(to: log) }
        }
        return true
    }

    private func produce(to log: RaftGroupID) {
        var builder = BatchBuilder()
        for _ in 0..<random.pick(2...5) {
            serial += 1
            // Some keys are rare, so that compaction leaves parts of batches.
            let key = world.plan.compaction.map { UInt8(random.pick(1...(3 * $0.keyCount))) }
            builder.append(
                Record(
                    producer: Int64(serial), serial: serial, time: world.timeline.now, key: key,
                    deletes: false))
        }
        leader(of: log)?.shards.thread(of: log).append(builder.finish(), to: log) { _ in }
    }

    /// Has the members leave; their sessions keep the share partitions loaded during the reset.
    func beginReset(within time: Int64) {
        resetDeadline = world.timeline.now + time
        for consumer in consumers { consumer.leave() }
    }

    private func reset() {
        guard let log = world.running.first?.shareLog, let process = leader(of: log) else { return }
        let starts = Dictionary(
            uniqueKeysWithValues: partitions.map {
                ($0, world.isCalm ? 0 : resetOffset)
            })
        let confirm = world.shares.beginReset(to: starts)
        process.coordinators.request(
            .shareState(.init(groupID: Self.group, .reset(starts))), of: log
        ) { [self] response, _ in
            guard case .shareState(let answer)? = response, answer.error == nil else { return }
            process.trace("has reset the share group")
            confirm()
            resetDeadline = 0
        }
    }

    /// Throws until the group has finished all records.
    func checkDrained() throws(Convergence.Difference) {
        guard hasBegun, world.timeline.now >= max(resetDeadline, pauseEnd ?? 0),
            state.topic(Self.deadLetterTopic) != nil
        else {
            throw Convergence.Difference(text: "the share group is not configured or not reset")
        }
        for partition in partitions {
            guard let replica = leader(of: partition.log)?.shards.replica(of: partition.log) else {
                throw Convergence.Difference(text: "\(partition.name) has no leader")
            }
            try world.shares.checkSettled(partition, in: replica.unifiedLog)
        }
    }

    /// Ends the consumers, and throws until the servers have released their memory.
    func checkEnded() throws(Convergence.Difference) {
        hasEnded = true
        for consumer in consumers {
            consumer.leave()
            consumer.disconnect()
        }
        for process in world.running where process.shares?.node.footprint != 0 {
            throw Convergence.Difference(
                text: "\(process.name) keeps memory for a share group without consumers")
        }
    }
}
