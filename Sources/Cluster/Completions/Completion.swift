// SPDX-License-Identifier: Apache-2.0

package import Faults

/// The callback that receives the result of an asynchronous operation, exactly once.
package typealias Completion<Value> = (Result<Value, Fault>) -> Void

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
