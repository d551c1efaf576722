// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// State behind a lock, on which tasks can wait for a condition.
///
/// Conditions are evaluated under the lock after every update, so they must be cheap.
final class Monitor<State: Sendable>: Sendable {
    private struct Storage {
        var state: State
        var waiters: [(bell: Doorbell, condition: @Sendable (State) -> Bool)] = []
    }

    private let storage: Mutex<Storage>

    init(_ state: State) { storage = Mutex(Storage(state: state)) }

    func read<Value: Sendable>(_ body: (State) -> Value) -> Value {
        storage.withLock { body($0.state) }
    }

    /// Changes the state, and wakes the tasks whose condition now holds.
    func update<Value: Sendable>(_ body: (inout State) -> Value) -> Value {
        let (value, bells) = storage.withLock { storage -> (Value, [Doorbell]) in
            let value = body(&storage.state)
            let state = storage.state
            return (value, storage.waiters.filter { $0.condition(state) }.map(\.bell))
        }
        for bell in bells { bell.ring() }
        return value
    }

    /// Waits until a condition has held, or the task is cancelled.
    func wait(until condition: @escaping @Sendable (State) -> Bool) async {
        let bell = Doorbell()
        let holds = storage.withLock { storage -> Bool in
            if condition(storage.state) { return true }
            storage.waiters.append((bell, condition))
            return false
        }
        if holds { return }
        await bell.wait()
        storage.withLock { $0.waiters.removeAll { $0.bell === bell } }
    }

    /// Waits like ``wait(until:)``, for a limited time.
    func wait(atMost limit: Duration, until condition: @escaping @Sendable (State) -> Bool) async {
        await Cancellation.run {
            await self.wait(until: condition)
        } until: {
            // Throws only on cancellation, which ends the wait too.
            try? await Task.sleep(for: limit)
        }
    }
}
