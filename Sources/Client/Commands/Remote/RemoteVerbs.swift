// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

internal import struct ClusterCore.StoreID

/// The subcommands of `cordwood remote` that call a cluster, and the queries that they share.
package enum RemoteVerbs {
    package static let all: [any ParsableCommand.Type] = [
        RemoteStatusCommand.self, RemotePointsCommand.self, RemoteVerifyCommand.self,
        RemoteAdoptCommand.self, RemoteReleaseCommand.self, RemoteReplaceCommand.self,
        RemoteAbandonCommand.self,
    ]

    /// The id of a cluster as servers spell it, from an id or from the name of another cluster.
    static func clusterID(_ text: String, _ client: CordwoodClient) async throws -> String {
        if let id = StoreID(text: text) { return id.text }
        guard !text.isEmpty else { throw Fault.noStoredCluster(named: text) }
        let others = try await client.storedClusters(matching: text, limit: 1).filter {
            !$0.current
        }
        return try StoreID(named: text, among: others.compactMap { StoreID(text: $0.cluster) }).text
    }

    /// Returns the state of object storage; throws if the cluster has none.
    static func status(_ client: CordwoodClient) async throws -> Cordwood_V1_RemoteStatus {
        guard let remote = try await client.clusterStatus().remote else {
            throw Fault(
                .invalidSetting, "the cluster has no bucket",
                hint: "Set remote.bucket on all servers.")
        }
        return remote
    }
}

/// `cordwood remote status`.
struct RemoteStatusCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the newest restore point, uploads and failures.",
        discussion: examples(
            "cordwood remote status", "cordwood remote status -o json",
            """
            The loss window is the period whose records a restore may lose. The backlog counts \
            closed segments that wait for their upload. `cordwood cluster status` has the remedies.
            """))

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let status = try await connection.withClient(in: session) { client in
            try await RemoteVerbs.status(client)
        }
        try await session.output.write(
            output.format == .table
                ? RemoteText.text(of: status) : RemoteText.json(of: status).text + "\n")
    }
}

/// `cordwood remote points`.
struct RemotePointsCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "points",
        abstract: "List the clusters in the bucket and their restore points.",
        usage: "cordwood remote points [CLUSTER] [options]",
        discussion: examples(
            "cordwood remote points",
            "cordwood remote points 5f0c9a7e31d24b68a1c3e07d9b46f281 --limit 100 -o json",
            """
            Any cluster with the same remote.bucket and remote.prefix can be asked, also a new one. \
            The heirs of a cluster were restored from it, and still need its objects.
            """))

    @Argument(help: "The id or the name of a cluster. (default: all)")
    var cluster: String?

    @Option(help: ArgumentHelp("The most points of each cluster, up to 1000.", valueName: "count"))
    var limit = 10

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard 1...1000 ~= limit else { throw Fault(.invalidUsage, "--limit must be 1 to 1000") }
    }

    func perform(in session: Session) async throws {
        let clusters = try await connection.withClient(in: session) { client in
            try await client.storedClusters(matching: cluster, limit: limit)
        }
        let objects = clusters.map(RemoteText.json)
        switch output.format {
        case .table:
            if clusters.isEmpty { session.console.say("the bucket has no clusters") }
            try await session.output.write(RemoteText.text(of: clusters))
        case .json: try await session.output.write(Listing.array(objects))
        case .jsonl: try await session.output.write(objects.map { $0.text + "\n" }.joined())
        }
    }
}

extension CordwoodClient {
    /// Lists one cluster in the bucket, or all clusters for `nil`, with the newest restore points.
    fileprivate func storedClusters(matching cluster: String?, limit: Int) async throws
        -> [Cordwood_V1_StoredCluster]
    {
        var request = Cordwood_V1_ListRestorePointsRequest()
        request.cluster = cluster ?? ""
        request.limit = Int32(clamping: limit)
        return try await read(request).clusters
    }
}
