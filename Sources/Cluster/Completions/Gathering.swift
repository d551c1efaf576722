// SPDX-License-Identifier: Apache-2.0

package import Faults

/// Runs an operation for all elements, 64 at a time, and continues with the results in their order.
package func gather<Element, Value>(
    _ elements: [Element], run operation: @escaping (Element, @escaping Completion<Value>) -> Void,
    then resume: @escaping ([Result<Value, Fault>]) -> Void
) {
    guard !elements.isEmpty else { return resume([]) }
    var results = [Result<Value, Fault>?](repeating: nil, count: elements.count)
    var next = 0
    var openCount = elements.count
    func begin() {
        guard next < elements.count else { return }
        let index = next
        next += 1
        operation(elements[index]) { result in
            results[index] = result
            openCount = openCount - 1
            if openCount == 0 { resume(results.compactMap(\.self)) } else { begin() }
        }
    }
    for _ in 0..<64 { begin() }
}

/// The values of results, or the first error.
package func values<Value>(of results: [Result<Value, Fault>]) -> Result<[Value], Fault> {
    Result { () throws(Fault) in try results.map { result throws(Fault) in try result.get() } }
}

extension Result {
    package var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
    package var value: Success? { if case .success(let value) = self { value } else { nil } }
}
