// SPDX-License-Identifier: Apache-2.0

package import LogAPI

// The administration of a cluster's bucket; cluster_service.proto describes the calls.
extension CordwoodClient {
    /// Lists the newest restore points of one cluster in the bucket, or of all.
    package func listRestorePoints(
        of cluster: String?, limit: Int
    ) async throws(CordwoodError) -> [Cordwood_V1_StoredCluster] {
        var request = Cordwood_V1_ListRestorePointsRequest()
        (request.cluster, request.limit) = (cluster ?? "", Int32(clamping: limit))
        return try await servers.read { server, options in
            try await server.cluster.listRestorePoints(request, options: options)
        }.clusters
    }

    /// Says what a restore point brings back, and begins to restore it if `isConfirmed`.
    package func restoreCluster(
        _ cluster: String, point: UInt64?, isConfirmed: Bool
    ) async throws(CordwoodError) -> Cordwood_V1_RestoreClusterResponse {
        var request = Cordwood_V1_RestoreClusterRequest()
        (request.cluster, request.confirmed) = (cluster, isConfirmed)
        if let point { request.point = point }
        return try await servers.call { server, options in
            try await server.cluster.restoreCluster(request, options: options)
        }
    }

    /// Declares the cluster the only one that uses its folder and those of its ancestors.
    package func adoptBucket() async throws(CordwoodError) {
        _ = try await servers.call { server, options in
            try await server.cluster.adoptBucket(.init(), options: options)
        }
    }

    /// Declares that a cluster no longer needs the objects of this one.
    package func releaseHeir(_ cluster: String) async throws(CordwoodError) {
        var request = Cordwood_V1_ReleaseHeirRequest()
        request.cluster = cluster
        _ = try await servers.call { server, options in
            try await server.cluster.releaseHeir(request, options: options)
        }
    }
}
