// SPDX-License-Identifier: Apache-2.0

internal import Records
internal import SimulatedDisk
internal import SimulationCore

/// A Kafka cluster as a mirror sees it: its topics and groups, their workload, elections and retention.
final class SimulatedSource {
    final class Topic {
        let (name, id): (String, UInt128)
        var logs: [SourceLog] = []
        /// `delete.retention.ms`; `nil` unless the topic is compacted.
        var tombstoneRetention: Int64?
        var segmentTime: Int64 = 1000
        /// Whether its producers and consumers have moved away.
        var isLeft = false
        /// The committed offset of each group and partition, with a number that rises with each commit.
        var commits: [String: [Int: (offset: Int64, version: Int)]] = [:]

        init(_ name: String, id: UInt128) {
            self.name = name
            self.id = id
        }

        /// The group of the topic's ``MovingApplication``.
        var applicationGroup: String { "s-\(name)-\(UInt32(truncatingIfNeeded: id >> 64))" }
    }

    static let name = "old"
    static let groups = ["s0", "s1"]
    static let brokers: [Int32] = [1, 2]

    /// Whether a group is one of the source's, whose imported offsets may be ahead of the copy.
    static func owns(_ group: String) -> Bool { groups.contains(group) || group.hasPrefix("s-") }

    /// Whether it has the requests of Kafka 2.1, and no topic ids.
    let isOld: Bool
    private(set) var topics: [Topic] = []
    /// The topics that were deleted and created again.
    private(set) var replaced: [Topic] = []
    /// The time until which each broker is down.
    private(set) var downUntil: [Int32: Int64] = [:]
    /// Called after each change of a log.
    var onChange: () -> Void = {}

    private unowned let world: World
    private var random: SplitMix64
    private var serial: UInt32 = 0
    /// The shares of the faults: of unclean elections among all, and of acts that delete records.
    private let (uncleanPercent, trimPercent): (Int, Int)

    init(in world: World, random: SplitMix64) {
        self.world = world
        self.random = random
        isOld = self.random.happens(percent: 20)
        uncleanPercent = self.random.pick([0, 0, 30])
        trimPercent = self.random.pick([0, 3, 10])
        topics = [makeTopic("m0"), makeTopic("m1")]
        for _ in 0..<self.random.pick([0, 10, 40]) { act() }
        tick()
    }

    private func makeTopic(_ name: String) -> Topic {
        let topic = Topic(name, id: UInt128(random.next()) << 64 | 1)
        if world.plan.compaction != nil, random.happens(percent: 60) {
            topic.tombstoneRetention = random.pick([0, 1500, 4000, 600_000])
        }
        for _ in 0..<random.pick([1, 1, 2]) { addLog(to: topic) }
        return topic
    }

    private func addLog(to topic: Topic) {
        topic.logs.append(
            SourceLog(
                at: random.pick([0, 0, 7, 1 << 33]), epoch: random.pick([0, 57]),
                leader: random.pick(Self.brokers)))
    }

    private func tick() {
        world.timeline.after(1 + random.exponential(mean: world.plan.clientPause / 5)) { [self] in
            guard !world.isCalm else {
                for topic in topics { endTransactions(of: topic) }
                downUntil = [:]
                return
            }
            act()
            onChange()
            tick()
        }
    }

    /// Stops the producers and consumers of a topic.
    func leave(_ topic: Topic) {
        endTransactions(of: topic)
        topic.isLeft = true
    }

    private func endTransactions(of topic: Topic) {
        for log in topic.logs {
            for (producer, _) in log.open { log.end(producer, random.pick([.commit, .abort])) }
        }
        onChange()
    }

    private func act() {
        let topic = random.pick(topics)
        let number = random.pick(Array(topic.logs.indices))
        let log = topic.logs[number]
        guard !random.happens(percent: 5) else { return fail(log, of: topic) }
        guard !topic.isLeft else { return }
        if random.happens(percent: 15) {
            serial += 1
            // A group may go back, or commit beyond the end.
            let offset = random.happens(percent: 5) ? log.end + 9 : random.time(log.start...log.end)
            topic.commits[random.pick(Self.groups), default: [:]][number] = (offset, Int(serial))
        } else if let open = log.open.first, random.happens(percent: 12) {
            log.end(open.producer, random.pick([.commit, .commit, .abort]))
        } else if let retention = topic.tombstoneRetention, random.happens(percent: 15) {
            // The margin covers the errors of the servers' clocks.
            log.compact(
                at: world.timeline.now, retention: retention + 2 * world.plan.skewMax, &random)
        } else if topic.tombstoneRetention == nil, random.happens(percent: trimPercent) {
            log.trim(to: random.happens(percent: 30) ? log.end : random.time(log.start...log.end))
        } else {
            produce(to: log, mayDelete: topic.tombstoneRetention != nil)
        }
    }

    private func produce(to log: SourceLog, mayDelete: Bool) {
        // Producers 0 and 1 have transactions, and 2 is idempotent; the cluster here has had these ids too.
        let producer: Int64 = random.pick([-1, -1, 0, 1, 2])
        let records = (0..<random.pick([1, 1, 3])).map { _ -> (key: UInt8, serial: UInt32?) in
            serial += 1
            return (
                UInt8(random.time(0...5)), mayDelete && random.happens(percent: 25) ? nil : serial
            )
        }
        log.append(records, of: producer, isTransactional: (0...1).contains(producer))
    }

    private func fail(_ log: SourceLog, of topic: Topic) {
        switch random.time(0...19) {
        case 0...2:
            downUntil[random.pick(Self.brokers)] = world.timeline.now + random.time(100...4000)
        case 3 where !topic.isLeft && topic.logs.count < 4: addLog(to: topic)
        case 4 where topics.count < 3: topics.append(makeTopic("m2"))
        case 5 where !topic.isLeft: topic.segmentTime = random.time(300...3000)
        case 6 where uncleanPercent > 0 && !isOld && !topic.isLeft:
            replaced.append(topic)
            topics = topics.map { $0 === topic ? makeTopic(topic.name) : $0 }
            world.timeline.trace("the source recreates \(topic.name)")
        default:
            // A reader of committed records cannot notice that a marker beyond its position was lost.
            let count =
                !topic.isLeft && topic.tombstoneRetention != 0
                    && random.happens(percent: uncleanPercent)
                ? Int(random.time(1...4)) : 0
            log.elect(random.pick(Self.brokers), losing: count, nextSerial: serial + 1)
            world.timeline.trace(
                "the source elects a leader in \(topic.name), losing \(count); it ends at \(log.end)"
            )
        }
    }
}
