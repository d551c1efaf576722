// SPDX-License-Identifier: Apache-2.0

package import Faults
internal import Synchronization

/// The result of a request, on its way to the task that waits for it.
package final class Reply<Value: Sendable>: Sendable {
    let waiter = Waiter()
    private let stored = Mutex<Value?>(nil)

    package init() {}

    package func deliver(_ result: Result<Value, Fault>) {
        waiter.wake(result.map { value in stored.withLock { $0 = value } })
    }

    package func value() async throws(Fault) -> Value {
        try await waiter.wait()
        guard let value = stored.withLock({ $0 }) else {
            preconditionFailure("a reply without a value")
        }
        return value
    }
}
