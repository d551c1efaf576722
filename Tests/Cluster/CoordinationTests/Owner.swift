// SPDX-License-Identifier: Apache-2.0

import Coordination
import Faults
import GroupCore
import Participation
import Records
import Testing

/// A log in memory.
struct MemoryLog {
    var records: [Record] = []
    var end = Offset.zero

    var size: Int { records.reduce(0) { $0 + ($1.key?.count ?? 0) + ($1.value?.count ?? 0) + 16 } }

    mutating func append(_ batch: BatchBuffer) throws -> Range<Offset> {
        let added = try withExtendedLifetime(batch) { try RecordBatch.decode(batch.bytes) }
        let start = end
        for var record in added {
            record.offset = end
            records.append(record)
            end = Offset(end.rawValue + 1)
        }
        return start..<end
    }
}

/// Drives a coordinator over a log in memory; the test decides when and how each append ends.
struct Owner<Core: CoordinatorCore> {
    typealias Node = CoordinatorNode<Core>

    var node: Node
    var log: MemoryLog
    var time = GroupTime(milliseconds: 0, wallTime: Timestamp(milliseconds: 1000))
    private(set) var inFlight: [(batch: BatchBuffer, id: BatchID)] = []
    private(set) var answers: [(id: RequestID, response: Core.Response?)] = []
    private(set) var unconfirmed: [UInt128] = []
    private(set) var catchUpCount = 0
    var tasks: [CoordinatorTask] = []
    private(set) var snapshotCount = 0
    private(set) var snapshotFailureCount = 0
    private var requestCount: UInt64 = 0

    init(
        _ core: Core, log: MemoryLog = MemoryLog(), snapshotSizeMin: Int = 4 << 20,
        topics: Set<UInt128> = []
    ) {
        node = Node(core, snapshotSizeMin: snapshotSizeMin)
        self.log = log
        var effects: [Node.Effect] = []
        do throws(Fault) {
            for record in log.records { try node.replay(record) }
            node.finishReplay(
                logEnd: log.end, logSize: log.size, at: time, hasTopic: topics.contains,
                into: &effects)
        } catch {
            node.abortReplay(because: error)
        }
        perform(effects)
    }

    @discardableResult
    mutating func request(_ request: Core.Request) -> RequestID {
        requestCount += 1
        send(.request(RequestID(requestCount), request))
        return RequestID(requestCount)
    }

    mutating func send(_ input: Node.Input) {
        var effects: [Node.Effect] = []
        node.receive(input, at: time, into: &effects)
        perform(effects)
    }

    /// Commits the oldest batch in flight.
    mutating func commit() throws {
        let (batch, id) = inFlight.removeFirst()
        let offsets = try log.append(batch)
        send(.appended(id, .success(offsets)))
    }

    /// Refuses a batch in flight.
    mutating func refuse(_ index: Int = 0, with code: ErrorCode) {
        send(.appended(inFlight.remove(at: index).id, .failure(Fault(code, "refused"))))
    }

    /// Commits batches until none is in flight.
    mutating func settle() throws {
        while !inFlight.isEmpty { try commit() }
    }

    /// Checks the coordinator's invariants, and performs its effects.
    private mutating func perform(_ effects: [Node.Effect]) {
        node.checkInvariants()
        for effect in effects {
            switch effect {
            case .answer(let id, let response):
                #expect(!answers.contains { $0.id == id }, "a request has one answer")
                answers.append((id, response))
            case .append(let batch, let id): inFlight.append((batch, id))
            case .moveLogStart(let start):
                snapshotCount += 1
                log.records.removeAll { $0.offset < start }
            case .confirmDeleted(let topics):
                unconfirmed += topics
                catchUpCount += 1
            case .snapshotFailed: snapshotFailureCount += 1
            case .task(let task): tasks.append(task)
            case .observe, .appendFailed: break
            }
        }
    }
}

extension Owner<DictionaryCore> {
    var responses: [Bool?] { answers.map(\.response) }

    /// The state that a new coordinator finds in the log.
    var replayed: [String: String] { Owner(DictionaryCore(), log: log).node.core.durable }
}
