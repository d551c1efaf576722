// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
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

    /// Says what a restore point brings back, and begins to restore it if the request confirms that.
    package func restoreCluster(
        _ request: Cordwood_V1_RestoreClusterRequest
    ) async throws(CordwoodError) -> Cordwood_V1_RestoreClusterResponse {
        try await servers.call { server, options in
            try await server.cluster.restoreCluster(request, options: checking(options))
        }
    }

    /// Ends the restore that is under way; returns whether there was one.
    package func abortRestore() async throws(CordwoodError) -> Bool {
        try await servers.call { server, options in
            try await server.cluster.abortRestore(.init(), options: options)
        }.aborted
    }

    /// Checks the objects of the next partitions.
    package func verifyObjects(
        _ request: Cordwood_V1_VerifyObjectsRequest
    ) async throws(CordwoodError) -> Cordwood_V1_VerifyObjectsResponse {
        try await servers.read { server, options in
            try await server.cluster.verifyObjects(request, options: checking(options))
        }
    }

    /// The options of a call that checks objects, which may have to read a whole segment.
    private func checking(_ options: CallOptions) -> CallOptions {
        var options = options
        options.timeout = max(configuration.requestTimeout, .seconds(600))
        return options
    }
}
