// SPDX-License-Identifier: Apache-2.0

package import LogAPI

/// A change of a cluster's bucket, or of the folders that it owns there.
package enum BucketChange: Sendable {
    case adopt
    /// With the id of the released cluster.
    case release(String)
    case replace
    case abandon
}

extension CordwoodClient {
    /// Says what a change would do.
    package func preview(_ change: BucketChange) async throws(CordwoodError)
        -> Cordwood_V1_BucketPlan
    {
        var request = Cordwood_V1_PreviewBucketChangeRequest()
        switch change {
        case .adopt: request.adopt = .init()
        case .release(let cluster): request.release.cluster = cluster
        case .replace: request.replace = .init()
        case .abandon: request.abandon = .init()
        }
        return try await read(request).plan
    }

    /// Makes a change, and says what it has done.
    package func make(_ change: BucketChange, acceptingLoss: Bool) async throws(CordwoodError)
        -> Cordwood_V1_BucketPlan
    {
        switch change {
        case .adopt:
            var request = Cordwood_V1_AdoptBucketRequest()
            request.acceptLoss = acceptingLoss
            return try await call(request).plan
        case .release(let cluster):
            var request = Cordwood_V1_ReleaseHeirRequest()
            request.cluster = cluster
            request.acceptLoss = acceptingLoss
            return try await call(request).plan
        case .replace:
            var request = Cordwood_V1_ReplaceBucketRequest()
            request.acceptLoss = acceptingLoss
            return try await call(request).plan
        case .abandon:
            var request = Cordwood_V1_AbandonBucketRequest()
            request.acceptLoss = acceptingLoss
            return try await call(request).plan
        }
    }
}
