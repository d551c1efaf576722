// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import KafkaProtocol
internal import Records
internal import Replication

/// Copies the partitions of one mirror that this server leads.
///
/// Each broker of the source has one fetch at a time, for all its partitions. The next one begins while the
/// batches of the last are being appended.
final class Fetcher {
    /// The milliseconds for which a fetch waits for records.
    static let waitMax: Int32 = 500
    /// The least milliseconds between two fetches without many records, so that these are batched.
    private static let gatherTime: Int64 = 10
    /// The most batches that are taken from a response: each has more memory than its bytes.
    private static let batchesMax = 32_768
    /// The least milliseconds between two Metadata requests.
    private static let layoutPause: Int64 = 100

    /// By topic and partition.
    private(set) var copies: [PartitionCopy] = []
    /// The time at which ``advance()`` has work without any other input.
    private(set) var wakeTime = Int64.max

    private let context: MirrorContext
    private let source: SourceCluster
    private let settings: MirrorSettings.Source
    private let clusterID: String
    private var (isReadingLayout, layoutDue) = (false, Int64.min)
    /// The time of each broker's next fetch; the highest value while one is under way.
    private var fetchDue: [SourceAddress: Int64] = [:]
    /// The time until which the bytes so far have used the rate.
    private var rateDue = 0.0
    private var turnCount = 0

    init(_ mirror: Mirror, _ context: MirrorContext) {
        (self.context, source, clusterID) = (context, context.source(mirror.name), mirror.clusterID)
        settings = context.settings(of: mirror.name)
    }

    /// Takes the partitions that this server leads now, and their states.
    func review(_ mirror: Mirror, topics: [ClusterState.Topic]) {
        let earlier = copies
        let known = Dictionary(earlier.map { ($0.group, $0) }) { first, _ in first }
        copies = topics.filter(\.isMirror).flatMap { topic in
            let retention = topic.mirror?.tombstoneRetention
            return (0..<topic.partitionCount).compactMap { number -> PartitionCopy? in
                let group = GroupID(topic: topic.id, partition: number)
                guard let term = context.term(leading: group) else { return nil }
                let copy =
                    known[group].flatMap { $0.term == term ? $0 : nil }
                    ?? PartitionCopy(number, of: topic, term: term, at: context.wall)
                (copy.topic, copy.tombstoneRetention) = (topic, retention)
                copy.isActive =
                    !mirror.isPaused && topic.mirror?.phase == .copying
                    && topic.mirror?.stop(of: number)?.holds != true
                return copy
            }
        }
        let kept = Set(copies.map(ObjectIdentifier.init))
        for copy in earlier where !kept.contains(ObjectIdentifier(copy)) { copy.isActive = false }
    }

    /// Begins all steps and requests that are due.
    func advance() {
        wakeTime = .max
        write()
        var unverified: [PartitionCopy] = []
        var ready: [SourceAddress: [PartitionCopy]] = [:]
        var delayed: Set<SourceAddress> = []
        for copy in copies {
            guard let run = copy.run, run.stop == nil, !run.isAsking else { continue }
            guard let address = run.verified?.leader.address else {
                unverified.append(copy)
                continue
            }
            if run.queue.isEmpty, run.blockedSince == nil {
                ready[address, default: []].append(copy)
            } else {
                delayed.insert(address)
            }
        }
        verify(unverified)
        for (address, copies) in ready.sorted(by: { $0.key < $1.key })
        where isDue(max(fetchDue[address] ?? .min, Int64(rateDue))) {
            fetch(copies, from: address, mayWait: !delayed.contains(address))
        }
    }

    private func isDue(_ time: Int64) -> Bool {
        if time > context.now { wakeTime = min(wakeTime, time) }
        return time <= context.now
    }

    // MARK: The logs

