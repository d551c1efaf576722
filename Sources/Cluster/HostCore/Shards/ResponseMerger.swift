// SPDX-License-Identifier: Apache-2.0

package import Faults

/// Merges the responses of several shards; the first failure becomes the result.
package struct ResponseMerger: Sendable {
    /// The number of shards that have yet to respond.
    private var missingCount: Int
    /// The merged responses so far, or the first failure.
    private var sum: Result<HostResponse, Fault> = .success(HostResponse())

    package init(of count: Int) { missingCount = count }

    /// Adds a shard's response; returns the merged result once all shards have responded.
    package mutating func add(_ part: Result<HostResponse, Fault>) -> Result<HostResponse, Fault>? {
        if case .success(var response) = sum {
            sum = part.map { other in
                response.add(other)
                return response
            }
        }
        missingCount -= 1
        return missingCount == 0 ? sum : nil
    }
}
