// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults

/// `cordwood members`.
package struct MembersCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "members",
        abstract: "Manage gossip members, and send events and queries.",
        discussion: examples(
            "cordwood members list",
            "cordwood members join 10.0.0.7:8401",
            """
            Servers discover and monitor each other with Serf's gossip protocol, so Serf agents \
            can join them. These commands run on the specified server, or on the local one by \
            default.
            """),
        subcommands: [
            MembersListCommand.self, MembersJoinCommand.self, MembersLeaveCommand.self,
            MembersForceLeaveCommand.self, MembersEventCommand.self, MembersQueryCommand.self,
            MembersKeysCommand.self, MembersRoundTripCommand.self,
            MembersReachabilityCommand.self,
        ])

    package init() {}
}

/// `cordwood members join`.
struct MembersJoinCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "join",
        abstract: "Join the server to a gossip cluster through existing members.",
        usage: "cordwood members join ADDRESS... [options]",
        discussion: examples(
            "cordwood members join 10.0.0.7:8401",
            "cordwood members join seeds.example.org --replay -o json",
            """
            The default port is 8401. A server joins gossip.seeds automatically, and rejoins after \
            losing contact with all members. Use this command for addresses that are not \
            configured.
            """))

    @Argument(help: ArgumentHelp("Gossip addresses of existing members.", valueName: "address"))
    var addresses: [String]

    @Flag(help: "Also deliver past user events.")
    var replay = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let outcome = try await connection.withClient(in: session) { client in
            try await client.joinMembers(addresses, replayEvents: replay)
        }
        for failure in outcome.failures {
            session.console.say("\(failure.address): \(Listing.printable(failure.reason))")
        }
        guard output.format != .table else {
            session.console.say("joined \(HumanText.noun(outcome.joined, "address", "addresses"))")
            return
        }
        let failures = outcome.failures.map { failure in
            JSON.object([
                .init("address", .string(failure.address)),
                .init("reason", .string(failure.reason)),
            ])
        }
        let object = JSON.object([
            .init("joined", .number(outcome.joined)), .init("failures", .array(failures)),
        ])
        try await session.output.write(object.text + "\n")
    }
}

/// `cordwood members leave`.
struct MembersLeaveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "leave", abstract: "Make the server leave gossip until it is restarted.",
        discussion: examples(
            "cordwood members leave", "cordwood members leave --server 10.0.0.7:8400 --yes",
            """
            The other members list it as left, not as failed. It stays in its cluster, and \
            continues to serve and replicate records. To take a server out of a cluster, use \
            `cordwood cluster drain` and `cordwood cluster remove`. A server that is stopped \
            leaves gossip automatically.
            """))

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let address = try connection.address(in: session)
        if !yes {
            try await Confirmation.ask(
                "This makes \(address) leave gossip until it is restarted.", name: "leave",
                repeated: "cordwood members leave --yes", session)
        }
        try await connection.withClient(in: session) { try await $0.leaveMembers() }
        session.console.say("\(address) has left gossip")
    }
}

/// `cordwood members force-leave`.
struct MembersForceLeaveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "force-leave", abstract: "Mark a failed member as left.",
        usage: "cordwood members force-leave NAME [--prune] [options]",
        discussion: examples(
            "cordwood members force-leave node-7",
            "cordwood members force-leave node-7 --prune",
            """
            Members try to reconnect to a failed member for a day, but not to one that has left. A \
            live member refutes the change and remains in the cluster.
            """))

    @Argument(help: "The member.")
    var name: String

    @Flag(help: "Remove the member immediately instead of listing it as left for a day.")
    var prune = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            try await client.forceLeave(name, prune: prune)
        }
        session.console.say("announced to all members that \(Listing.printable(name)) has left")
    }
}

/// `cordwood members event`.
struct MembersEventCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "event", abstract: "Send a user event to all members.",
        usage: "cordwood members event NAME [PAYLOAD | -] [options]",
        discussion: examples(
            "cordwood members event deploy v1.2.3",
            "cordwood members event deploy v1.2.3 --coalesce",
            """
            The name and payload are limited to 512 bytes. Cordwood servers only forward events; \
            Serf agents and your own programs can handle them.
            """))

    @Argument(help: "The event's name.")
    var name: String

    @Argument(help: "The payload; - reads it from standard input.")
    var payload: String?

    @Flag(help: "Members may drop all but the latest event of this name.")
    var coalesce = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let payload = try await MemberPayload.bytes(payload, in: session)
        try await connection.withClient(in: session) { client in
            try await client.sendEvent(name, payload: payload, coalesce: coalesce)
        }
        session.console.say(
            "sent \(Listing.printable(name)), \(HumanText.noun(payload.count, "byte"))")
    }
}

/// `cordwood members rtt`.
struct MembersRoundTripCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "rtt", abstract: "Estimate the round-trip time between members.",
        usage: "cordwood members rtt MEMBER [MEMBER] [options]",
        discussion: examples(
            "cordwood members rtt node-2", "cordwood members rtt node-2 node-3 -o json",
            """
            No packet is sent: the estimate is the distance between network coordinates, which \
            members compute from probe latencies. It converges within a few minutes.
            """))

    @Argument(help: "A member.")
    var member: String

    @Argument(help: "A second member. (default: the queried server)")
    var other: String?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let trip = try await connection.withClient(in: session) { client in
            try await client.roundTrip(from: member, to: other)
        }
        let row: [Listing.Field] = [
            .text("from", trip.from), .text("to", trip.to),
            Listing.Field(
                name: "rtt_ms", json: .decimal(trip.time.seconds * 1000),
                text: HumanText.milliseconds(trip.time), isNumber: true),
        ]
        guard output.format != .json else {
            let object = JSON.object(row.map { .init($0.name, $0.json) })
            return try await session.output.write(object.text + "\n")
        }
        try await session.output.write(Listing([row]).text(as: output.format))
    }
}

/// The payload of events and queries.
enum MemberPayload {
    /// Above the limit of any event or query, in bytes.
    private static let sizeMax = 9 << 10

    /// Returns the argument's bytes, or standard input for `-`; empty without an argument.
    static func bytes(_ argument: String?, in session: Session) async throws -> [UInt8] {
        guard argument == "-" else { return Array((argument ?? "").utf8) }
        return try await session.input.readAll(limit: sizeMax)
    }
}
