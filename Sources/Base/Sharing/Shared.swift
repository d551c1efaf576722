// SPDX-License-Identifier: Apache-2.0

/// Mutual exclusion between threads; not recursive.
@usableFromInline
package protocol Lock: AnyObject, Sendable {
    /// Runs a closure once no other thread does.
    func whileHeld(_ body: () -> Void)
}

/// Makes a lock; `nil` if the owner runs everything on one thread.
package typealias LockMaker = () -> (any Lock)?

/// A value that several threads read and change, one at a time.
///
/// `@unchecked Sendable`: the value is reached only through ``with(_:)``, which holds the lock. Only
/// an owner with a single thread leaves the lock out.
@usableFromInline
package final class Shared<Value>: @unchecked Sendable {
    @usableFromInline let lock: (any Lock)?
    @usableFromInline var value: Value

    package init(_ value: Value, _ makeLock: LockMaker) {
        self.value = value
        lock = makeLock()
    }

    /// Runs a closure with the value, and no reference into it may outlive the call.
    @inlinable
    package func with<Output, Failure: Error>(
        _ body: (inout Value) throws(Failure) -> Output
    ) throws(Failure) -> Output {
        guard let lock else { return try body(&value) }
        var outcome: Result<Output, Failure>?
        lock.whileHeld {
            do throws(Failure) {
                outcome = .success(try body(&value))
            } catch {
                outcome = .failure(error)
            }
        }
        guard let outcome else { preconditionFailure("a lock that does not run its closure") }
        return try outcome.get()
    }
}
