// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes

/// Tries each call of a bucket on a small object under `check/`.
package enum BucketCheck {
    /// The result of one step.
    package struct Step: Sendable, Equatable {
        /// `put`, `get`, `list`, `delete` or `get missing`.
        package var name: String
        /// `nil` if the step passed.
        package var error: BucketError?
    }

    /// Runs the steps, and leaves out those that need a failed one; blocks.
    package static func run(on bucket: any Bucket) -> [Step] {
        let key = "check/" + Hexadecimal.text(UInt64.random(in: 0...UInt64.max), digits: 16)
        let bytes = (0..<1024).map { _ in UInt8.random(in: 0...255) }
        var steps: [Step] = []
        @discardableResult
        func step(_ name: String, _ body: () throws(BucketError) -> String?) -> Bool {
            var failure: BucketError?
            do {
                failure = try body().map { BucketError(.response, "\(key): \($0)") }
            } catch {
                failure = error
            }
            steps.append(Step(name: name, error: failure))
            return failure == nil
        }
        let isStored = step("put") { () throws(BucketError) in
            try bucket.put(key, ObjectContent(bytes))
            return nil
        }
        guard isStored else { return steps }
        step("get") { () throws(BucketError) in
            for start in [100, 0] {
                guard try bucket.get(key, range: start..<2000) == Array(bytes[start...]) else {
                    return "the store returned other bytes than were written"
                }
            }
            return nil
        }
        step("list") { () throws(BucketError) in
            var isListed = false
            try bucket.list("check/", folders: false) { page in
                if page.contains(ListedObject(key: key, size: bytes.count)) { isListed = true }
            }
            return isListed ? nil : "a new object is not listed; listings must be consistent"
        }
        let isDeleted = step("delete") { () throws(BucketError) in
            try bucket.delete(key)
            return nil
        }
        guard isDeleted else { return steps }
        step("get missing") { () throws(BucketError) in
            do throws(BucketError) {
                _ = try bucket.get(key, range: 0..<1)
            } catch {
                guard error.reason == .missingObject else { throw error }
                return nil
            }
            return "a deleted object is still readable; reads must be consistent"
        }
        return steps
    }
}
