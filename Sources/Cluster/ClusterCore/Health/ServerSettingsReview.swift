// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Finds settings that are valid on each server, but do not work together in a cluster.
///
/// Only servers that have answered are compared: a lost server's address may belong to its
/// replacement, and its file may have been corrected.
public struct ServerSettingsReview: Sendable {
    /// The name of the shared setting that may differ, as long as no topic exceeds it.
    public static let recordLimitName = "limits.record"

    private struct Server {
        var number: UInt32
        var start: ServerStart?
        var settings: [TopicOverride]

        var listenerNames: [String] { settings.compactMap { NamedListener.name(inKey: $0.name) } }

        func value(of name: String) -> String? { settings.first { $0.name == name }?.value }
    }

    private let survey: ClusterSurvey
    private let servers: [Server]

    init(of survey: ClusterSurvey) {
        self.survey = survey
        servers = survey.numbers.compactMap { number in
            survey.report(of: number).map {
                Server(
                    number: number, start: survey.cluster.server(number)?.start,
                    settings: $0.sharedSettings)
            }
        }
    }

    var problems: [ClusterProblem] {
        let ports: [(String, String, KeyPath<ServerStart, String>)] = [
            ("gRPC", "listen.grpc", \.grpcAddress), ("Kafka", "listen.kafka", \.kafkaAddress),
        ]
        let addresses = ports.flatMap { name, key, path in
            let groups = grouped { $0.start?[keyPath: path].lowercased() }
            return sharedAddresses(groups, name, key) + unreachableAddresses(groups, name, key)
        }
        return addresses + namedListeners + missingRacks + differingSettings + lowRecordLimits
            + usersWithTokenPrefixes
    }

    /// The problems of the named Kafka listeners that any server has in its settings.
    private var namedListeners: [ClusterProblem] {
        // A lone server tells clients its own address, registered or not.
        guard survey.cluster.servers.count > 1 else { return [] }
        let names = Set(servers.flatMap(\.listenerNames)).sorted()
        return names.flatMap { name -> [ClusterProblem] in
            let groups = grouped { server in
                server.start.map { start in
                    start.namedListeners.first { $0.name == name }?.address.lowercased() ?? ""
                }
            }
            guard groups.contains(where: { !$0.value.isEmpty }) else { return [unregistered(name)] }
            let (title, key) = ("Kafka (\(name))", NamedListener.keyPrefix + name)
            return sharedAddresses(groups, title, key) + unreachableAddresses(groups, title, key)
        }
    }

    private func unregistered(_ name: String) -> ClusterProblem {
        let level = ClusterState.listenersLevel
        let remedy =
            survey.cluster.featureLevel < level
            ? "Named listeners need feature level \(level). Upgrade all servers, and raise "
                + "cluster.feature_level_max where it is set."
            : "Set \(NamedListener.keyPrefix)\(name).advertise to an address that clients can reach."
        return ClusterProblem(
            .unreachableAddress, isWarning: true,
            "no server has registered the Kafka listener \(name): its clients see only the server "
                + "that they connect to",
            remedy: remedy,
            servers: servers.filter { $0.listenerNames.contains(name) }.map(\.number))
    }

    private typealias Group = (value: String, servers: [UInt32])

    /// The servers by a value, in the order of their first server; those without one are left out.
    private func grouped(by value: (Server) -> String?) -> [Group] {
        var groups: [Group] = []
        for server in servers {
            guard let value = value(server) else { continue }
            if let index = groups.firstIndex(where: { $0.value == value }) {
                groups[index].servers.append(server.number)
            } else {
                groups.append((value, [server.number]))
            }
        }
        return groups
    }

    private func sharedAddresses(
        _ groups: [Group], _ name: String, _ key: String
    ) -> [ClusterProblem] {
        groups.filter { !$0.value.isEmpty && $0.servers.count > 1 }.map { address, servers in
            ClusterProblem(
                .sameAddress,
                "\(ClusterSurvey.list(servers)) advertise the same \(name) address \(address), so "
                    + "clients cannot reach the leader of every partition",
                remedy: "Set \(key).advertise to a unique address on each server.",
                servers: servers)
        }
    }

