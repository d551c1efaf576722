// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Completions
package import ControlCore
package import Faults

// Changes of the bucket and its folders; see ``ControlCore/BucketFolderChanges`` and
// ``ControlCore/BucketChanges``.
extension ClusterAdmin {
    /// Declares this cluster the only one that uses its folder, or those of its ancestors.
    package func adoptBucket(_ consent: OperatorConsent) async throws(Fault) -> BucketPlan {
        try await changeBucket { node, done throws(Fault) in
            try node.folders.adopt(consent, then: done)
        }
    }

    /// Declares that a cluster, given by its id or name, is gone for good.
    package func release(_ cluster: String, _ consent: OperatorConsent) async throws(Fault)
        -> BucketPlan
    {
        let id = try await otherCluster(cluster)
        return try await changeBucket { node, done throws(Fault) in
            try node.folders.release(id, consent, then: done)
        }
    }

    /// Makes the configured, empty bucket the cluster's.
    package func replaceBucket(_ consent: OperatorConsent) async throws(Fault) -> BucketPlan {
        try await changeBucket { node, done throws(Fault) in
            try node.buckets.replace(consent, then: done)
        }
    }

    /// Goes on without a bucket.
    package func abandonBucket(_ consent: OperatorConsent) async throws(Fault) -> BucketPlan {
        try await changeBucket { node, done throws(Fault) in
            try node.buckets.abandon(consent, then: done)
        }
    }

    /// Parses the id of a cluster, or finds the only other cluster in the bucket with a name.
    package func otherCluster(_ text: String) async throws(Fault) -> StoreID {
        if let id = StoreID(text: text) { return id }
        let listings: [RestorePointListing] = try await control.request {
            $0.points.list(text, limit: 0, then: $1)
        }
        return try StoreID(named: text, among: listings.filter { !$0.isOwn }.map(\.cluster))
    }

    private func changeBucket(
        _ operation:
            @escaping @Sendable (ControlNode, @escaping Completion<BucketPlan>) throws(Fault) ->
            Void
    ) async throws(Fault) -> BucketPlan {
        let plan = try await control.request(operation)
        await control.awaitEffect()
        return plan
    }
}
