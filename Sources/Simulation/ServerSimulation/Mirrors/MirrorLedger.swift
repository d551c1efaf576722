// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Coordination
internal import Faults
internal import GroupCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Compares the mirrored topics and the imported offsets with the history of the source.
final class MirrorLedger {
    /// Records from this serial on were written by local producers.
    static let firstLocalSerial: UInt32 = 1 << 31
    /// The metadata of a local consumer's commit.
    static let local = "local"

    private typealias Entry = SourceLog.Entry
    private struct Location: Hashable {
        var group: String
        var topic: UInt128
        var partition: Int32
    }

    /// Whether servers were lost, and with them perhaps promotions, commits and new records.
    var mayHaveLost = false
    /// The applications whose positions are checked, in the order of their starts.
    var applications: [MovingApplication] = []

    private let source: SimulatedSource
    private unowned let world: World
    /// The last state of each mirrored topic while its mirror existed.
    private var mirrored: [TopicID: MirroredTopic] = [:]
    private var written: Set<RaftGroupID> = []
    private var acknowledged: [RaftGroupID: [Entry]] = [:]
    private var localCommits: Set<TopicID> = []
    /// By topic, the start times of the promotions without force that are not known to be refused.
    private var promotionStarts: [String: [Int64]] = [:]
    private var imports: [Location: (term: Term, round: UInt64)] = [:]

    init(of source: SimulatedSource, in world: World) {
        self.source = source
        self.world = world
    }

    private var state: ClusterState { world.history.state }
    private var topics: [ClusterState.Topic] {
        state.topics.filter { MirrorWorkload.owns($0.name) }
    }

    private func original(of topic: ClusterState.Topic) -> SimulatedSource.Topic? {
        let id = (topic.mirror ?? mirrored[topic.id])?.sourceID
        return (source.topics + source.replaced).first {
            $0.name == topic.name && (source.isOld || $0.id == id)
        }
    }

    /// The application that consumes the source's topic of which a topic is the copy.
    func application(of topic: ClusterState.Topic) -> MovingApplication? {
        let original = original(of: topic)
        return applications.first { $0.original === original }
    }

    private func replicas(of group: RaftGroupID) -> [Replica] {
        world.running.compactMap { $0.shards.replica(of: group) }
    }

    // MARK: Notes

    func notePromotions() {
        for topic in topics { mirrored[topic.id] = topic.mirror ?? mirrored[topic.id] }
    }
    func notePromotion(of topic: String, at start: Int64) {
        promotionStarts[topic, default: []].append(start)
    }
    func noteRefusedPromotion(of topic: String, at start: Int64) {
        guard let index = promotionStarts[topic]?.firstIndex(of: start) else { return }
        promotionStarts[topic]?.remove(at: index)
    }
    func noteLocalCommit(in topic: TopicID) { localCommits.insert(topic) }
    func hasWritten(to group: RaftGroupID) -> Bool { written.contains(group) }
    func hasAcknowledged(in group: RaftGroupID) -> Bool { acknowledged[group] != nil }

    func noteWrite(to group: RaftGroupID, isUnderWay: Bool) {
        if isUnderWay { written.insert(group) } else { written.remove(group) }
    }

    func note(_ appended: ReplicaCallers.Appended, serial: UInt32, in group: RaftGroupID) {
        guard let topic = state.topic(id: group.topic) else { return }
        if appended.isDuplicate {
            world.timeline.fail("a new batch of \(topic.name) passes for a duplicate")
        }
        if topic.mirror?.phase ?? .promoted < .sealing, !mayHaveLost {
            world.timeline.fail("\(topic.name) takes a record before its seal")
        }
        acknowledged[group, default: []].append(
            Entry(offset: appended.offsets.lowerBound.rawValue, key: 9, serial: serial))
    }

    // MARK: Offsets

    /// The offsets of the source's groups in the local topics, from each serving coordinator.
    private var offsets: [(location: Location, term: Term, committed: CommittedOffset)] {
        SimulatedSource.groups.flatMap { group in
            world.running.flatMap { process -> [(Location, Term, CommittedOffset)] in
                let log = CoordinatorHost.log(of: group, hasPeers: process.hasPeers)
                guard process.hasPeers == (state.clusterID != nil),
                    let term = process.coordinators.term(serving: log)
                else { return [] }
                return
                    (process.coordinators.core(of: log)?.groups.overview(of: group)?.commits ?? [])
                    .map {
                        (
                            Location(
                                group: group, topic: $0.committed.topicID,
                                partition: $0.partition.partition), process.hasPeers ? term : .zero,
                            $0.committed
                        )
                    }
            }
        }
    }

