// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import DequeModule
internal import Faults

/// Runs the rounds of a task one at a time: periodically, and when a caller requests a round.
final class Rounds {
    typealias Round<Value> = (@escaping Completion<Value>) -> Void

    /// The most rounds in the queue.
    private static let queuedMax = 64
    /// The most milliseconds from the start of a failed periodic round to the next round.
    private static let retryInterval: Int64 = 5000

    /// The fault of the last periodic round; `nil` if it succeeded.
    private(set) var failure: Fault?
    /// The running round, followed by the waiting rounds.
    private var queue: Deque<() -> Void> = []
    /// The time of the next periodic round; `nil` if it is due at once.
    private var nextTime: Int64?

    /// Makes the next periodic round due at once.
    func makeDue() { nextTime = nil }

    /// Begins a periodic round if one is due and no round is running.
    func tick(at now: Int64, every interval: Int64, _ round: @escaping Round<Void>) {
        guard queue.isEmpty, now >= nextTime ?? now else { return }
        nextTime = now + interval
        enqueue(round) { [self] result in
            failure = result.failure
            guard failure != nil, let scheduled = nextTime else { return }
            nextTime = min(scheduled, now + Self.retryInterval)
        }
    }

    /// Runs a round after all rounds that were requested earlier.
    func enqueue<Value>(
        _ round: @escaping Round<Value>, then completion: @escaping Completion<Value>
    ) {
        guard queue.count < Self.queuedMax else {
            return completion(.failure(Fault(.overloaded, "too many requests wait for the source")))
        }
        queue.append { [self] in
            round { [self] result in
                precondition(!queue.isEmpty, "a round has completed twice")
                queue.removeFirst()
                queue.first?()
                completion(result)
            }
        }
        if queue.count == 1 { queue.first?() }
    }
}
