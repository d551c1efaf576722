// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood cluster maintenance`.
struct ClusterMaintenanceCommand: Verb {
    /// Whether maintenance begins or ends.
    enum Switch: String, CaseIterable, ExpressibleByArgument { case on, off }

    static let configuration = CommandConfiguration(
        commandName: "maintenance", abstract: "Prepare a server for a stop, or end that.",
        usage: "cordwood cluster maintenance SERVER on|off [--wait] [options]",
        discussion: examples(
            "cordwood cluster maintenance two on --wait", "cordwood cluster maintenance 2 off",
            """
            SERVER is a number or name of cordwood cluster servers. While it is in maintenance, a server \
            leads no partitions, gets no new replicas and keeps those that it has. It is refused if a \
            partition would have no majority without the server. "off" also ends cordwood cluster drain.
            """))

    @Argument(help: "The server.")
    var server: String

    @Argument(help: "on or off.")
    var state: Switch

    @Flag(help: "With on: wait until the server leads no partitions.")
    var wait = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { try waiting.check(isWaiting: wait) }

    func perform(in session: Session) async throws {
        let number = try await connection.withClient(in: session) { client in
            let number = try await client.setMode(state == .on ? .maintenance : .open, of: server)
            guard wait, state == .on else { return number }
            let handover = ClusterWait(
                session: session, options: waiting, outageMax: connection.timeout)
            try await handover.run {
                let count = try await handover.server(number, in: .maintenance, client)?.leaderCount
                guard let count, count > 0 else { return nil }
                return RemainingWork(
                    "server \(number) leads \(HumanText.noun(count, "partition"))", count: count,
                    partitions: [], in: try await client.clusterStatus())
            }
            return number
        }
        session.console.say(
            state == .on ? "server \(number) is in maintenance" : "server \(number) is in use")
    }
}

/// `cordwood cluster drain`.
struct ClusterDrainCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Move the replicas of a server to others.",
        usage: "cordwood cluster drain SERVER [--wait] [options]",
        discussion: examples(
            "cordwood cluster drain two --wait", "cordwood cluster drain 2",
            """
            This works as well for a server whose machine is lost. cordwood cluster maintenance SERVER \
            off takes a server back into use. --wait shows the bytes that are left, and exits with \
            status 6 and the reason if the replicas cannot move.
            """))

    @Argument(help: "The server's number or name.")
    var server: String

    @Flag(help: "Wait until the server has no replicas.")
    var wait = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { try waiting.check(isWaiting: wait) }

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            let number = try await client.setMode(.draining, of: server)
            func summary(_ count: Int) -> String {
                "server \(number) has "
                    + (count > 0 ? "\(HumanText.noun(count, "replica")) to move" : "no replicas")
            }
            guard wait else {
                let found = try await client.listServers().first { $0.number == number }
                return session.console.say(summary(found?.replicaCount ?? 0))
            }
            let drain = ClusterWait(
                session: session, options: waiting, outageMax: connection.timeout)
            try await drain.run {
                let count = try await drain.server(number, in: .draining, client)?.replicaCount
                guard let count, count > 0 else { return nil }
                let partitions = try await client.listPendingPartitions()?.filter {
                    ($0.servers + $0.leavingServers).contains(number)
                }
                return RemainingWork(
                    summary(count), count: count, partitions: partitions, from: number,
                    in: try await client.clusterStatus())
            }
            session.console.say(summary(0))
        }
    }
}

/// `cordwood cluster remove`.
struct ClusterRemoveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a server without replicas for good.",
        usage: "cordwood cluster remove SERVER [--yes] [options]",
        discussion: examples(
            "cordwood cluster remove two", "cordwood cluster remove 2 --yes",
            """
            Drain the server first. Its data directory cannot be used in the cluster afterwards: with an \
            empty one the machine joins as a new server. If no other server has the same certificate, the \
            cluster refuses its key from then on.
            """))

    @Argument(help: "The server's number or name.")
    var server: String

    @Flag(help: "Do not ask.")
    var yes = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        if !yes {
            try await Confirmation.ask(
                "This removes the server \(Listing.printable(server)) from its cluster for good.",
                name: server,
                repeated: "cordwood cluster remove \(Listing.printable(server)) --yes",
                session)
        }
        let (number, key) = try await connection.withClient(in: session) { client in
            try await client.removeServer(server)
        }
        session.console.say("server \(number) was removed")
        switch key {
        case nil: break
        case .refused: session.console.say("the key of its certificate is refused")
        case .shared:
            session.console.say(
                "other servers have the same certificate, so its key is still accepted")
        case .unknown:
            session.console.say(
                "its key is not known, and still accepted: see cordwood cert refuse --help")
        }
    }
}

/// `cordwood cluster move`.
struct ClusterMoveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "move", abstract: "Move a partition to other servers.",
        usage: "cordwood cluster move TOPIC PARTITION --to SERVERS [--wait] [options]",
        discussion: examples(
            "cordwood cluster move orders 0 --to 2,3,4",
            "cordwood cluster move orders 1 --to two,one,four",
            """
            Name as many servers as the partition has replicas; the first one should lead. The \
            partition takes records while its leader copies the earlier ones. The topic setting \
            "replicas" changes the number.
            """))

    @Argument(help: "The topic.")
    var topic: String

    @Argument(help: "The partition's number.")
    var partition: Int

    @Option(
        help: ArgumentHelp(
            "The servers by number or name, separated by commas.", valueName: "servers"))
    var to: String

    @Flag(help: "Wait until the partition has moved.")
    var wait = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { try waiting.check(isWaiting: wait) }

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            let servers = try await client.movePartition(
                topic, partition: partition,
                to: to.split(separator: ",", omittingEmptySubsequences: false).map(String.init))
            let name = "\(topic)-\(partition)"
            session.console.say("\(name) moves to \(Self.list(servers))")
            guard wait else { return }
            let move = ClusterWait(
                session: session, options: waiting, outageMax: connection.timeout)
            try await move.awaitMoves(of: [(topic, partition)], client) { found in
                guard Set(found.servers) != Set(servers) else { return }
                throw move.failure(
                    "\(name) moves to \(Self.list(found.servers)) instead",
                    .init(
                        reason: "another command or the controller has replaced the move",
                        remedy: "cordwood cluster status"))
            }
            session.console.say("\(name) has moved")
        }
    }

    private static func list(_ servers: [Int]) -> String {
        servers.map(String.init).joined(separator: ", ")
    }
}
