// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import LogAPI

/// `cordwood topic list`.
struct TopicListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List topics.",
        discussion: examples(
            "cordwood topic list", "cordwood topic list -o json",
            """
            BYTES is the size of one replica of each partition. It omits the UNKNOWN-PARTITIONS, \
            whose servers do not respond.
            """))

    @Flag(help: "Omit the sizes, for which the leaders of all partitions are asked.")
    var brief = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let topics = try await connection.withClient(in: session) { client in
            try await brief ? client.listTopics() : client.listTopicsWithStatistics()
        }
        if topics.isEmpty, output.format == .table {
            session.console.say("no topics; create one with: cordwood topic create NAME")
        }
        let rows = topics.map { TopicRow($0).fields + (brief ? [] : Self.size($0.statistics)) }
        try await session.output.write(Listing(rows).text(as: output.format))
    }

    /// The size of a topic; a dash or null if the server's release does not report it.
    private static func size(_ statistics: Cordwood_V1_TopicStatistics?) -> [Listing.Field] {
        let unknown = Int(statistics?.unreachablePartitions ?? 0)
        return [
            statistics.map { .bytes("bytes", $0.sizeBytes) } ?? GroupRows.number("bytes", nil),
            .exceptionalCount("unknown_partitions", unknown),
        ]
    }
}
