// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults

/// `cordwood cluster maintenance`.
struct ClusterMaintenanceCommand: Verb {
    /// Whether maintenance begins or ends.
    enum Switch: String, CaseIterable, ExpressibleByArgument { case on, off }

    static let configuration = CommandConfiguration(
        commandName: "maintenance", abstract: "Turn a server's maintenance mode on or off.",
        usage: "cordwood cluster maintenance SERVER on|off [--wait] [options]",
        discussion: examples(
            "cordwood cluster maintenance two on --wait", "cordwood cluster maintenance 2 off",
            """
            SERVER is a number or name listed by cordwood cluster servers. A server in maintenance \
            can be stopped safely: it leads no partitions and receives no new replicas, but keeps \
            its existing ones. The command fails if a partition would lose its majority without \
            the server. "off" also cancels cordwood cluster drain.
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
            state == .on ? "server \(number) is in maintenance" : "server \(number) is in service")
    }
}

/// `cordwood cluster drain`.
struct ClusterDrainCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Move all replicas off a server.",
        usage: "cordwood cluster drain SERVER [--wait] [options]",
        discussion: examples(
            "cordwood cluster drain two --wait", "cordwood cluster drain 2",
            """
            The server may be down or permanently lost. To return it to service, run cordwood \
            cluster maintenance SERVER off. --wait shows the remaining bytes; if the replicas \
            cannot move, it prints the reason and exits with status 6.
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
        commandName: "remove", abstract: "Permanently remove a drained server.",
        usage: "cordwood cluster remove SERVER [--yes] [options]",
        discussion: examples(
            "cordwood cluster remove two", "cordwood cluster remove 2 --yes",
            """
            Drain the server first. Its data directory cannot be reused in the cluster; with an \
            empty directory, the machine joins as a new server. The cluster refuses the server's \
            certificate key from then on, unless another server shares the certificate.
            """))

    @Argument(help: "The server's number or name.")
    var server: String

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        if !yes {
            try await Confirmation.ask(
                "This permanently removes server \(Listing.printable(server)) from its cluster.",
                name: server,
                repeated: "cordwood cluster remove \(ShellWord.quoted(server)) --yes",
                session)
        }
        let (number, key) = try await connection.withClient(in: session) { client in
            try await client.removeServer(server)
        }
        session.console.say("server \(number) was removed")
        switch key {
        case nil: break
        case .refused: session.console.say("its certificate key is now refused")
        case .shared:
            session.console.say(
                "other servers have the same certificate, so its key is still accepted")
        case .unknown:
            session.console.say(
                "its key is unknown and is still accepted: see cordwood cert refuse --help")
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
            Specify one server per replica; the first is the preferred leader. The partition \
            accepts writes while its leader copies existing records. To change the replication \
            factor, use the topic setting "replicas".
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
            session.console.say("\(name) is moving to \(Self.list(servers))")
            guard wait else { return }
            let move = ClusterWait(
                session: session, options: waiting, outageMax: connection.timeout)
            try await move.awaitMoves(of: [(topic, partition)], client) { found in
                guard Set(found.servers) != Set(servers) else { return }
                throw move.failure(
                    "\(name) is moving to \(Self.list(found.servers)) instead",
                    .init(
                        reason: "another command or the controller superseded the move",
                        remedy: "cordwood cluster status"))
            }
            session.console.say("\(name) has moved")
        }
    }

    private static func list(_ servers: [Int]) -> String {
        servers.map(String.init).joined(separator: ", ")
    }
}
