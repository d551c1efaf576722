// SPDX-License-Identifier: Apache-2.0

public import Faults
public import Records
internal import Synchronization

/// The result of an append.
public struct Appended: Sendable, Equatable {
    /// The first record's offset.
    public var baseOffset: Offset
    public var recordCount: Int
    /// The term under which the batch was appended.
    public var term: Term
    /// The server's clock at the append.
    public var appendTime: Timestamp
    /// Whether the batch was in the log already, sent before by its idempotent producer.
    public var isDuplicate: Bool
    /// The timestamp that the server gave to all records; `nil` for a duplicate, and if the records
    /// keep their producer's.
    public var recordTime: Timestamp?

    /// A result with these values.
    public init(
        baseOffset: Offset, recordCount: Int, term: Term, appendTime: Timestamp,
        isDuplicate: Bool = false, recordTime: Timestamp? = nil
    ) {
        self.recordTime = recordTime
        self.isDuplicate = isDuplicate
        self.baseOffset = baseOffset
        self.recordCount = recordCount
        self.term = term
        self.appendTime = appendTime
    }
}

/// A pending batch, and the callbacks that wait for its outcome.
///
/// Completed once: by the log thread, or by the caller's if it is refused at once.
final class PendingBatch: AppendReceiver {
    typealias Outcome = Result<Appended, Fault>
    typealias Completion = @Sendable (Outcome) -> Void

    private enum State {
        /// Most batches have one callback, which needs no array.
        case waiting(first: Completion?, others: [Completion])
        case done(Outcome)
    }

    private let state: Mutex<State>

    init() {
        state = Mutex(.waiting(first: nil, others: []))
    }

    init(_ completion: @escaping Completion) {
        state = Mutex(.waiting(first: completion, others: []))
    }

    /// The outcome if there is one.
    var outcome: Outcome? {
        state.withLock { state in
            if case .done(let outcome) = state { outcome } else { nil }
        }
    }

    /// Sets the outcome and runs all callbacks on the calling thread.
    func complete(_ outcome: Outcome) {
        let (first, others) = state.withLock { state -> (Completion?, [Completion]) in
            guard case .waiting(let first, let others) = state else {
                preconditionFailure("a batch is completed once")
            }
            state = .done(outcome)
            return (first, others)
        }
        first?(outcome)
        for completion in others { completion(outcome) }
    }

    func complete(_ index: Int, with outcome: Outcome) { complete(outcome) }

    /// Calls back with the outcome, at once if it is known.
    func onCompletion(_ completion: @escaping Completion) {
        let outcome = state.withLock { state -> Outcome? in
            switch state {
            case .done(let outcome): return outcome
            case .waiting(let first, var others):
                state = .waiting(first: nil, others: [])
                others.append(completion)
                state = .waiting(first: first, others: others)
                return nil
            }
        }
        if let outcome { completion(outcome) }
    }

    /// Waits for the outcome.
    var value: Appended {
        get async throws(Fault) {
            if let outcome { return try outcome.get() }
            let outcome = await withUnsafeContinuation {
                (continuation: UnsafeContinuation<Outcome, Never>) in
                onCompletion { continuation.resume(returning: $0) }
            }
            return try outcome.get()
        }
    }
}

/// A pending record, which shares its batch with others.
public struct PendingRecord: Sendable {
    let batch: PendingBatch
    /// The record's offset relative to its batch's base offset.
    public let offsetDelta: Int

    /// Waits until the record has the topic's durability, and returns its offset.
    public var offset: Offset {
        get async throws(Fault) {
            try await batch.value.baseOffset.advanced(by: offsetDelta)
        }
    }

    /// The batch's outcome if it is known already, without waiting.
    public var completed: Result<Appended, Fault>? { batch.outcome }

    /// Calls back with the batch's outcome: at once if it is known, else on a storage thread.
    public func onCompletion(
        _ completion: @escaping @Sendable (Result<Appended, Fault>) -> Void
    ) {
        batch.onCompletion(completion)
    }
}