    private func write() {
        var taken:
            [(
                copy: PartitionCopy, step: MirrorStep, run: PartitionCopy.Run?,
                claims: [any Sendable]
            )] = []
        for copy in copies where !copy.isWriting && isDue(copy.due) {
            let (run, claims) = (copy.run, copy.run?.claims ?? [])
            if let step = copy.nextStep() {
                copy.isWriting = true
                taken.append((copy, step, run, claims))
            } else if let stop = copy.dueStop {
                propose(stop, of: copy)
            }
        }
        guard !taken.isEmpty else { return }
        context.host.perform(taken.map(\.step)) { [context] result in
            let positions = Dictionary((result.value ?? []).map { ($0.group, $0) }) { first, _ in
                first
            }
            for (copy, step, run, claims) in taken {
                copy.isWriting = false
                copy.note(
                    positions[copy.group], after: step, of: run, claims: claims, at: context.now)
            }
        }
    }

    /// A deposed leader must not stop the partition for a position that its successor has left.
    private func propose(_ stop: MirrorStop, of copy: PartitionCopy) {
        copy.isWriting = true
        let finish: Completion<Void> = { [context] _ in
            copy.isWriting = false
            // The state says whether the partition has stopped; otherwise the next run finds the same.
            copy.fail(stop.reason, at: context.now)
        }
        context.host.confirmLeadership(
            of: copy.group,
            then: step(of: finish) { [context] _ throws(Fault) in
                guard context.term(leading: copy.group) == copy.term else {
                    throw Fault(.notLeader, "deposed")
                }
                context.commit([.stop(copy.topic.id, stop)], then: finish)
            })
    }

    // MARK: Verifying

    /// Finds the leaders of partitions with new runs, and asks those whether they continue the logs.
    private func verify(_ copies: [PartitionCopy]) {
        guard !copies.isEmpty, !isReadingLayout, isDue(layoutDue) else { return }
        let asked = copies.compactMap { copy in copy.run.map { (copy: copy, run: $0) } }
        (isReadingLayout, layoutDue) = (true, context.now + Self.layoutPause)
        source.layout(
            of: SourceCluster.runs(of: copies, topic: \.key.topic).map(\.0), clusterID: clusterID
        ) {
            [self] result in
            isReadingLayout = false
            var checks: [SourceAddress: [HistoryCheck]] = [:]
            for (copy, run) in asked where copy.run === run {
                do throws(Fault) {
                    guard let check = try HistoryCheck(of: copy, run, in: result.get()) else {
                        continue
                    }
                    checks[check.leader.address, default: []].append(check)
                } catch {
                    copy.fail(error.message, at: context.now)
                }
            }
            // Each broker alone, so that one that does not respond delays no other.
            for (_, checks) in checks.sorted(by: { $0.key < $1.key }) {
                HistoryCheck.run(checks, at: source, in: context)
            }
        }
    }

    // MARK: Fetching

    private typealias Asked = (copy: PartitionCopy, run: PartitionCopy.Run)

    private func fetch(_ ready: [PartitionCopy], from address: SourceAddress, mayWait: Bool) {
        let suspect = ready.first(where: \.isSuspect)
        let asked: [Asked] = (suspect.map { [$0] } ?? ready.sorted { $0.turn < $1.turn }).compactMap
        { copy in
            copy.run.map { (copy, $0) }
        }
        var request = FetchRequest()
        let size = Int32(clamping: min(settings.fetchBytes, max(settings.bytesPerSecond / 8, 1)))
        (request.minBytes, request.maxBytes) = (1, size)
        request.maxWaitMs = mayWait && suspect == nil ? Self.waitMax : Int32(Self.gatherTime)
        request.topics = SourceCluster.runs(of: asked, topic: \.copy.key.topic).map { name, run in
            var topic = FetchRequest.FetchTopic()
            let id = TopicID(number: run[0].copy.topic.mirror?.sourceID ?? 0)
            (topic.topic, topic.topicId) = (name, KafkaUUID(high: id.high, low: id.low))
            topic.partitions = run.map { copy, run in
                var item = FetchRequest.FetchPartition()
                (item.partition, item.partitionMaxBytes) = (copy.key.partition, max(1, size / 2))
                item.fetchOffset = max(run.next, run.verified?.start ?? .zero).rawValue
                item.currentLeaderEpoch = run.verified?.leader.epoch ?? -1
                return item
            }
            return topic
        }
        for (_, run) in asked { run.isAsking = true }
        fetchDue[address] = .max
        // From version 13 on a fetch names topics by their ids, and so cannot meet a recreated one.
        let last: Int16 = request.topics.allSatisfy { $0.topicId != .zero } ? 13 : 12
        source.exchange(SourceRequest(request, .fetch, 10...last, to: address)) {
            [self, began = context.host.time] result in
            for (_, run) in asked { run.isAsking = false }
            fetchDue[address] = began.milliseconds + Self.gatherTime
            take(
                result, for: asked.filter { $0.copy.run === $0.run }, from: address,
                since: began.wall)
        }
    }

