// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient

/// `cordwood cluster servers`.
struct ClusterServersCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "servers", abstract: "List the servers of the cluster.",
        discussion: examples(
            "cordwood cluster servers", "cordwood cluster servers -o json",
            """
            NUMBER is the Kafka broker id. A server is connected, silent (not responding), or down \
            (unreachable from the queried server).
            """))

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let servers = try await connection.withClient(in: session) { client in
            try await client.listServers()
        }
        let listing = Listing(servers.map(Self.fields))
        try await session.output.write(listing.text(as: output.format))
    }

    static func fields(of server: ClusterServer) -> [Listing.Field] {
        func bytes(_ count: UInt64) -> JSON {
            server.disk == nil ? .null : .number(Int64(clamping: count))
        }
        let free = server.disk.map { disk in
            "\(disk), \(HumanText.bytes(Double(server.diskFreeBytes))) free"
        }
        return [
            .count("number", server.number), .text("name", server.name),
            .text("state", server.state), .text("mode", server.mode.rawValue),
            .text("rack", server.rack),
            .text("version", server.version), .count("replicas", server.replicaCount),
            .count("leaders", server.leaderCount),
            Listing.Field(
                name: "disk", json: .text(server.disk), text: free ?? "-", isNumber: false),
            .hidden("disk_free_bytes", bytes(server.diskFreeBytes)),
            .hidden("disk_total_bytes", bytes(server.diskTotalBytes)),
            .text("grpc", server.grpcAddress), .text("kafka", server.kafkaAddress),
            .text("peers", server.peersAddress),
        ]
    }
}
