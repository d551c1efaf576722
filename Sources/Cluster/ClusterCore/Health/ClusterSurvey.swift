// SPDX-License-Identifier: Apache-2.0

/// A server's knowledge of its cluster, and the answers of the other servers.
///
///     reports of all servers ─┐
///     state of the cluster  ──┼──▶ health: problems, causes, remedies
///     members of gossip     ──┘
public struct ClusterSurvey: Sendable, Equatable {
    /// The answer of a server.
    public struct Answer: Sendable, Equatable {
        public var report: ServerReport
        /// Milliseconds by which the server's clock is ahead of the asker's.
        public var clockLead: Int64

        /// An answer with these values.
        public init(_ report: ServerReport, clockLead: Int64 = 0) {
            self.report = report
            self.clockLead = clockLead
        }
    }

    /// The server that has asked the others.
    public var asker: UInt32
    public var cluster: ClusterState
    /// The servers that the asker reaches, directly or through a third server, itself included.
    public var connected: Set<UInt32>
    /// The servers that have answered in time.
    public var answers: [UInt32: Answer]
    /// The servers that have named a hang in place of an answer.
    package var hangs: [UInt32: Hang] = [:]
    /// The members that gossip shows.
    public var members: [ClusterMember]
    /// `cluster.name`.
    public var clusterName: String

    /// A survey with these values.
    public init(
        asker: UInt32, cluster: ClusterState, connected: Set<UInt32>, answers: [UInt32: Answer],
        members: [ClusterMember] = [], clusterName: String = ""
    ) {
        self.asker = asker
        self.cluster = cluster
        self.connected = connected
        self.answers = answers
        self.members = members
        self.clusterName = clusterName
    }

    /// The judgement on the cluster.
    public var health: ClusterHealth {
        var health = ClusterHealth()
        judgeLinks(&health)
        judgeHangs(&health)
        judgeSlowDisks(&health)
        judgeGroups(&health)
        judgeServers(&health)
        judgeModes(&health)
        judgeReplicaCounts(&health)
        judgeNewcomers(&health)
        MembershipReview(of: self).judge(&health)
        judgeClocks(&health)
        judgeRuleFiles(&health)
        judgeClientPorts(&health)
        health.problems += TopicSettingsReview(of: self).problems
        health.problems += ServerSettingsReview(of: self).problems
        health.problems += BucketReview(of: self).problems
        health.problems += MirrorReview(of: self).problems
        health.problems =
            health.problems.filter { !$0.isWarning } + health.problems.filter(\.isWarning)
        return health
    }

    /// The servers whose certificates have a key, ascending, as far as they have answered.
    ///
    /// - Parameter key: SHA-256 of the public key.
    public func servers(withKey key: [UInt8]) -> [UInt32] {
        answers.filter { $0.value.report.key == key }.keys.sorted()
    }

    /// The numbers of all servers, ascending.
    var numbers: [UInt32] { cluster.members }

    /// Whether a server has answered.
    func answers(_ server: UInt32) -> Bool { answers[server] != nil }

    func report(of server: UInt32) -> ServerReport? { answers[server]?.report }

    // MARK: Text

    /// A server with its name, such as `server 2 (two)`.
    func name(_ server: UInt32) -> String {
        cluster.server(server).map { "server \(server) (\($0.name))" } ?? "server \(server)"
    }

    /// Servers for a sentence, such as `server 2` or `servers 2 and 3`.
    static func list(_ servers: [UInt32]) -> String {
        guard let last = servers.last, servers.count > 1 else {
            return servers.first.map { "server \($0)" } ?? "no server"
        }
        return "servers " + servers.dropLast().map(String.init).joined(separator: ", ")
            + " and \(last)"
    }

    /// Names of partitions for a sentence, which shows the first three, those of users before those
    /// of internal topics.
    static func list(_ names: [String]) -> String {
        let names =
            names.filter { !$0.hasPrefix("__") } + names.filter { $0.hasPrefix("__") }
        guard names.count > 4 else { return names.joined(separator: ", ") }
        return names.prefix(3).joined(separator: ", ") + " and \(names.count - 3) more"
    }

    /// A number of partitions, such as `1 partition`.
    static func partitions(_ count: Int) -> String {
        count == 1 ? "1 partition" : "\(count) partitions"
    }
}
