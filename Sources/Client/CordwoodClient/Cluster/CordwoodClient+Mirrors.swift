// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
package import LogAPI

// The administration of mirrors; cluster_service.proto describes the calls.
extension CordwoodClient {
    /// The least timeout of a call that waits for a source or for many changes.
    private static let mirrorTimeoutMin = Duration.seconds(600)

    /// Adds a mirror, or replaces its patterns.
    package func addMirror(
        _ name: String, topics: [String], groups: [String], isDryRun: Bool
    ) async throws(CordwoodError) -> Cordwood_V1_AddMirrorResponse {
        var request = Cordwood_V1_AddMirrorRequest()
        (request.name, request.dryRun) = (name, isDryRun)
        (request.topics, request.groups) = (topics, groups)
        return try await callPatiently { try await $0.cluster.addMirror(request, options: $1) }
    }

    /// Returns the progress of one mirror, or of all.
    package func listMirrors(
        named name: String? = nil
    ) async throws(CordwoodError) -> [Cordwood_V1_MirrorProgress] {
        var request = Cordwood_V1_ListMirrorsRequest()
        request.name = name ?? ""
        return try await servers.read { try await $0.cluster.listMirrors(request, options: $1) }
            .mirrors
    }

    package func pauseMirror(_ name: String) async throws(CordwoodError) {
        var request = Cordwood_V1_PauseMirrorRequest()
        request.name = name
        _ = try await servers.call { try await $0.cluster.pauseMirror(request, options: $1) }
    }

    /// Continues a mirror; with `accepts`, also its partitions that are stale or overtaken.
    package func resumeMirror(_ name: String, accepts: Bool) async throws(CordwoodError) {
        var request = Cordwood_V1_ResumeMirrorRequest()
        (request.name, request.accept) = (name, accepts)
        _ = try await servers.call { try await $0.cluster.resumeMirror(request, options: $1) }
    }

    /// Removes a mirror, whose promoted topics stay; returns the names of the deleted topics.
    ///
    /// - Parameter confirmed: The only topics that may be deleted; empty for no restriction.
    package func removeMirror(
        _ name: String, deletesTopics: Bool, confirmed: [String]
    ) async throws(CordwoodError) -> [String] {
        var request = Cordwood_V1_RemoveMirrorRequest()
        (request.name, request.deleteTopics) = (name, deletesTopics)
        request.confirmedTopics = confirmed
        return try await callPatiently { try await $0.cluster.removeMirror(request, options: $1) }
            .deletedTopics
    }

    /// Imports the offsets of the groups that match patterns, or else of the mirror's groups.
    package func syncMirror(
        _ name: String, groups: [String]
    ) async throws(CordwoodError) -> Cordwood_V1_SyncMirrorResponse {
        var request = Cordwood_V1_SyncMirrorRequest()
        (request.name, request.groups) = (name, groups)
        return try await callPatiently { try await $0.cluster.syncMirror(request, options: $1) }
    }

    /// Promotes the topics that match patterns, and returns their last status as mirrors.
    package func promoteTopics(
        _ patterns: [String], isForced: Bool, gap: Int64, isDryRun: Bool
    ) async throws(CordwoodError) -> [Cordwood_V1_MirrorTopic] {
        var request = Cordwood_V1_PromoteTopicsRequest()
        (request.topics, request.dryRun) = (patterns, isDryRun)
        (request.force, request.gap) = (isForced, gap)
        return try await callPatiently { try await $0.cluster.promoteTopics(request, options: $1) }
            .topics
    }

    /// Reads the access rules of a source.
    package func listMirrorRules(
        of name: String
    ) async throws(CordwoodError) -> Cordwood_V1_ListMirrorRulesResponse {
        var request = Cordwood_V1_ListMirrorRulesRequest()
        request.name = name
        return try await callPatiently {
            try await $0.cluster.listMirrorRules(request, options: $1)
        }
    }

    /// Makes a call that may outlast the request timeout.
    private func callPatiently<Answer>(
        _ body: (ServerConnection, CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        try await servers.call { server, options in
            var options = options
            options.timeout = max(configuration.requestTimeout, Self.mirrorTimeoutMin)
            // The long timeout is not for a server that is gone.
            options.waitForReady = false
            return try await body(server, options)
        }
    }
}
