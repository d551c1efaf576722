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
    _ elements: some Sequence<Element>, then completion: @escaping Completion<Void>,
    run operation: @escaping (Element, @escaping Completion<Void>) -> Void
) {
    let elements = Array(elements)
    func run(from index: Int) {
        guard index < elements.count else { return completion(.success(())) }
        operation(elements[index]) { result in
            guard case .success = result else { return completion(result) }
            run(from: index + 1)
        }
    }
    run(from: 0)
}
