// SPDX-License-Identifier: Apache-2.0

package import Faults

/// A sequence of asynchronous operations, written in the order in which they run.
///
///     Steps(context.catchUp)
///         .then { _, next in probe(name, then: next) }
///         .map { id throws(Fault) in try plan(name, id) }
///         .then { plan, next in commit(plan, then: next) }
///         .run(then: completion)
///
/// Nothing happens before ``run(then:)``. Each step starts inside the completion of the previous step,
/// so a sequence takes no more turns than its operations. The first failure skips the remaining steps.
///
/// A step either calls `next` once or throws, never both.
package struct Steps<Value> {
    private let start: (@escaping Completion<Value>) -> Void

    /// Begins a sequence with its first operation.
    package init(_ first: @escaping (_ next: @escaping Completion<Value>) throws(Fault) -> Void) {
        start = { next in
            do throws(Fault) {
                try first(next)
            } catch {
                next(.failure(error))
            }
        }
    }

    /// Appends an operation, which gets the value of the previous step.
    package func then<Next>(
        _ operation: @escaping (Value, _ next: @escaping Completion<Next>) throws(Fault) -> Void
    ) -> Steps<Next> {
        Steps<Next> { next in
            start { result in
                do throws(Fault) {
                    try operation(result.get(), next)
                } catch {
                    next(.failure(error))
                }
            }
        }
    }

    /// Appends a synchronous step, which checks or converts the value of the previous step.
    package func map<Next>(_ transform: @escaping (Value) throws(Fault) -> Next) -> Steps<Next> {
        then { value, next throws(Fault) in next(.success(try transform(value))) }
    }

    /// Appends a step that drops the value of the previous step.
    package func discardingValue() -> Steps<Void> { map { _ in } }

    /// Starts the sequence; `completion` gets the value of the last step, or the first failure.
    package func run(then completion: @escaping (Result<Value, Fault>) -> Void) {
        start(completion)
    }
}
