// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood members list`.
struct MembersListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the members known to the server.",
        discussion: examples(
            "cordwood members list", "cordwood members list --status failed -o json",
            """
            A member is alive, leaving, left or failed. SINCE is the time since this server \
            observed that status. GRPC is empty for members that are not Cordwood servers or \
            advertise no remotely reachable address.
            """))

    @Option(
        help: ArgumentHelp("Only members with this status; may be repeated.", valueName: "status"),
        transform: MemberStatusText.option)
    var status: [ClusterMember.Status] = []

    @Flag(name: .shortAndLong, help: "Keep printing changes until Ctrl-C.")
    var follow = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        if follow, !status.isEmpty {
            throw Fault(
                .invalidUsage, "--follow and --status cannot be used together",
                hint: "Omit --status.")
        }
    }

    func perform(in session: Session) async throws {
        guard !follow else { return try await watch(in: session) }
        let known = try await connection.withClient(in: session) { client in
            try await client.listMembers(statuses: status)
        }
        if known.gossip.state != "running" {
            let detail = known.gossip.detail.isEmpty ? "" : ": \(known.gossip.detail)"
            session.console.say("gossip is \(known.gossip.state)\(Listing.printable(detail))")
        }
        let now = session.now()
        let listing = Listing(known.members.map { MemberRows.fields(of: $0, now: now) })
        try await session.output.write(listing.text(as: output.format))
    }

    private func watch(in session: Session) async throws {
        let format = output.format
        do {
            try await connection.withClient(in: session) { client in
                try await LineFeed<ClusterMemberChange>.run { feed in
                    try await client.watchMembers(onChange: feed)
                } write: { change in
                    let line = MemberRows.line(of: change, at: session.now(), as: format)
                    try await session.output.write(line)
                }
            }
        } catch  where Task.isCancelled && !(error is Output.ReaderIsGone) {
            // Ctrl-C ends `--follow`, and is not an error.
        }
    }
}

/// The status of a member as typed.
enum MemberStatusText {
    /// Parses the value of an option.
    static func option(_ text: String) throws -> ClusterMember.Status {
        let status = ClusterMember.Status(rawValue: text.lowercased())
        guard [.alive, .leaving, .left, .failed].contains(status) else {
            throw ValidationError(
                "the status must be alive, leaving, left or failed, not '\(text)'")
        }
        return status
    }
}

/// Passes elements from a callback to an asynchronous writer, in order.
enum LineFeed<Element: Sendable> {
    /// The limit for buffered elements; above it the oldest are dropped.
    private static var waitingMax: Int { 4096 }

    /// Runs `source`, and writes all its elements.
    ///
    /// - Throws: Errors of `source` or `write`.
    static func run(
        _ source: @escaping @Sendable (@escaping @Sendable (Element) -> Void) async throws -> Void,
        write: @escaping @Sendable (Element) async throws -> Void
    ) async throws {
        let (elements, continuation) = AsyncStream<Element>.makeStream(
            bufferingPolicy: .bufferingNewest(waitingMax))
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                defer { continuation.finish() }
                try await source { continuation.yield($0) }
            }
            group.addTask {
                for await element in elements { try await write(element) }
            }
            // The first failure cancels the other task.
            while try await group.next() != nil {}
        }
    }
}
