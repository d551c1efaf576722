// SPDX-License-Identifier: Apache-2.0

package import Faults

/// Gets the result of an operation, once.
package typealias Completion<Value> = (Result<Value, Fault>) -> Void

/// The callback of a step: passes a failure to `completion`, and a value to the next step.
///
/// An error of the next step goes to `completion` as well.
package func step<Value, Final>(
    of completion: @escaping Completion<Final>, _ next: @escaping (Value) throws(Fault) -> Void
) -> Completion<Value> {
    { result in
        do throws(Fault) {
            try next(result.get())
        } catch {
            completion(.failure(error))
        }
    }
}

/// The callback of a last step, whose value is of no interest.
package func finishing<Value>(_ completion: @escaping Completion<Void>) -> Completion<Value> {
    { completion($0.map { _ in }) }
}

/// Runs an operation for each element in turn, and stops at the first failure.
package func forEach<Element>(
    _ elements: ArraySlice<Element>, then completion: @escaping Completion<Void>,
    run operation: @escaping (Element, @escaping Completion<Void>) -> Void
) {
    guard let first = elements.first else { return completion(.success(())) }
    operation(
        first,
        step(of: completion) { _ in
            forEach(elements.dropFirst(), then: completion, run: operation)
        })
}
