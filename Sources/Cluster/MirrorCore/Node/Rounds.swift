// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import ControlCore
internal import DequeModule
internal import Faults

/// A periodic task that callers can also ask for; one run is under way at a time.
final class Rounds {
    /// The most runs that wait.
    private static let waitingMax = 64

    /// The fault of the last periodic run.
    private(set) var failure: Fault?
    private var waiting: Deque<() -> Void> = []
    private var due = Int64.min

    /// Makes the next periodic run due.
    func hasten() { due = .min }

    /// Begins a periodic run if one is due, and none is under way.
    func keepUp(
        at now: Int64, every interval: Int64, _ run: @escaping (@escaping Completion<Void>) -> Void
    ) {
        guard waiting.isEmpty, now >= due else { return }
        due = now + interval
        self.run(run) { [self] result in
            failure = result.failure
            if failure != nil { due = min(due, now + 5000) }
        }
    }

    /// Begins a run after those that were asked for earlier.
    func run<Value>(
        _ run: @escaping (@escaping Completion<Value>) -> Void,
        then completion: @escaping Completion<Value>
    ) {
        guard waiting.count < Self.waitingMax else {
            return completion(.failure(Fault(.overloaded, "too many requests wait for the source")))
        }
        waiting.append { [self] in
            run { [self] result in
                waiting.removeFirst()
                waiting.first?()
                completion(result)
            }
        }
        if waiting.count == 1 { waiting.first?() }
    }
}
