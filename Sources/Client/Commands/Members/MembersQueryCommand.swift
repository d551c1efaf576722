// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults
internal import Synchronization

/// `cordwood members query`.
struct MembersQueryCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "query", abstract: "Send a query to members and print their responses.",
        usage: "cordwood members query NAME [PAYLOAD | -] [options]",
        discussion: examples(
            "cordwood members query uptime", "cordwood members query load --tag role=db -o json",
            """
            Every member acknowledges the query, and members with a handler for it also respond. \
            Cordwood servers have no handlers; Serf agents use their event handlers. --wait sets \
            the timeout: by default 3.2 s for up to nine members, and longer for larger clusters.
            """))

    @Argument(help: "The query's name.")
    var name: String

    @Argument(help: "The payload; - reads it from standard input.")
    var payload: String?

    @Option(help: ArgumentHelp("Only this member; may be repeated.", valueName: "name"))
    var member: [String] = []

    @Option(
        help: ArgumentHelp(
            "Only members whose tag contains a match for this expression; may be repeated.",
            valueName: "tag=regex"),
        transform: TagFilter.init)
    var tag: [TagFilter] = []

    @Flag(help: "Do not request acknowledgements.")
    var noAck = false

    @Option(
        help: ArgumentHelp(
            "Number of other members that relay each response: 0 to 8.", valueName: "number"))
    var relay = 0

    @Option(
        help: ArgumentHelp("How long to wait for responses, up to 60s.", valueName: "duration"),
        transform: DurationText.duration)
    var wait: Duration?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    /// A filter for members: a tag, and a regular expression for its value.
    struct TagFilter: Sendable {
        var tag: String
        var expression: String

        init(_ text: String) throws {
            guard let pair = NameAndValue(text) else {
                throw ValidationError("expected tag=regex, such as role=^db$")
            }
            (tag, expression) = (pair.name, pair.value)
        }
    }

    func check() throws(Fault) {
        if Set(tag.map(\.tag)).count != tag.count {
            throw Fault(
                .invalidUsage, "a tag is specified twice",
                hint: "Combine both in one expression: a|b")
        }
    }

    func perform(in session: Session) async throws {
        var query = MemberQuery(name)
        query.payload = try await MemberPayload.bytes(payload, in: session)
        query.members = member
        query.tags = Dictionary(tag.map { ($0.tag, $0.expression) }) { $1 }
        query.wantsAcknowledgements = !noAck
        query.relayFactor = relay
        query.timeout = wait
        let answers = MemberAnswers()
        let asked = query
        try await connection.withClient(in: session) { client in
            try await client.queryMembers(asked) { answers.take($0) }
        }
        let listing = Listing(answers.rows)
        try await session.output.write(listing.text(as: output.format))
        let (acknowledged, answered) = answers.counts
        var said: [String] = []
        if !noAck { said.append(HumanText.noun(acknowledged, "acknowledgement")) }
        said.append(HumanText.noun(answered, "answer"))
        session.console.say(said.joined(separator: ", "))
    }
}

/// The responses to a query, by member.
final class MemberAnswers: Sendable {
    private struct Said {
        var hasAcknowledged = false
        var answer: [UInt8]?
    }

    private let said = Mutex<[String: Said]>([:])

    func take(_ news: MemberQuery.News) {
        said.withLock { said in
            switch news {
            case .acknowledged(let name): said[name, default: Said()].hasAcknowledged = true
            case .answered(let name, let payload): said[name, default: Said()].answer = payload
            }
        }
    }

    /// One row per member that responded, sorted by name.
    var rows: [[Listing.Field]] {
        said.withLock { said in
            said.sorted { $0.key < $1.key }.map { name, said in
                MemberRows.fields(
                    of: name, acknowledged: said.hasAcknowledged, answer: said.answer)
            }
        }
    }

    /// The numbers of acknowledgements and answers.
    var counts: (acknowledged: Int, answered: Int) {
        said.withLock { said in
            (said.values.count { $0.hasAcknowledged }, said.values.count { $0.answer != nil })
        }
    }
}

/// `cordwood members reachability`.
struct MembersReachabilityCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "reachability",
        abstract: "Test whether every member is reachable by gossip.",
        discussion: examples(
            "cordwood members reachability", "cordwood members reachability --wait 10s -o json",
            """
            Finds members that respond to probes but do not receive gossip messages. Exits with \
            status 5 if a member that is considered alive did not acknowledge in time.
            """))

    @Option(
        help: ArgumentHelp(
            "How long to wait for acknowledgements, up to 60s.", valueName: "duration"),
        transform: DurationText.duration)
    var wait: Duration?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let reached = Reached()
        try await connection.withClient(in: session) { client in
            try await client.checkReachability(timeout: wait) { reached.take($0) }
        }
        let rows = reached.rows
        let listing = Listing(rows.map { MemberRows.fields(of: $0.name, reachedAfter: $0.time) })
        try await session.output.write(listing.text(as: output.format))
        let silent = rows.filter { $0.time == nil }.map(\.name)
        guard silent.isEmpty else {
            throw Fault(
                .deadlineExceeded,
                "\(HumanText.noun(silent.count, "member")) of \(rows.count) did not acknowledge: "
                    + Listing.printable(silent.joined(separator: ", ")),
                hint: """
                    Retry with --wait 10s. A member that is down is marked as failed automatically.
                    """)
        }
        session.console.say("\(HumanText.noun(rows.count, "member")) acknowledged, none missing")
    }

    /// The members that were asked, and the time until each acknowledgement.
    private final class Reached: Sendable {
        private struct State {
            var began = ContinuousClock.now
            var times: [String: Duration?] = [:]
        }

        private let state = Mutex(State())

        func take(_ news: ReachabilityNews) {
            state.withLock { state in
                switch news {
                case .asked(let names):
                    state.began = .now
                    for name in names { state.times[name] = .some(nil) }
                case .acknowledged(let name):
                    state.times[name] = .some(.now - state.began)
                }
            }
        }

        var rows: [(name: String, time: Duration?)] {
            state.withLock { state in
                state.times.sorted { $0.key < $1.key }.map { (name: $0.key, time: $0.value) }
            }
        }
    }
}
