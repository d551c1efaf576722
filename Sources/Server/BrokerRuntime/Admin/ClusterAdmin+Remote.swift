// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import ControlCore
package import Faults
internal import HostCore
internal import PartitionRuntime
internal import Records

// The administration of the bucket; see ``ControlCore/RestoreChanges``.
extension ClusterAdmin {
    /// The server's wall clock, in milliseconds since 1970.
    package var wallTime: Int64 { queries.replicas.disk.clock.now.rawValue }

    /// Says what a point brings back, and begins to restore it if that is confirmed.
    package func restore(_ request: RestoreRequest) async throws(Fault) -> RestorePlan {
        let plan = try await control.request { node, completion throws(Fault) in
            try node.restores.restore(request, then: completion)
        }
        if request.isConfirmed { await control.awaitEffect() }
        return plan
    }

    /// Ends the restore that is under way; returns whether there was one.
    package func abortRestore() async throws(Fault) -> Bool {
        let isAborted = try await control.request { node, completion throws(Fault) in
            try node.restores.abortRestore(then: completion)
        }
        await control.awaitEffect()
        return isAborted
    }

    /// Checks the objects of the next logs, and records the findings.
    package func verifyObjects(
        of topics: [String], from cursor: ArchiveVerifier.Cursor?, isDeep: Bool
    ) async throws(Fault) -> ArchiveVerifier.Report {
        try await control.request { node, completion throws(Fault) in
            try node.verifier.verify(topics, from: cursor, isDeep: isDeep, then: completion)
        }
    }
}

extension Broker {
    /// The name of the cluster's folder in a bucket.
    package var bucketFolder: String { clusterState.clusterID?.text ?? storeID }

    /// The server's wall clock, in milliseconds since 1970.
    package var wallTime: Int64 { clusterAdmin.wallTime }

    /// The topics of users whose new records stay out of the bucket, sorted by name.
    package var topicsNotUploaded: [String] {
        catalog.all.filter { !$0.settings.values.isUploading }.map(\.topic.name)
            .filter { !TopicName.isInternal($0) }
    }

    /// Lists the newest points of the clusters in the bucket: with an id, with a name, or all.
    package func restorePoints(
        of cluster: String?, limit: Int
    ) async throws(Fault) -> [RestorePointListing] {
        try await clusterAdmin.control.request {
            $0.points.list(cluster, limit: limit, then: $1)
        }
    }
}