    private func take(
        _ result: Result<(FetchResponse, SourceResponse), Fault>, for asked: [Asked],
        from address: SourceAddress, since began: Timestamp
    ) {
        let now = context.now
        guard let (response, raw) = result.value, response.errorCode == .none else {
            let fault =
                result.failure
                ?? Fault(source: result.value?.0.errorCode ?? .none, about: "a fetch")
            for (copy, _) in asked {
                copy.isSuspect = copy.isSuspect || fault.code == .batchTooLarge
                copy.fail(fault.message, at: now)
            }
            return
        }
        // Some credit for the last moments, which the timers have rounded.
        rateDue =
            max(rateDue, Double(now - 200)) + 1000 * Double(raw.bytes.count)
            / Double(settings.bytesPerSecond)
        if raw.bytes.count >= 256 << 10 { fetchDue[address] = nil }
        if response.throttleTimeMs > 0 {
            fetchDue[address] = now + Int64(min(response.throttleTimeMs, 60_000))
        }
        func key(_ name: String, _ id: UInt128, _ number: Int32) -> RowKey {
            raw.version >= 13 ? RowKey(id: id, number: number) : RowKey(name: name, number: number)
        }
        var open = Dictionary(
            asked.map {
                (
                    key(
                        $0.copy.key.topic, $0.copy.topic.mirror?.sourceID ?? 0,
                        $0.copy.key.partition), $0
                )
            }
        ) { first, _ in first }
        var countLeft = Self.batchesMax
        for topic in response.responses {
            for row in topic.partitions {
                guard
                    let (copy, run) = open.removeValue(
                        forKey: key(topic.topic, UInt128(topic.topicId), row.partitionIndex))
                else { continue }
                take(row, of: raw, for: (copy, run), since: began, countLeft: &countLeft)
            }
        }
        // A throttled response has no rows.
        let omitted = Set(open.values.map { ObjectIdentifier($0.copy) })
        for (copy, _) in asked
        where response.throttleTimeMs <= 0 && omitted.contains(ObjectIdentifier(copy)) {
            copy.fail("the source's response leaves the partition out", at: now)
        }
    }

    private struct RowKey: Hashable {
        var name = ""
        var id: UInt128 = 0
        var number: Int32
    }

    private func take(
        _ row: FetchResponse.PartitionData, of response: SourceResponse, for asked: Asked,
        since began: Timestamp, countLeft: inout Int
    ) {
        let (copy, run) = asked
        var name: String { "\(copy.key.topic)-\(copy.key.partition)" }
        guard row.errorCode == .none else {
            guard row.errorCode == .offsetOutOfRange else {
                return copy.fail(Fault(source: row.errorCode, about: name).message, at: context.now)
            }
            copy.refused = run.verified.map { (max(run.next, $0.start), $0.leader.epoch) }
            return copy.fail("offset \(run.next) is out of range at the source", at: context.now)
        }
        guard (0...MirroredTopic.offsetMax).contains(row.highWatermark),
            row.logStartOffset <= row.highWatermark
        else {
            return copy.fail("the source states impossible offsets of \(name)", at: context.now)
        }
        let range = if case .slice(let range) = row.records { range } else { 0..<0 }
        let count = unsafe response.bytes.withUnsafeBytes { bytes in
            unsafe copy.take(
                UnsafeRawBufferPointer(rebasing: bytes[range]),
                bounds: Offset(max(0, row.logStartOffset))..<Offset(row.highWatermark), in: run,
                claim: response.claim, countMax: countLeft, asked: began, at: context.host.time)
        }
        guard count > 0 else { return }
        countLeft -= count
        turnCount += 1
        copy.turn = turnCount
    }
}