    /// Checks that no import has replaced a later import or a local commit.
    func checkImports() {
        for (location, term, committed) in offsets
        where !mayHaveLost && term >= imports[location]?.term ?? .zero {
            let round = committed.importRound ?? .max
            if round < imports[location]?.round ?? 0 {
                world.timeline.fail("an import for \(location.group) replaces a later offset")
            }
            if committed.leaderEpoch != -1 {
                world.timeline.fail("an import keeps the source's epoch")
            }
            imports[location] = (term, round)
            world.timeline.mark(.offsetImported)
        }
    }

    private func checkOffsets(of topic: ClusterState.Topic, _ original: SimulatedSource.Topic)
        throws(Convergence.Difference)
    {
        let found = offsets.filter { $0.location.topic == topic.id.number }
        for group in SimulatedSource.groups {
            for (number, log) in original.logs.enumerated()
            where topic.mirror?.stop(of: number)?.kind != .diverged {
                let committed = found.first {
                    $0.location.group == group && $0.location.partition == number
                }?.committed
                guard committed?.metadata != Self.local else { continue }
                let isMoved =
                    localCommits.contains(topic.id) && group == SimulatedSource.groups[1]
                    && number == 0
                guard let wanted = original.commits[group]?[number],
                    committed?.offset.rawValue != min(wanted.offset, log.end) || isMoved,
                    !mayHaveLost
                else { continue }
                throw Convergence.Difference(
                    text:
                        "\(group) has offset \(committed?.offset ?? -1) in \(topic.name)-\(number), not \(wanted.offset)"
                )
            }
        }
    }

    // MARK: At rest

    /// Throws until each partition has all records of its source, or has stopped.
    func checkCaughtUp() throws(Convergence.Difference) {
        func expect(_ holds: Bool, _ text: String) throws(Convergence.Difference) {
            if !holds { throw Convergence.Difference(text: text) }
        }
        for original in source.topics {
            guard let topic = state.topic(original.name) else {
                throw Convergence.Difference(text: "\(original.name) is not mirrored")
            }
            guard let mirror = topic.mirror, topic.isMirror else { continue }
            try expect(mirror.phase == .copying, "the promotion of \(topic.name) does not end")
            guard self.original(of: topic) === original else {
                try expect(
                    mirror.stops.first.map { $0.partition == nil } == true,
                    "the recreation of \(topic.name) is not noticed")
                continue
            }
            try expect(
                topic.partitionCount == original.logs.count, "\(topic.name) lacks partitions")
            try expect(
                mirror.settings.contains {
                    $0.name == "segment.ms" && $0.value == "\(original.segmentTime)"
                }, "\(topic.name) lacks a setting")
            for (number, log) in original.logs.enumerated()
            where mirror.stop(of: number)?.holds != true {
                for replica in replicas(of: RaftGroupID(topic: topic.id, partition: number)) {
                    // Lost servers may have had the only record of a sealed log's promotion.
                    guard !mayHaveLost || replica.log.mirrorMark?.phase ?? .copying == .copying
                    else { continue }
                    try expect(
                        replica.log.highWatermark.rawValue == log.end,
                        "\(replica.name) ends at \(replica.log.highWatermark), not \(log.end)")
                    try expect(
                        replica.log.lastStableOffset.rawValue == log.end,
                        "a transaction hangs in \(replica.name)")
                    try expect(
                        replica.log.logStartOffset.rawValue == log.start
                            || replica.log.logStartOffset > Offset(log.start)
                                && replica.log.logStartOffset <= world.records.trims[replica.group]
                                    ?? .zero
                            || topic.mirrorSettings?.followsSource != true,
                        "\(replica.name) starts at \(replica.log.logStartOffset), not \(log.start)")
                }
            }
            try checkOffsets(of: topic, original)
        }
        try Convergence(world).checkRest()
    }

