// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("The health of a cluster")
struct ClusterSurveyTests {
    private static let topic = TopicID(high: 1, low: 1)

    /// Servers 1 to 3 with the partitions orders-0 and orders-1, all in good order.
    ///
    /// Server 1 is the controller and leads orders-0; server 2 leads orders-1.
    private func survey(of count: Int = 3, voters: [UInt32] = [1, 2, 3]) -> ClusterSurvey {
        var state = cluster(of: count)
        state.apply(
            .topic(
                .create(
                    id: Self.topic, name: "orders",
                    partitions: [ReplicaSet(voters: voters), ReplicaSet(voters: voters)],
                    settings: [])))
        let numbers = (1...count).map { UInt32($0) }
        var answers = numbers.map { _ in ClusterSurvey.Answer(ServerReport(time: 0)) }
        answers[0].report.leaderships = [
            leadership(of: ServerReport.controller, 0, followers: numbers.filter { $0 != 1 }),
            leadership(of: Self.topic, 0, followers: voters.filter { $0 != 1 }),
        ]
        let second = voters.count > 1 ? 1 : 0
        answers[second].report.leaderships.append(
            leadership(of: Self.topic, 1, followers: voters.filter { $0 != voters[second] }))
        return ClusterSurvey(
            asker: 1, cluster: state, connected: Set(numbers),
            answers: Dictionary(uniqueKeysWithValues: zip(numbers, answers)))
    }

    private func leadership(
        of topic: TopicID, _ partition: UInt32, followers: [UInt32], term: UInt64 = 1
    ) -> ServerReport.Leadership {
        ServerReport.Leadership(
            topic: topic, partition: partition, term: term,
            followers: followers.map {
                ServerReport.Follower(server: $0, isVoter: true, isInSync: true, missingCount: 0)
            })
    }

    private func kinds(_ survey: ClusterSurvey) -> [ClusterProblem.Kind] {
        survey.health.problems.map(\.kind)
    }

    /// Marks a server as one whose process has ended.
    private func lose(_ server: UInt32, _ survey: inout ClusterSurvey) {
        survey.answers[server] = nil
        survey.connected.remove(server)
    }

    @Test("is good while all replicas have leaders and all records")
    func healthy() {
        let health = survey().health
        #expect(health.problems.isEmpty && health.isHealthy && health.allowsRestart)
        #expect(health.partitionCount == 2)
        #expect(health.leaderlessCount == 0 && health.underReplicatedCount == 0)
    }

    @Test("is good on a server without a cluster")
    func alone() {
        var state = ClusterState()
        state.apply(
            .topicCreated(id: Self.topic, name: "orders", partitionCount: 1, settings: []))
        let report = ServerReport(
            time: 0, lacksSeeds: true,
            leaderships: [
                leadership(of: ServerReport.controller, 0, followers: []),
                leadership(of: Self.topic, 0, followers: []),
            ])
        let health = ClusterSurvey(
            asker: 1, cluster: state, connected: [1], answers: [1: .init(report)]
        ).health
        #expect(health.problems.isEmpty && health.allowsRestart)
    }

    @Test("names a server that was started with an old copy of its data")
    func oldCopy() throws {
        var survey = survey()
        lose(3, &survey)
        survey.answers[2]?.report.oldCopies = [3]
        let problem = try #require(survey.health.problems.first { $0.kind == .oldCopy })
        #expect(problem.servers == [3] && !problem.isWarning)
        #expect(problem.remedy.contains("with an empty one"))
        #expect(!kinds(survey).contains(.serverDown))
    }

    @Test("names a server that is down, and permits no restart of another")
    func down() throws {
        var survey = survey()
        lose(3, &survey)
        let health = survey.health
        let problem = try #require(health.problems.first)
        #expect(health.problems.count == 1)
        #expect(problem.kind == .serverDown && problem.servers == [3])
        #expect(problem.message == "server 3 (c) is down")
        #expect(!health.isHealthy && !health.allowsRestart)
        #expect(health.leaderlessCount == 0 && health.underReplicatedCount == 2)
    }

