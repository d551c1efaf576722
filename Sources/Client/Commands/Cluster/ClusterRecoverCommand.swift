// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient

internal import enum ClusterCore.TopicName

/// `cordwood cluster recover`.
struct ClusterRecoverCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Recover from the permanent loss of a majority or the only voter.",
        usage: "cordwood cluster recover [SERVER...] [--yes] [options]",
        discussion: examples(
            "cordwood cluster recover", "cordwood cluster recover two three --yes",
            """
            Without --yes, the command only reports what would be lost with the servers that are \
            down. With --yes, partitions resume from the most up-to-date surviving replicas, and \
            the specified servers are permanently removed: they can rejoin only with an empty data \
            directory. Records stored only on those servers are lost. If their disks are still \
            readable, restart the servers instead.
            """))

    @Argument(help: "The numbers or names of the lost servers.")
    var servers: [String] = []

    @Flag(help: "Permanently remove the servers and accept the data loss.")
    var yes = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let (losses, names) = try await connection.withClient(in: session) { client in
            // Asked before the recovery, which removes the lost servers.
            let names = try await client.listServers().map { ($0.number, $0.name) }
            return (
                try await client.recoverCluster(without: servers, isConfirmed: yes),
                Dictionary(names) { $1 }
            )
        }
        try await session.output.write(
            RecoveryText.text(of: losses, names: names, isDone: yes))
    }
}

/// Formats the losses of a cluster.
enum RecoveryText {
    static func text(of losses: ClusterLosses, names: [Int: String], isDone: Bool) -> String {
        var lines: [String] = []
        let servers = losses.servers.map { number in
            "server \(number)" + (names[number].map { " (\(Listing.printable($0)))" } ?? "")
        }.joined(separator: ", ")
        if !losses.servers.isEmpty { lines.append("\(isDone ? "given up" : "down"): \(servers)") }
        if let controller = losses.controller {
            lines.append(
                "topics and servers: resume from server \(controller), and may lack the "
                    + "latest changes")
        }
        lines += losses.missingInBucket.map { "missing in the bucket: \(Listing.printable($0))" }
        if !losses.topicsOnlyInBucket.isEmpty {
            lines.append(
                "topics that only the bucket has: \(HumanText.list(losses.topicsOnlyInBucket)); to "
                    + "keep them, restore into a new cluster instead: cordwood cluster restore")
        }
        // The internal topics have the committed offsets.
        let groups = losses.partitions.filter {
            $0.topic.hasPrefix(TopicName.internalPrefix) && $0.source != nil && !$0.isDamaged
        }
        lines += losses.partitions.filter { !groups.contains($0) }.map(line)
        let sources = Set(groups.compactMap(\.source)).sorted().map { "server \($0)" }
        if !sources.isEmpty {
            lines.append(
                "consumer groups: resume from \(sources.joined(separator: ", ")), and may "
                    + "lack the latest committed offsets")
        }
        let isLess = losses.controller != nil || !losses.partitions.isEmpty
        if !isLess {
            lines.append("nothing is lost: each partition has a majority of its replicas")
        }
        if !isDone { lines += advice(losses, isLess: isLess) }
        return lines.joined(separator: "\n") + "\n"
    }

    private static func advice(_ losses: ClusterLosses, isLess: Bool) -> [String] {
        guard isLess else {
            let drains = losses.servers.map { "  cordwood cluster drain \($0)" }
            return drains.isEmpty
                ? []
                : ["", "If these servers are permanently lost, move their replicas:"] + drains
        }
        let numbers = losses.servers.map { "\($0) " }.joined()
        return [
            "", "Nothing was changed. If these servers are permanently lost:",
            "  cordwood cluster recover \(numbers)--yes",
        ]
    }

    private static func line(_ loss: ClusterLosses.Partition) -> String {
        let name = "\(Listing.printable(loss.topic))-\(loss.number)"
        guard !loss.isFromBucket else {
            return "\(name): resumes from the newest restore point in the bucket at offset "
                + "\(loss.endOffset), and later records are lost"
        }
        guard let source = loss.source else {
            return "\(name): all records are lost, because no replica remains"
        }
        guard !loss.isDamaged else {
            return
                "\(name): cannot be recovered, because the replica on server \(source) is "
                + "damaged; stop that server, run `cordwood debug repair` on its data "
                + "directory, start it, and repeat this command"
        }
        let left = "\(loss.remainingServers.count) of \(loss.replicaCount) replicas left"
        return "\(name): resumes from server \(source) at offset \(loss.endOffset), and later "
            + "records are lost; \(left)"
    }
}
