// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import CommitLog
import Completions
import Disk
import Faults
import GroupCore
import Records
import SimulatedDisk
import Testing

@testable import ClusterCore
@testable import ShareCore

/// The coordinator of the share group `g`, whose appends are durable at once.
final class TestCoordinator {
    static let partition = GroupPartition(topicID: 7, partition: 0)
    private var core = GroupCore(seed: 1)
    private let time = GroupTime(milliseconds: 0, wallTime: .none)

    /// Creates a share group that has no members and starts at offset 0.
    init() {
        core.finishReplay(at: time)
        send(
            .topics(
                GroupTopics([GroupTopic(id: 7, name: "t", partitionCount: 1)]), isConfirmed: true,
                at: time))
        reset(to: 0)
    }

    var state: ShareState? { core.overview(of: "g")?.commits.first?.share }

    func reset(to offset: Int64) {
        #expect(
            perform(ShareStateRequest(groupID: "g", .reset([Self.partition: offset]))).error == nil)
    }

    func perform(_ request: ShareStateRequest) -> ShareStateRequest.Answer {
        send(.request(RequestID(1), .shareState(request), at: time))
            ?? .init(error: .invalidRequest)
    }

    @discardableResult
    private func send(_ input: GroupCore.Input) -> ShareStateRequest.Answer? {
        var effects: [GroupCore.Effect] = []
        core.receive(input, into: &effects)
        switch effects.first {
        case .append(_, let token): return send(.appended(token, at: time))
        case .answer(_, .shareState(let answer)): return answer
        default: return nil
        }
    }
}

/// A server with one partition, whose calls the test can hold back or fail.
final class ShareServer: ShareHost {
    final class Reply {
        var response: ShareResponse?
        var row: ShareResponse.PartitionResult? { response?.partitions[TestCoordinator.partition] }
        var offsets: [Int64] { row?.acquired.flatMap(\.offsets) ?? [] }
        var isConfirmed: Bool { row != nil && row?.acknowledgementError == nil }
    }

    let coordinator: TestCoordinator
    var time = GroupTime(milliseconds: 0, wallTime: Timestamp(milliseconds: 1))
    var groupConfigs = GroupConfigs()
    var footprintMax = Int.max
    var isDeposed = false
    var holdsCalls = false
    var holdsLetters = false
    var holdsSearches = false
    var letterFault: Fault?
    var letterSizeMax = 1 << 20
    /// The number of further completions that the server will run; a test lowers it to simulate a
    /// crash.
    var stepsLeft = Int.max
    private(set) var held: [() -> Void] = []
    private(set) var letters: [Record] = []
    private(set) var isWatched = false
    private(set) lazy var node = ShareNode(self, footprintMax: footprintMax)

    private let log: Log
    private var term = Term(1)
    private var steps: [() -> Void] = []
    private var epochs: [UInt64: Int32] = [:]

    /// Creates a partition's leader in `term`; its log has one batch, which was written in term 1.
    init(
        records count: Int, term: UInt64 = 1, _ coordinator: TestCoordinator = TestCoordinator(),
        settings: [GroupConfigKey: String] = [:]
    ) throws {
        self.coordinator = coordinator
        let disk = SimulatedFileSystem()
        try disk.createDirectory("/log")
        var own = LogSettings()
        own.commitRule = .byCaller
        log = try Log(
            directory: "/log", group: 1, on: disk, settings: own, now: time.wallTime, seed: 1)
        log.beginTerm(self.term)
        append(count, size: 1)
        self.term = Term(term)
        log.beginTerm(self.term)
        try configure(settings)
    }

    func configure(_ settings: [GroupConfigKey: String]) throws {
        let set = Dictionary(uniqueKeysWithValues: settings.map { ($0.rawValue, $1) })
        try groupConfigs.apply(GroupConfigChange(group: "g", set: set, reset: []))
    }

    private func append(_ count: Int, size: Int) {
        var builder = BatchBuilder()
        for number in 0..<count {
            builder.append(
                key: Array("k\(number)".utf8), value: Array(repeating: 1, count: size),
                timestamp: time.wallTime)
        }
        _ = log.append([builder.finish()], now: time.wallTime)
        log.commit(upTo: log.lastIndex)
    }

    func produce(_ count: Int, size: Int = 1) {
        append(count, size: size)
        node.handleLogChange(of: TestCoordinator.partition)
        settle()
    }

    func settle() {
        endTurn()
        while !steps.isEmpty, stepsLeft > 0 {
            stepsLeft -= 1
            steps.removeFirst()()
            endTurn()
        }
    }

    private func endTurn() {
        node.endTurn()
        node.checkInvariants()
    }

