// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Completions
internal import ControlCore
internal import DequeModule
internal import Faults
internal import HostCore
internal import Participation
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk

/// The appends and confirmations that wait for one open replica.
final class ReplicaCallers: ShardReplica {
    /// The part of a partition that outlives a reopening of its log.
    final class Readers {
        let (name, group): (String, RaftGroupID)
        /// The high watermark that readers see.
        var end = Offset.zero
        /// The batches that the node has not taken yet.
        var queued: [Append] = []

        /// The bucket from which checks read archived records.
        let bucket: SimulatedBucket?

        init(of spec: ReplicaSpec, in world: World) {
            (name, group, bucket) = (spec.name, spec.group, world.store?.intact)
        }

        func takeQueued() -> [Append] {
            defer { queued = [] }
            return queued
        }

        func refuseQueued(_ fault: Fault) {
            for append in takeQueued() { append.completion(.failure(fault)) }
        }
    }

    /// A committed batch.
    struct Appended {
        var offsets: Range<Offset>
        var term: Term
        var isDuplicate: Bool
        /// Whether the batch was acknowledged without a sync.
        var isRelaxed: Bool
    }

    struct Append: QueuedBatch {
        var buffer: BatchBuffer
        var part: TransactionPart?
        /// The only term in which it may be appended; `nil` for any.
        var term: Term?
        var completion: Completion<Appended>
    }

    let partition: Readers
    let replica: Replica
    var spec: ReplicaSpec
    var publisher: ReplicaPublisher
    /// Whether the last publication had a failure.
    var hasFailed = false
    /// The log start offset and the term of leadership that were published last.
    var start = Offset.zero
    var leadingTerm: Term?
    /// The offset up to which the ``CompactionLedger`` has read the log.
    var readEnd = Offset.zero
    /// The same for the ``TransactionLedger``.
    var stableEnd = Offset.zero
    /// The number of objects that the bucket had lost at a confirmation whose result came in this turn.
    var confirmation: Int?
    /// The number of the core's inputs at the last check of the invariants.
    var checkedInputs: UInt64?
    var admissions = TransactionalBatchGate<Append>()

    private var unanswered: Deque<(appended: Appended, completion: Completion<Appended>)> = []
    private var confirmations: [(id: ReadID, completion: Completion<Offset>)] = []
    private var readCount: UInt64 = 0

    static let notLeader = Fault(.notLeader, "the partition has another leader, or none")

    init(partition: Readers, replica: Replica, spec: ReplicaSpec, replacesEarlierReplica: Bool) {
        self.partition = partition
        self.replica = replica
        self.spec = spec
        publisher = ReplicaPublisher(of: replica, replacesEarlierReplica: replacesEarlierReplica)
    }

    var hasBatches: Bool { !partition.queued.isEmpty || admissions.hasGrants }

    /// Gives the queued batches to the node, if it takes them.
    func appendQueued(to node: ReplicaNode) {
        guard hasBatches else { return }
        let bytes = partition.queued.reduce(0) { $0 + $1.buffer.count }
        guard publisher.failure(of: replica) != nil || node.takesBatches(of: bytes, for: replica)
        else { return }
        var appends: [Append] = []
        for append in admissions.takeGranted(at: replica) + partition.takeQueued() {
            if append.term ?? replica.raft.term == replica.raft.term {
                appends.append(append)
            } else {
                append.completion(.failure(Self.notLeader))
            }
        }
        guard !appends.isEmpty else { return }
        let counts = appends.map { Int64(BatchHeader(reading: $0.buffer.bytes).recordCount) }
        do throws(ProposalRefusal) {
            let result = try admissions.append(appends, bytes: bytes, to: replica, of: node)
            for (index, append) in appends.enumerated() {
                guard index < result.outcomes.count else {
                    append.completion(.failure(Fault(result.failure ?? .closed, of: spec.name)))
                    continue
                }
                keep(append, result.outcomes[index], count: counts[index], of: node)
            }
        } catch {
            for append in appends { append.completion(.failure(Self.notLeader)) }
        }
    }

    private func keep(
        _ append: Append, _ outcome: Log.AppendOutcome, count: Int64, of node: ReplicaNode
    ) {
        switch outcome {
        case .appended(let offset), .duplicate(let offset):
            let appended = Appended(
                offsets: offset..<Offset(offset.rawValue + count), term: replica.raft.term,
                isDuplicate: outcome == .duplicate(offset),
                isRelaxed: replica.syncing != .always || !replica.isSynced)
            unanswered.append((appended, append.completion))
        case .refused(let error):
            if admissions.park(append, after: error, at: replica) { return }
            let fault = Fault(error, of: spec.name)
            guard fault.code == .outOfOrderSequence, !replica.isAlone else {
                return append.completion(.failure(fault))
            }
            let read = beginConfirmation { append.completion($0.flatMap { _ in .failure(fault) }) }
            node.perform(.read(read), of: replica.group)
        }
    }

    /// Completes the first appends that have no outcome yet.
    func answer(_ count: Int, areCommitted: Bool, isRelaxed: Bool) {
        for _ in 0..<count {
            var (appended, completion) = unanswered.removeFirst()
            if isRelaxed { appended.isRelaxed = true }
            completion(areCommitted ? .success(appended) : .failure(Self.notLeader))
        }
    }

    func beginConfirmation(then completion: @escaping Completion<Offset>) -> ReadID {
        readCount += 1
        confirmations.append((ReadID(readCount), completion))
        return ReadID(readCount)
    }

    func endConfirmation(_ id: ReadID, _ result: Result<Offset, Fault>) {
        guard let index = confirmations.firstIndex(where: { $0.id == id }) else { return }
        confirmations.remove(at: index).completion(result)
    }

    func refuseUnadmitted(_ fault: Fault) {
        for append in admissions.takeStale(at: nil) { append.completion(.failure(fault)) }
    }

    func refuseQueued(_ fault: Fault) {
        refuseUnadmitted(fault)
        partition.refuseQueued(fault)
    }

    /// Fails the calls that a replica had begun when it was removed from its node.
    func abandon() {
        refuseUnadmitted(Self.notLeader)
        answer(unanswered.count, areCommitted: false, isRelaxed: false)
        for confirmation in confirmations { confirmation.completion(.failure(Self.notLeader)) }
        confirmations = []
    }
}

extension Replica {
    /// The callers of the replica; `nil` once it was removed.
    var callers: ReplicaCallers? { owner as? ReplicaCallers }
}
