// SPDX-License-Identifier: Apache-2.0

/// Cancels an operation earlier or later than its caller.
enum Cancellation {
    /// Runs an operation, and cancels it when `stop` returns.
    static func run<Value: Sendable>(
        _ operation: @escaping @Sendable () async -> Value,
        until stop: @escaping @Sendable () async -> Void
    ) async -> Value {
        await withTaskGroup(of: Value?.self) { group in
            group.addTask { await operation() }
            group.addTask {
                await stop()
                return nil
            }
            for await value in group {
                group.cancelAll()
                if let value { return value }
            }
            preconditionFailure("the operation ended without a result")
        }
    }

    /// Runs an operation that is cancelled only a grace period after its caller.
    static func delayed<Value: Sendable>(
        by grace: Duration, _ operation: @escaping @Sendable () async -> Value
    ) async -> Value {
        let cancelled = Doorbell()
        // A child task would inherit the cancellation at once.
        let task = Task {
            await run(operation) {
                await cancelled.wait()
                // Throws only when the operation has ended.
                try? await Task.sleep(for: grace)
            }
        }
        return await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            cancelled.ring()
        }
    }
}
