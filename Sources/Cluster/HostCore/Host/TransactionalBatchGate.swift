// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import CommitLog
package import Faults
package import Participation
package import RaftCore
package import Records
package import Replication

/// The role of a batch in a transaction, as stated by its sender.
package enum TransactionPart: Sendable, Equatable {
    /// A producer's records within a transaction.
    ///
    /// If `adds` is set, the records implicitly add their partition to the transaction (KIP-890).
    /// `grant` is the coordinator's permission to begin the transaction in this partition.
    case records(TransactionalID, adds: Bool, grant: TransactionGrant? = nil)
    /// The commit or abort marker that ends a transaction.
    case marker(TransactionIdentity)

    fileprivate var role: TransactionRole {
        switch self {
        case .records(let id, _, let grant): .member(id, grant: grant)
        case .marker(let transaction): .end(transaction.ticket)
        }
    }
}

/// A batch that waits to be appended to a replica's log.
package protocol QueuedBatch {
    var buffer: BatchBuffer { get }
    /// The batch's role in its transaction; `nil` if the batch is not transactional.
    var part: TransactionPart? { get set }
}

/// Holds transactional batches back at a partition's leader until the transaction coordinator has
/// verified their transaction.
///
/// The log refuses a batch whose transaction is not open in the log. That batch, and later batches
/// of the same producer, are parked here until the coordinator replies.
///
/// The caller appends the batches from ``takeGranted(at:)`` before its own queued batches. It
/// passes each refused batch to ``park(_:after:at:)``.
package struct TransactionalBatchGate<Batch: QueuedBatch> {
    /// The parked batches, and the pending requests to their transaction coordinators.
    private var gate = AdmissionGate<Batch>()
    /// The term in which the batches were parked.
    private var term = Term.zero
    /// The transactions whose commit or abort markers were in the last append.
    private var lastEnded: [TransactionIdentity] = []

    package init() {}

    /// Whether any parked batch has the coordinator's permission, and can now be appended.
    package var hasGrants: Bool { gate.hasGrants }

    /// Removes and returns the parked batches whose transactions the coordinator has allowed to
    /// begin.
    package mutating func takeGranted(at replica: Replica) -> [Batch] {
        guard gate.hasGrants, replica.leads(in: term) else { return [] }
        return gate.takeGranted().map { batch, grant in
            var batch = batch
            if case .records(let id, let adds, _) = batch.part {
                batch.part = .records(id, adds: adds, grant: grant)
            }
            return batch
        }
    }

    /// Appends batches to a replica's log, and records which transactions their markers end.
    package mutating func append(
        _ batches: [Batch], bytes: Int, to replica: Replica, of node: ReplicaNode
    ) throws(ProposalRefusal) -> Log.AppendResult {
        var roles: [TransactionRole?] = []
        lastEnded = []
        if batches.contains(where: { $0.part != nil }) {
            roles = batches.map { $0.part?.role }
            for batch in batches {
                if case .marker(let transaction) = batch.part { lastEnded.append(transaction) }
            }
            for transaction in lastEnded { gate.noteEnd(of: transaction) }
        }
        // Use a closure: a key path of a generic type would be instantiated on each call.
        return try node.append(batches.map { $0.buffer }, as: roles, bytes: bytes, to: replica)
    }

    /// Parks a batch that the log has refused only because the coordinator has not yet verified its
    /// transaction.
    ///
    /// - Returns: Whether the batch was parked.
    package mutating func park(_ batch: Batch, after error: ProducerError, at replica: Replica)
        -> Bool
    {
        guard error == .notAdmitted, case .records(let id, let adds, _) = batch.part else {
            return false
        }
        let header = unsafe BatchHeader(reading: batch.buffer.bytes)
        guard !replica.log.reusesSequence(header) else { return false }
        // Update the term only if no batch is parked, because parked batches from an earlier Raft
        // term must still be recognized as stale. The new batch then fails with them.
        if gate.isEmpty { term = replica.raft.term }
        let claim = Claim(
            id: id, producer: header.producer, participant: replica.group.participant, adds: adds)
        // A retry that consists of only a batch header cannot begin a transaction. Park it only if
        // an earlier batch of its transaction is already parked.
        guard !batch.buffer.isHeaderOnly || gate.holds(claim) else { return false }
        gate.park(batch, of: claim, sequence: header.baseSequence)
        for transaction in lastEnded { gate.noteEnd(of: transaction) }
        return true
    }

    /// Removes and returns the requests to send to transaction coordinators.
    ///
    /// For each request, the caller must pass a reply to ``handle(_:to:)``.
    package mutating func takeCoordinatorRequests() -> [TransactionCall] { gate.takeQuestions() }

    /// Handles a transaction coordinator's reply, and returns the parked batches that the
    /// coordinator has refused.
    package mutating func handle(_ reply: TransactionReply, to call: TransactionCall) -> [Batch] {
        gate.note(reply, to: call)
    }

    /// Removes and returns the parked batches that can no longer be appended.
    ///
    /// This applies to all parked batches once the replica is gone, or no longer leads in the term
    /// in which they were parked.
    package mutating func takeStale(at replica: Replica?) -> [Batch] {
        gate.isEmpty || replica?.leads(in: term) == true ? [] : gate.takeAll()
    }
}

extension Replica {
    fileprivate func leads(in term: Term) -> Bool {
        raft.role == .leader && raft.term == term && log.failure == nil
    }
}

extension RaftGroupID {
    /// The partition as a participant of transactions.
    package var participant: Participant {
        .partition(topic: topic.number, Int32(clamping: partition))
    }
}

extension Fault {
    /// The fault for a transactional request that the transaction coordinator has refused.
    package init(_ error: TransactionError, of id: TransactionalID) {
        let (code, reason): (ErrorCode, String) =
            switch error {
            case .unavailable, .notCoordinator, .loading:
                (.unreachable, "its coordinator is not available")
            case .concurrent: (.overloaded, "its previous transaction is still completing")
            case .fenced:
                (
                    .invalidProducerEpoch,
                    "a new instance, a timeout or an operator has fenced this producer"
                )
            case .unknownProducer:
                (.transactionNotFound, "it is unknown, or has a different producer id")
            case .invalidState:
                (
                    .invalidTransactionState,
                    "no open transaction covers this request, or its outcome is already decided"
                )
            case .invalidTimeout:
                (
                    .invalidArgument,
                    "the timeout must be from 1 ms to kafka.transactions.timeout_max"
                )
            case .tooManyIDs: (.overloaded, "its coordinator has reached kafka.transactions.ids")
            case .tooManyParticipants:
                (
                    .invalidTransactionState,
                    "a transaction can include at most 11000 partitions and groups"
                )
            case .staleConnection:
                (
                    .invalidTransactionState,
                    "EndTxn arrived on a connection that is older than the transaction"
                )
            }
        self.init(code, "transactional id \(id): \(reason)")
    }
}
