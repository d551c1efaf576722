// SPDX-License-Identifier: Apache-2.0

// Rows of a request are parsed before it is authorized, so that the audit can describe them.

extension Result where Failure == Refusal {
    /// The reason why a row is refused; `nil` if it is not.
    var refusal: Refusal? {
        if case .failure(let refusal) = self { refusal } else { nil }
    }
}

extension Array {
    /// The values of the rows that are not refused.
    func successes<Value>() -> [Value] where Element == Result<Value, Refusal> {
        compactMap { if case .success(let value) = $0 { value } else { nil } }
    }
}