    func pass(_ milliseconds: Int64) {
        let end = time.milliseconds + milliseconds
        repeat {
            time.milliseconds = min(node.nextDeadline ?? end, end)
            settle()
        } while time.milliseconds < end
    }

    func releaseCalls() {
        steps += held
        held = []
        holdsCalls = false
        settle()
    }

    // MARK: Members

    @discardableResult
    func send(as member: UInt64 = 1, _ change: (inout ShareRequest) -> Void) -> Reply {
        var request = ShareRequest(
            group: "g", member: "m\(member)", epoch: epochs[member] ?? 0, connection: member)
        request.partitions = [TestCoordinator.partition: []]
        request.mayRenew = true
        change(&request)
        epochs[member] = request.epoch + 1
        let reply = Reply()
        node.receive(request) {
            #expect(reply.response == nil, "a second response")
            reply.response = $0
        }
        settle()
        return reply
    }

    @discardableResult
    func fetch(_ count: Int = 500, as member: UInt64 = 1, isRecordLimitStrict: Bool = true) -> Reply
    {
        send(as: member) {
            $0.fetch = ShareRequest.FetchParameters(recordsMax: count, waitMax: 60_000)
            $0.fetch?.isRecordLimitStrict = isRecordLimitStrict
        }
    }

    @discardableResult
    func end(_ offsets: ClosedRange<Int64>, _ kind: Acknowledgement.Kind, as member: UInt64 = 1)
        -> Reply
    {
        send(as: member) {
            $0.partitions[TestCoordinator.partition] = [
                Acknowledgement(
                    first: offsets.lowerBound, last: offsets.upperBound, kinds: [kind.rawValue])
            ]
        }
    }

    func disconnect(_ member: UInt64 = 1) {
        epochs[member] = nil
        node.closeSessions(of: member)
        settle()
    }

    // MARK: The host

    func logState(of partition: GroupPartition) -> LeaderLogState {
        let end = log.snapshot.highWatermark
        return LeaderLogState(
            topic: "t", term: term, bounds: Offset.zero..<end, lastStableOffset: end)
    }

    func setWatched(_ partition: GroupPartition, _ isWatched: Bool) { self.isWatched = isWatched }
    func catchUpWithMetadata(then completion: @escaping Completion<Void>) { later(completion) {} }

    func confirmLeadership(
        of partition: GroupPartition, then completion: @escaping Completion<Void>
    ) {
        later(completion) { if self.isDeposed { throw Fault(.notLeader, "deposed") } }
    }

    func readLogs(
        _ reads: [ShareLogRead],
        then completion: @escaping ([Result<FetchedBatches, Fault>]) -> Void
    ) {
        let finish: Completion<FetchedBatches> = { completion([$0]) }
        later(finish) {
            try self.log.snapshot.read(
                from: reads[0].offset, bytesMax: reads[0].bytesMax, verifying: true
            ).batches
        }
    }

    private var whole: UnifiedLog {
        UnifiedLog(
            log.snapshot, of: LogID(topic: TopicID(high: 0, low: 1), partition: 0), from: nil)
    }

    func findOffset(
        in partition: GroupPartition,
        _ query: @escaping @Sendable (UnifiedLog, Int) throws(UnifiedLogError) -> Offset,
        then completion: @escaping Completion<Offset>
    ) {
        later(completion) { try query(self.whole, 1 << 20) }
        if holdsSearches { held.append(steps.removeLast()) }
    }

    func callCoordinator(
        _ call: ShareStateCall, then completion: @escaping Completion<ShareStateRequest.Answer>
    ) {
        later(completion) { self.coordinator.perform(call.request) }
        if holdsCalls { held.append(steps.removeLast()) }
    }

    func writeDeadLetters(_ due: DeadLetters, then completion: @escaping Completion<Int64>) {
        later(completion) { [self] in
            if let letterFault { throw letterFault }
            let batch = try due.buildBatch(
                for: GroupTopic(id: 8, name: due.deadLetterTopic, partitionCount: 1),
                sizeMax: letterSizeMax,
                from: whole, inflatedSizeMax: 1 << 20, at: time.wallTime)
            #expect(batch.call.batch.count <= letterSizeMax)
            letters += try batch.call.batch.withUnsafeBytes { try RecordBatch.decode($0) }
            return batch.end
        }
        if holdsLetters { held.append(steps.removeLast()) }
    }

    private func later<Value>(
        _ completion: @escaping Completion<Value>, _ work: @escaping () throws -> Value
    ) {
        steps.append {
            completion(
                Result(catching: work).mapError { $0 as? Fault ?? Fault(.internalError, "\($0)") })
        }
    }
}

extension Record {
    /// The texts of all headers.
    var fields: [String] { headers.map { String(decoding: $0.value ?? [], as: UTF8.self) } }
}