    @Test("names a hung disk before its consequences, and does not advise to wait or to start it")
    func hungDisk() {
        var survey = survey(voters: [3])
        survey.answers[1]?.report.leaderships.removeAll { $0.topic == Self.topic }
        survey.answers[3] = nil
        survey.hangs[3] = Hang(.disk, detail: "for 5 s")
        let health = survey.health
        let errors = health.problems.prefix(2)
        #expect(!kinds(survey).dropFirst().contains(.serverSilent))
        #expect(errors.map(\.name) == ["disk-hung", "no-leader"])
        #expect(errors.first?.message == "the disk of server 3 (c) is hung: for 5 s")
        #expect(errors.last?.remedy == "Fix the hang of server 3 first.")
        #expect(!health.isHealthy && !health.allowsRestart)
    }

    @Test("tells a stopped server, a dead one and a cut connection apart by gossip")
    func causes() {
        var survey = survey()
        lose(3, &survey)
        func message(_ status: ClusterMember.Status) -> String? {
            let store = StoreID(rawValue: 103).text
            survey.members = [
                ClusterMember(
                    name: "c", address: "10.0.0.3:8401", status: status, since: 0,
                    tags: [.init(ClusterMember.TagName.storeID, store)])
            ]
            return survey.health.problems.first?.message
        }
        #expect(message(.failed) == "server 3 (c) is down")
        #expect(message(.left) == "server 3 (c) was stopped")
        #expect(message(.alive)?.hasPrefix("server 1 has no connection to server 3 (c)") == true)
    }