    /// The servers that fewer clients can reach than another server.
    private func unreachableAddresses(
        _ groups: [Group], _ name: String, _ key: String
    ) -> [ClusterProblem] {
        let advertised = groups.filter { !$0.value.isEmpty }
        guard !advertised.isEmpty else { return [] }
        let isRemote = advertised.contains { !Self.isLocal($0.value) }
        return groups.filter { $0.value.isEmpty || isRemote && Self.isLocal($0.value) }.map {
            let fault =
                $0.value.isEmpty
                ? "no \(name) address is advertised by \(ClusterSurvey.list($0.servers))"
                : "the \(name) address \($0.value) of \(ClusterSurvey.list($0.servers)) cannot be "
                    + "reached from other machines"
            return ClusterProblem(
                .unreachableAddress, isWarning: true,
                "\(fault), unlike other servers: clients cannot reach every partition's leader",
                remedy:
                    "Set \(key).address or \(key).advertise to an address that clients can reach.",
                servers: $0.servers)
        }
    }

    /// Whether an address leads a client to its own machine.
    private static func isLocal(_ address: String) -> Bool {
        guard let host = HostPort(address)?.host else { return false }
        let parts = host.split(separator: ".")
        return ["localhost", "::1", "::", "0.0.0.0"].contains(host)
            || parts.first == "127" && parts.allSatisfy { UInt8($0) != nil }
    }

    private var missingRacks: [ClusterProblem] {
        let racks = grouped { $0.start?.rack }
        guard racks.count > 1, let missing = racks.first(where: \.value.isEmpty) else { return [] }
        return [
            ClusterProblem(
                .settingsDiffer, isWarning: true,
                "node.rack is not set on \(ClusterSurvey.list(missing.servers)), unlike other "
                    + "servers: replicas of one partition may share a rack unnoticed",
                remedy: "Set node.rack on all servers, or on none.", servers: missing.servers)
        ]
    }

    private var differingSettings: [ClusterProblem] {
        let names = Set(servers.flatMap { $0.settings.map(\.name) }).sorted()
        return names.filter { $0 != Self.recordLimitName }.compactMap { name in
            let groups = grouped { $0.value(of: name) }
            guard groups.count > 1 else { return nil }
            let values = groups.map {
                "\($0.value.isEmpty ? "not set" : $0.value) on \(ClusterSurvey.list($0.servers))"
            }
            return ClusterProblem(
                .settingsDiffer, isWarning: true,
                "\(name) differs between servers: \(values.joined(separator: "; "))",
                remedy: "Give \(name) the same value on all servers.",
                servers: groups.flatMap(\.servers).sorted())
        }
    }

    /// The password users from before their issuer was configured; new ones cannot have its prefix.
    private var usersWithTokenPrefixes: [ClusterProblem] {
        let names = Set(servers.flatMap { $0.settings.map(\.name) }).sorted()
        let keys = names.filter { $0.hasPrefix("auth.issuers.") && $0.hasSuffix(".prefix") }
        return keys.flatMap { key in
            grouped { $0.value(of: key) }.compactMap { prefix, servers -> ClusterProblem? in
                let users = survey.cluster.access.users.map(\.name)
                    .filter { $0.utf8.starts(with: prefix.utf8) }
                // Without a prefix, sharing names is the purpose.
                guard prefix != "none", !users.isEmpty else { return nil }
                var problem = ClusterProblem(
                    .settingsDiffer, isWarning: true,
                    "password users begin with \(prefix), which is \(key), and share their rules "
                        + "and quotas with the users of tokens: \(ClusterSurvey.list(users))",
                    remedy: "Replace these users by ones with other names, or change \(key).",
                    servers: servers)
                problem.name = "shared-prefix"
                return problem
            }
        }
    }

    private var lowRecordLimits: [ClusterProblem] {
        // Unrecorded defaults are each server's own, which its start has checked against its limit.
        var smallest = TopicSettings()
        smallest.messageBytesMax = 0
        let defaults = TopicDefaults(of: survey.cluster, configured: TopicDefaults(smallest))
        let topics = survey.cluster.topics.filter { !TopicName.isInternal($0.name) }
            .map { (name: $0.name, bytes: defaults.settings(of: $0).values.messageBytesMax) }
        return grouped { $0.value(of: Self.recordLimitName) }.compactMap { value, servers in
            guard let limit = Quantity.bytes(value) else { return nil }
            let larger = topics.filter { $0.bytes > limit }
            guard let needed = larger.map(\.bytes).max() else { return nil }
            return ClusterProblem(
                .settingsDiffer, isWarning: true,
                "\(Self.recordLimitName) is \(value) on \(ClusterSurvey.list(servers)), less than "
                    + "max.message.bytes of \(ClusterSurvey.list(larger.map(\.name))): large "
                    + "batches may be refused there",
                remedy: "Raise \(Self.recordLimitName) to \(Quantity.text(bytes: Int64(needed))), "
                    + "or lower max.message.bytes.", servers: servers)
        }
    }
}