    func checkContent() {
        notePromotions()
        checkImports()
        for topic in topics where world.timeline.failure == nil {
            guard let mirror = mirrored[topic.id], let original = original(of: topic) else {
                continue
            }
            do throws(Convergence.Difference) {
                for number in 0..<topic.partitionCount {
                    try checkStop(mirror.stop(of: number), of: topic, original, number)
                    for replica in replicas(of: RaftGroupID(topic: topic.id, partition: number)) {
                        try check(replica, mirror, original, original.logs[number])
                    }
                }
                guard let promotion = mirror.promotion else { continue }
                world.timeline.mark(promotion.isForced ? .promotionForced : .mirrorPromoted)
                guard !promotion.isForced, original.isLeft else { continue }
                try checkOffsets(of: topic, original)
                guard !mayHaveLost else { continue }
                let start = promotionStarts[topic.name]?.first ?? .max
                try application(of: topic)?.checkPosition(in: topic, promotedFrom: start)
            } catch {
                world.timeline.fail(error.text)
            }
        }
    }

    private func checkStop(
        _ stop: MirrorStop?, of topic: ClusterState.Topic, _ original: SimulatedSource.Topic,
        _ number: Int
    ) throws(Convergence.Difference) {
        guard let stop else { return }
        let (isJustified, mark): (Bool, ServersMark) =
            switch stop.kind {
            case .diverged:
                (
                    original.logs[number].isForked || source.replaced.contains { $0 === original },
                    .mirrorDiverged
                )
            case .stale: (original.tombstoneRetention != nil, .mirrorStale)
            case .overtaken: (original.logs[number].start > stop.offset, .mirrorOvertaken)
            }
        world.timeline.mark(mark)
        guard isJustified else {
            throw Convergence.Difference(
                text: "\(topic.name)-\(number) is \(stop.kind) without a cause: \(stop.reason)")
        }
    }

    /// The records of a replica that are visible at an isolation level.
    private func entries(of replica: Replica, _ isolation: Isolation) throws(Convergence.Difference)
        -> [Entry]
    {
        let log = replica.unifiedLog.limited(to: isolation)
        var next = log.logStartOffset
        var found = [Entry]()
        while next < log.highWatermark {
            guard let batches = try? log.read(from: next, bytesMax: 1 << 20),
                batches.nextOffset > next
            else {
                throw Convergence.Difference(
                    text: "offset \(next) of \(replica.name) cannot be read")
            }
            for (record, _) in batches.filtered(for: isolation).records where record.offset >= next
            {
                let serial = record.value?.reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
                found.append(
                    Entry(
                        offset: record.offset.rawValue, key: record.key?.first ?? 0, serial: serial)
                )
            }
            next = batches.nextOffset
        }
        return found
    }