    @Test("names a cut link instead of the replicas that lag because of it")
    func cutLink() {
        var survey = survey()
        survey.answers[1]?.report.cutLinks = [3]
        survey.answers[3]?.report.cutLinks = [1]
        // The leader of orders-0 has noticed; the controller's log is idle.
        survey.answers[1]?.report.leaderships[1].followers[1].isInSync = false
        let health = survey.health
        #expect(health.problems.map(\.name) == ["link-cut"])
        #expect(
            health.problems.first?.message
                == "the link between server 1 (a) and server 3 (c) is cut; other servers reach both"
        )
        #expect(health.problems.first?.servers == [1, 3])
        #expect(!health.isHealthy && !health.allowsRestart)
        #expect(health.leaderlessCount == 0 && health.underReplicatedCount == 1)
    }

    @Test("names the direction of a link that only one of its ends misses")
    func oneWayCut() {
        var survey = survey()
        survey.answers[3]?.report.cutLinks = [2]
        let messages = survey.health.problems.map(\.message)
        #expect(messages.count == 1)
        #expect(messages.first?.hasPrefix("server 3 (c) cannot connect to server 2 (b)") == true)
    }

    @Test("names links that lose large packets, and does not call the server behind them down")
    func lossyLinks() {
        var survey = survey()
        lose(3, &survey)
        survey.answers[1]?.report.linkFaults.lossy = [3]
        survey.answers[2]?.report.linkFaults.lossy = [3]
        let problems = survey.health.problems
        #expect(problems.map(\.name) == ["link-loses-packets", "link-loses-packets"])
        #expect(problems.map(\.servers) == [[1, 3], [2, 3]])
        #expect(survey.servers.last?.state == .silent)
        #expect(!survey.health.allowsRestart)
    }

    @Test("blames the network at a server to which no other server can connect")
    func blockedPort() {
        var survey = survey()
        lose(2, &survey)
        lose(3, &survey)
        survey.answers[1]?.report.leaderships = []
        survey.answers[1]?.report.linkFaults.outboundOnly = [2, 3]
        let problems = survey.health.problems
        #expect(problems.map(\.name) == ["link-cut", "link-cut", "no-controller", "no-leader"])
        #expect(
            problems.first?.message.hasPrefix("server 2 (b) cannot connect to server 1") == true)
        #expect(problems.last?.remedy == "Fix the network to servers 2 and 3 first.")
    }

    @Test("names slow disks, and does not advise waiting for them")
    func slowDisks() {
        var survey = survey()
        survey.answers[3]?.report.slowSyncTime = 700
        survey.answers[1]?.report.leaderships[1].followers[1].isInSync = false
        survey.answers[1]?.report.leaderships[1].followers[1].missingCount = 5
        let problems = survey.health.problems
        #expect(problems.map(\.name) == ["disk-slow", "behind"])
        #expect(problems.first?.message == "the disk of server 3 (c) is slow: a sync takes 700 ms")
        #expect(problems.last?.remedy == "Fix the slow disk of server 3 first.")

        survey = self.survey()
        for server in [UInt32(1), 2, 3] { survey.answers[server]?.report.slowSyncTime = 400 }
        #expect(
            survey.health.problems.map(\.message)
                == ["the disks of all servers are slow: a sync takes 400 ms"])
        #expect(!survey.health.isHealthy)
    }

    @Test("reminds of servers that are out of use, with the next step")
    func modes() {
        var survey = survey(voters: [1])
        survey.cluster.apply(.server(.setMode(2, .maintenance)))
        survey.cluster.apply(.server(.setMode(3, .draining)))
        let reminders = survey.health.problems.filter { $0.kind == .notInUse }
        #expect(
            reminders.map(\.remedy) == [
                "When maintenance is complete: cordwood cluster maintenance 2 off",
                "Remove the server: cordwood cluster remove 3",
            ])
        #expect(survey.health.isHealthy && survey.health.allowsRestart)
    }

    @Test("does not wait for a lost server that is drained")
    func drained() {
        var survey = survey(voters: [1, 2])
        survey.answers[1]?.report.leaderships[0].followers.removeLast()
        survey.cluster.apply(.server(.setMode(3, .draining)))
        lose(3, &survey)
        #expect(survey.health.isHealthy && survey.health.allowsRestart)
        #expect(
            survey.health.problems.contains { $0.remedy.contains("cordwood cluster remove 3") })
    }

    @Test("only warns of a server that is down for maintenance, and permits no other restart")
    func maintenance() {
        var survey = survey()
        survey.cluster.apply(.server(.setMode(3, .maintenance)))
        lose(3, &survey)
        #expect(kinds(survey) == [.serverDown])
        #expect(survey.health.isHealthy && !survey.health.allowsRestart)
    }

    @Test("names a server that is connected and silent")
    func silent() {
        var survey = survey()
        survey.answers[3] = nil
        #expect(kinds(survey) == [.serverSilent])
        #expect(!survey.health.allowsRestart)
    }

    @Test("names the partitions and the controller that a minority cannot lead")
    func minority() throws {
        var survey = survey()
        lose(2, &survey)
        lose(3, &survey)
        survey.answers[1]?.report.leaderships = []
        let health = survey.health
        #expect(kinds(survey) == [.noController, .noLeader, .serverDown, .serverDown])
        #expect(health.leaderlessCount == 2 && !health.allowsRestart)
        let problem = health.problems[1]
        #expect(problem.message.contains("2 partitions offline"))
        #expect(problem.message.contains("orders-0, orders-1"))
        #expect(problem.remedy.hasPrefix("Start servers 2 and 3 again."))
        #expect(problem.remedy.hasSuffix("cordwood cluster recover"))
        #expect(health.problems[3].remedy.hasSuffix("cordwood cluster recover"), "not drain")
    }

    @Test("names a lost server whose replica alone voted until others could")
    func growing() throws {
        var survey = survey(voters: [3])
        survey.cluster.apply(
            .topic(
                .place(
                    id: Self.topic, partition: 1, assignment: 1,
                    ReplicaSet(voters: [1, 2, 3]))))
        lose(3, &survey)
        survey.answers[1]?.report.leaderships.removeLast()
        let problem = try #require(survey.health.problems.first)
        #expect(problem.kind == .noLeader && problem.servers == [3])
        #expect(problem.remedy.hasSuffix("cordwood cluster recover"))
    }

    @Test("has a partition without a leader while an election runs")
    func election() {
        var survey = survey()
        survey.answers[2]?.report.leaderships = []
        let health = survey.health
        #expect(kinds(survey) == [.noLeader])
        #expect(
            health.problems[0].message == "1 partition currently without a leader: orders-1")
        #expect(!health.allowsRestart)
    }

    @Test("goes by the latest leader of a partition")
    func terms() {
        var survey = survey()
        // Server 3 has not heard yet that server 1 was elected.
        var old = leadership(of: Self.topic, 0, followers: [1, 2], term: 0)
        old.followers[0].isInSync = false
        survey.answers[3]?.report.leaderships = [old]
        #expect(survey.health.problems.isEmpty)
    }

    @Test("names a server that is catching up, and what keeps it from that")
    func behind() {
        var survey = survey()
        survey.answers[1]?.report.leaderships[1].followers[1].isInSync = false
        var health = survey.health
        #expect(
            health.problems.map(\.message) == [
                "server 3 (c) is not responding to the leaders of orders-0"
            ])
        survey.answers[1]?.report.leaderships[1].followers[1].missingCount = 7
        health = survey.health
        #expect(
            health.problems.map(\.message) == [
                "server 3 (c) is catching up with orders-0: 7 batches behind"
            ])
        #expect(!health.allowsRestart && health.underReplicatedCount == 1)
        survey.answers[3]?.report.disk = .full
        health = survey.health
        #expect(health.problems.map(\.kind) == [.behind, .diskFull])
        #expect(
            health.problems[0].message
                == "server 3 (c) cannot catch up with orders-0: its disk is full")
    }

    @Test(
        "does not advise waiting for a replica that is not repaired automatically",
        arguments: [ServerReport.Failure.isKept, ServerReport.Failure.keepsFailing])
    func needsOperator(reason: String) {
        var survey = survey()
        survey.answers[1]?.report.leaderships[1].followers[1].isInSync = false
        survey.answers[1]?.report.leaderships[1].followers[1].missingCount = 7
        survey.answers[3]?.report.failures = [
            .init(topic: Self.topic, partition: 0, reason: reason)
        ]
        #expect(kinds(survey) == [.replicasFailed])
        #expect(!survey.health.isHealthy && !survey.health.allowsRestart)
        // Its other replicas still catch up.
        survey.answers[2]?.report.leaderships[0].followers[1].isInSync = false
        survey.answers[2]?.report.leaderships[0].followers[1].missingCount = 2
        #expect(
            survey.health.problems.first?.message
                == "server 3 (c) is catching up with orders-1: 2 batches behind")
    }

    @Test("advises an empty data directory if the metadata log conflicts with the controller's")
    func conflictingMetadata() throws {
        var survey = survey()
        survey.answers[3]?.report.failures = [Self.topic, ServerReport.controller].map {
            .init(topic: $0, partition: 0, reason: ServerReport.Failure.isKept)
        }
        let remedy = try #require(survey.health.problems.first).remedy
        #expect(remedy.contains("move its data directory away") && remedy.contains("backups.md"))
    }

    @Test("is unhealthy while a copy is behind, with or without a planned vote")
    func learner() {
        var survey = survey(voters: [1, 2])
        survey.answers[1]?.report.leaderships[1].followers.append(
            ServerReport.Follower(server: 3, isVoter: false, isInSync: false, missingCount: 7))
        #expect(survey.health.problems.contains { $0.kind == .behind && !$0.isWarning })
        #expect(!survey.health.allowsRestart)
        // Until this one has a vote, the partition may need all others.
        survey = self.survey()
        survey.answers[1]?.report.leaderships[1].followers[1].isInSync = false
        survey.answers[1]?.report.leaderships[1].followers[1].isVoter = false
        #expect(kinds(survey) == [.behind])
        #expect(!survey.health.isHealthy && !survey.health.allowsRestart)
        // It has all records now, and its leader gives it the vote next.
        survey.answers[1]?.report.leaderships[1].followers[1].isInSync = true
        #expect(kinds(survey) == [.underReplicated])
        #expect(!survey.health.isHealthy && !survey.health.allowsRestart)
    }

    @Test("names a disk that is full or nearly so")
    func disks() {
        var survey = survey()
        survey.answers[2]?.report.disk = .full
        survey.answers[2]?.report.freeBytes = 120 << 20
        survey.answers[3]?.report.disk = .low
        let health = survey.health
        #expect(health.problems.map(\.kind) == [.diskFull, .diskLow])
        #expect(health.problems[0].message.contains("server 2 (b) is full"))
        #expect(health.problems[0].message.contains("120 MiB free"))
        #expect(!health.isHealthy && !health.allowsRestart)
        survey.answers[2]?.report.disk = .hasRoom
        #expect(survey.health.isHealthy && survey.health.allowsRestart)
    }

    @Test("names replicas that have failed, with the reason")
    func failures() {
        var survey = survey()
        survey.answers[3]?.report.failures = [
            .init(topic: Self.topic, partition: 1, reason: "a sync has failed")
        ]
        #expect(
            survey.health.problems.map(\.message) == [
                "server 3 (c) has failed or damaged replicas of orders-1: a sync has failed"
            ])
        #expect(!survey.health.allowsRestart)
    }

    @Test("tells to wait for a repair only where one can come")
    func remedies() {
        func remedy(voters: [UInt32], reason: String) -> String {
            var survey = survey(voters: voters)
            survey.answers[1]?.report.failures = [
                .init(topic: Self.topic, partition: 1, reason: reason)
            ]
            return survey.health.problems.first { $0.kind == .replicasFailed }?.remedy ?? ""
        }
        #expect(remedy(voters: [1, 2, 3], reason: "cut").hasPrefix("Wait for the repair"))
        #expect(remedy(voters: [1, 2], reason: "cut").contains("restart the server. For"))
        #expect(
            remedy(voters: [1, 2, 3], reason: ServerReport.Failure.keepsFailing)
                .hasPrefix("Replace the disk"))
    }

    @Test("is unhealthy until the metadata log of three servers has three voters")
    func controllerVoters() {
        var survey = survey()
        survey.answers[1]?.report.leaderships[0].followers[1].isVoter = false
        #expect(kinds(survey) == [.underReplicated])
        #expect(!survey.health.isHealthy && !survey.health.allowsRestart)
    }

    @Test("names clocks that are more than 5 s from those of most servers")
    func clocks() {
        var survey = survey()
        survey.answers[1]?.clockLead = 0
        survey.answers[2]?.clockLead = 5000
        #expect(survey.health.problems.isEmpty)
        survey.answers[2]?.clockLead = 40_000
        survey.answers[3]?.clockLead = 39_000
        #expect(
            survey.health.problems.map(\.message) == [
                "the clock of server 1 (a) is 39 s behind that of server 3 (c)"
            ])
        #expect(!survey.health.isHealthy && survey.health.allowsRestart)
    }

    @Test("names new servers that wait, and those whose name is taken")
    func newcomers() {
        var survey = survey()
        survey.clusterName = "main"
        func member(_ name: String, _ tags: [ClusterMember.Tag]) -> ClusterMember {
            ClusterMember(
                name: name, address: "10.0.0.9:8401", status: .alive, since: 0, tags: tags)
        }
        let version = ClusterMember.Tag(ClusterMember.TagName.version, "1")
        survey.members = [
            member("agent", [.init(ClusterMember.TagName.cluster, "main")]),
            member("elsewhere", [.init(ClusterMember.TagName.cluster, "other"), version]),
            member("new", [.init(ClusterMember.TagName.cluster, "main"), version]),
        ]
        #expect(
            survey.health.problems.map(\.message) == [
                "the server new at 10.0.0.9:8401 is waiting to be admitted"
            ])
        survey.members = []
        let refusal = ServerReport.Refusal(name: "b", reason: "server 2 has the name")
        survey.answers[1]?.report.refusals = [refusal]
        survey.answers[2]?.report.refusals = [refusal]
        #expect(kinds(survey) == [.sameName])
        #expect(survey.health.problems[0].message.hasSuffix("server 2 has the name"))
        #expect(survey.health.isHealthy && survey.health.allowsRestart)
    }

    @Test("names two servers with one name, and a lost one that another has replaced")
    func namesakes() {
        var survey = survey()
        survey.cluster.apply(
            .server(.admit(store: StoreID(rawValue: 9), name: "b", silent: 2)))
        survey.connected.insert(4)
        survey.answers[4] = ClusterSurvey.Answer(ServerReport(time: 0))
        let both = survey.health.problems.first { $0.kind == .sameName }
        #expect(both?.message == "servers 2 and 4 both have the name b")
        #expect(both?.remedy.contains("cordwood cluster maintenance 2 off") == true)
        lose(2, &survey)
        #expect(!kinds(survey).contains(.sameName))
        let down = survey.health.problems.first { $0.kind == .serverDown }
        #expect(down?.message == "server 2 (b) is down and has been replaced by server 4")
        #expect(down?.remedy.hasPrefix("Wait until server 4 has copied its replicas") == true)
        #expect(!kinds(survey).contains(.notInUse), "it is named once")
    }

    @Test("names a member whose gossip has ended, as over a second server of its name")
    func gossip() {
        var survey = survey()
        survey.answers[3]?.report.gossipTrouble = "another node is named c"
        #expect(kinds(survey) == [.gossipEnded] && !survey.health.isHealthy)
    }

    @Test("warns of servers without seeds, and of partitions that one server can stop")
    func warnings() {
        var survey = survey(voters: [1])
        survey.answers[1]?.report.lacksSeeds = true
        // The partitions are to get more replicas.
        #expect(kinds(survey) == [.fewReplicas, .noSeeds] && !survey.health.isHealthy)
        survey.cluster.apply(
            .topic(
                .configure(
                    id: Self.topic, set: [TopicOverride(name: "replicas", value: "1")], reset: [])))
        #expect(survey.health.problems.last?.remedy.hasSuffix("--set replicas=auto") == true)
        #expect(survey.health.isHealthy && survey.health.allowsRestart)
        #expect(survey.health.isHealthy && survey.health.allowsRestart)
        survey = self.survey(of: 2, voters: [1])
        #expect(survey.health.problems.isEmpty)
    }

    @Test("warns of servers that take clients without TLS")
    func plaintext() {
        var survey = survey()
        survey.answers[2]?.report.plaintext = .optional
        survey.answers[3]?.report.plaintext = .open
        #expect(kinds(survey) == [.plaintext, .plaintext] && survey.health.isHealthy)
        #expect(survey.health.problems.map(\.servers) == [[2], [3]])
        #expect(survey.health.problems[0].message.contains("tls.mode is optional"))
    }

    @Test("warns of ports without authentication if a port of any server requires it")
    func clientPorts() {
        func ports(grpc: Bool, kafka: Bool) -> [ServerReport.ClientPort] {
            [
                .init(name: "gRPC", requiresAuthentication: grpc),
                .init(name: "Kafka", requiresAuthentication: kafka),
            ]
        }
        var survey = survey()
        // Server 1 runs an earlier release.
        survey.answers[2]?.report.clientPorts = ports(grpc: false, kafka: false)
        #expect(survey.health.problems.isEmpty)
        survey.answers[3]?.report.clientPorts = ports(grpc: true, kafka: true)
        #expect(kinds(survey) == [.unauthenticatedPort] && survey.health.isHealthy)
        #expect(survey.health.problems[0].servers == [2])
        #expect(survey.health.problems[0].message.contains("on its gRPC, Kafka ports"))
        survey.answers[2]?.report.clientPorts = ports(grpc: true, kafka: true)
        #expect(survey.health.problems.isEmpty)
    }

    @Test("names the servers whose files with access rules differ from most others")
    func ruleFiles() {
        var survey = survey()
        // Server 1 runs an earlier release.
        for server: UInt32 in [2, 3] { survey.answers[server]?.report.ruleFiles = [1] }
        #expect(survey.health.problems.isEmpty)
        survey.answers[1]?.report.ruleFiles = []
        #expect(kinds(survey) == [.rulesDiffer] && !survey.health.isHealthy)
        #expect(survey.health.problems[0].servers == [1])
        survey.answers[1]?.report.ruleFiles = [1]
        survey.answers[3]?.report.ruleFiles = [2]
        #expect(survey.health.problems.map(\.servers) == [[3]])
        #expect(survey.health.problems[0].message.hasPrefix("server 3 and servers 1 and 2 have"))
    }

    @Test("comes with a row for each server")
    func rows() {
        var survey = survey(voters: [1, 2])
        lose(3, &survey)
        survey.answers[2] = nil
        #expect(survey.servers.map(\.name) == ["a", "b", "c"])
        #expect(survey.servers.map(\.state) == [.connected, .silent, .down])
        #expect(survey.servers.map(\.replicaCount) == [2, 2, 0])
        #expect(survey.servers.map(\.leaderCount) == [1, 0, 0])
        survey.cluster.apply(
            .topic(
                .configure(
                    id: Self.topic, set: [TopicOverride(name: "replicas", value: "3")], reset: [])))
        #expect(!survey.health.isHealthy && !survey.health.allowsRestart)
    }

    @Test("tells of replicas that are not there yet")
    func moving() {
        var survey = survey(of: 4)
        survey.cluster.apply(
            .topic(
                .place(
                    id: Self.topic, partition: 0, assignment: 1,
                    ReplicaSet(voters: [1, 2, 4]))))
        #expect(kinds(survey) == [.underReplicated])
        #expect(!survey.health.isHealthy && !survey.health.allowsRestart)
        survey.answers[1]?.report.leaderships[1].followers = []
        #expect(!survey.health.isHealthy && !survey.health.allowsRestart)
    }
}
