// SPDX-License-Identifier: Apache-2.0

package import Faults

/// The most operations that one call of `gather` runs at a time.
private let concurrencyMax = 64

/// Runs an operation for all elements concurrently; continues with the results in the elements' order.
package func gather<Element, Value>(
    _ elements: [Element], run operation: @escaping (Element, @escaping Completion<Value>) -> Void,
    then resume: @escaping ([Result<Value, Fault>]) -> Void
) {
    guard !elements.isEmpty else { return resume([]) }
    var results = [Result<Value, Fault>?](repeating: nil, count: elements.count)
    var nextIndex = 0
    var unfinishedCount = elements.count
    func startNext() {
        guard nextIndex < elements.count else { return }
        let index = nextIndex
        nextIndex += 1
        operation(elements[index]) { result in
            results[index] = result
            unfinishedCount -= 1
            if unfinishedCount == 0 { resume(results.compactMap(\.self)) } else { startNext() }
        }
    }
    for _ in 0..<concurrencyMax { startNext() }
}

/// Returns the values of all results, or the first error.
package func values<Value>(of results: [Result<Value, Fault>]) -> Result<[Value], Fault> {
    Result { () throws(Fault) in try results.map { result throws(Fault) in try result.get() } }
}

extension Result {
    package var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
    package var value: Success? { if case .success(let value) = self { value } else { nil } }
}