    private func check(
        _ replica: Replica, _ mirror: MirroredTopic, _ original: SimulatedSource.Topic,
        _ log: SourceLog
    ) throws(Convergence.Difference) {
        func expect(_ holds: Bool, _ text: @autoclosure () -> String) throws(Convergence.Difference)
        {
            if !holds { throw Convergence.Difference(text: "\(replica.name) \(text())") }
        }
        let all = try entries(of: replica, .uncommitted)
        let visible = try entries(of: replica, .committed)
        let copied = all.filter { $0.serial ?? 0 < Self.firstLocalSerial }
        // A source forgets the epochs below its log start offset, so a divergence there is invisible.
        let checkedStart =
            log.isForked ? log.start : 0
        let fork = copied.filter { $0.offset >= checkedStart }.compactMap {
            $0.serial.flatMap { log.lost[$0] }
        }.min()
        try expect(
            copied.allSatisfy { $0.serial ?? 0 < fork ?? .max },
            "continues a history that the source has lost")
        let isIntact = !mayHaveLost && !world.records.mayHaveLostRecords(replica.group)
        let trimmed = world.records.trims[replica.group]?.rawValue ?? 0
        if isIntact { try checkNewRecords(of: replica, among: visible, from: trimmed) }
        let stop = mirror.stop(of: Int(replica.group.partition))
        let isCut =
            stop?.holds == true || mirror.promotion?.isForced == true
            || !isIntact && mirror.promotion != nil
        guard !log.isForked || !isCut else { return }
        let actual = visible.filter { $0.serial ?? 0 < Self.firstLocalSerial }
        let expected = log.committed
        if let stray = actual.first(where: { $0.offset >= checkedStart && !expected.contains($0) })
        {
            try expect(false, "has \(stray), which the source has not committed")
        }
        guard !isCut else { return }
        if mirror.promotion != nil {
            try expect(original.isLeft, "was promoted beside clients at the source")
        }
        guard original.tombstoneRetention == nil else {
            guard stop?.awaitsComparison != false, !world.hasClockJumped,
                replica.log.mirrorMark != nil,
                !accepted.contains(replica.group)
            else { return }
            let found = Self.values(actual.filter { $0.offset >= trimmed })
            let wanted = Self.values(expected.filter { $0.offset >= trimmed })
            // Until its promotion, a copy that awaits a comparison may still have deleted keys.
            let mayKeepKeys =
                mirror.promotion == nil
                && (stop != nil || !isIntact && original.tombstoneRetention == 0)
            let isRight = zip(found, wanted).allSatisfy { $0 == $1 || mayKeepKeys && $1 == nil }
            return try expect(isRight, "has the values \(found), not \(wanted)")
        }
        let hasMissed = replica.log.mirrorMark?.missed.isEmpty == false
        if hasMissed { world.timeline.mark(.mirrorMissed) }
        let first = max(
            replica.log.logStartOffset.rawValue,
            hasMissed ? log.start : min(log.start, copied.first?.offset ?? .max))
        if let missing = expected.first(where: { $0.offset >= first && !actual.contains($0) }) {
            try expect(false, "lacks \(missing)")
        }
    }

    /// Checks the records that local producers have written after a promotion.
    private func checkNewRecords(of replica: Replica, among visible: [Entry], from trimmed: Int64)
        throws(Convergence.Difference)
    {
        // After a jump of a clock, the retention of a promoted topic may have deleted them.
        let start = max(trimmed, world.hasClockJumped ? replica.log.logStartOffset.rawValue : 0)
        for entry in acknowledged[replica.group] ?? [] where entry.offset >= start {
            guard visible.contains(entry) else {
                throw Convergence.Difference(
                    text: "\(replica.name) has lost the new record at offset \(entry.offset)")
            }
            let isPassed = offsets.contains {
                $0.location.topic == replica.group.topic.number
                    && $0.location.partition == replica.group.partition
                    && $0.committed.importRound != nil
                    && $0.committed.offset.rawValue > entry.offset
            }
            guard isPassed else { continue }
            throw Convergence.Difference(
                text:
                    "\(replica.name) has a new record at \(entry.offset), below an imported offset")
        }
    }

    /// The partitions that have continued after a loss.
    private var accepted: Set<RaftGroupID> = []

    /// Takes a committed state.
    func note(_ state: ClusterState) {
        for topic in state.topics {
            if topic.mirror != nil { application(of: topic)?.note(topic) }
            for stop in topic.mirror?.stops ?? [] where !stop.holds && !stop.awaitsComparison {
                accepted.insert(RaftGroupID(topic: topic.id, partition: Int(stop.partition ?? 0)))
            }
        }
    }

    /// Stands in for `mirror verify`: the ends of a copy whose keys have the source's values, else `nil`.
    func comparedEnds(of topic: ClusterState.Topic) -> [Int64]? {
        guard let original = original(of: topic) else { return nil }
        var ends: [Int64] = []
        for (number, log) in zip(0..<topic.partitionCount, original.logs) {
            let group = RaftGroupID(topic: topic.id, partition: number)
            let trimmed = world.records.trims[group]?.rawValue ?? 0
            // A log that cannot be read is not compared.
            guard let leader = replicas(of: group).first(where: \.isReady),
                let copied = try? entries(of: leader, .committed),
                Self.values(copied.filter { $0.offset >= trimmed })
                    == Self.values(log.committed.filter { $0.offset >= trimmed })
            else { return nil }
            ends.append(leader.log.highWatermark.rawValue)
        }
        return ends
    }

    /// The last value of each key.
    private static func values(_ entries: [Entry]) -> [UInt32?] {
        (0...5).map { key in entries.last { $0.key == key }?.serial }
    }
}
