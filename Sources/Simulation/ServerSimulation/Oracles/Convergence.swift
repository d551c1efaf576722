// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Coordination
internal import Faults
internal import GroupCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import TransactionCore

/// Compares the servers with the committed state, after the faults have ended.
struct Convergence {
    /// A difference that time may still remove.
    struct Difference: Error {
        var text: String
    }

    private let world: World
    private let state: ClusterState
    private let processes: [ServerProcess]

    init(_ world: World) {
        self.world = world
        state = world.history.state
        processes = world.running
    }

    private func expect(_ holds: Bool, _ text: @autoclosure () -> String) throws(Difference) {
        if !holds { throw Difference(text: text()) }
    }

    private var partitions: [(group: RaftGroupID, topic: ClusterState.Topic, placement: Placement)]
    {
        state.topics.flatMap { topic in
            topic.placements.enumerated().map {
                (RaftGroupID(topic: topic.id, partition: $0), topic, $1)
            }
        }
    }

    private func replicas(of group: RaftGroupID) -> [Replica] {
        processes.compactMap { $0.shards.replica(of: group) }
    }

    // MARK: Coming to rest

    /// Throws the first difference.
    func checkRest() throws(Difference) {
        try checkServers()
        let voters = try leader(of: .metadata, "the metadata log").raft.configuration.voters
        try checkVoters(voters.map(\.server), of: "the metadata log", most: 5)
        for (group, topic, placement) in partitions {
            let name = "\(topic.name)-\(group.partition)"
            try expect(placement.isSettled, "the move of \(name) does not end: \(placement)")
            let members = try leader(of: group, name).raft.configuration
            try expect(
                members.voters.map(\.server).sorted() == placement.wanted.voters.sorted()
                    && members.learners.map(\.server).sorted()
                        == placement.wanted.learners.sorted(),
                "\(name) has the members \(members), not \(placement.wanted)")
            try checkVoters(of: placement, name, topic)
        }
        for process in processes {
            try checkReplicas(of: process)
            try expect(
                !world.plan.repairs.damagesFiles || world.isHealed(process.machine),
                "\(process.name) does not heal: \(world.flaws(of: process))"
            )
            let open = process.control.unanswered
            try expect(open.isEmpty, "\(process.name) does not reply to \(open)")
        }
        // A standalone server confirms deletions only before a snapshot.
        try expect(state.clusterID == nil || state.deletions.isEmpty, "a deletion is not confirmed")
        for log in groupLogs {
            try expect(
                processes.contains { $0.coordinators.core(of: log) != nil },
                "partition \(log.partition) of the groups has no coordinator")
        }
        try checkTransactions()
        try world.lossWatch?.checkIsMended()
    }

    /// Throws while any transaction is open, at its coordinator or at a participant.
    private func checkTransactions() throws(Difference) {
        for replica in processes.flatMap(\.shards.replicas) {
            try expect(
                replica.log.lastStableOffset == replica.log.highWatermark
                    || replica.log.isMirroring,
                "a transaction hangs in \(replica.name)")
        }
        for log in groupLogs {
            for core in processes.compactMap({ $0.coordinators.core(of: log) }) {
                try expect(
                    core.groups.openTransactions.isEmpty, "offsets of a transaction stay pending")
                try expect(
                    core.transactions.states { $0.current != nil }.isEmpty,
                    "a transaction does not end")
            }
        }
    }

    private var groupLogs: [RaftGroupID] {
        state.clusterID == nil
            ? [.consumerGroups]
            : (0..<GroupsTopic.partitionCount).map {
                RaftGroupID(topic: GroupsTopic.id, partition: $0)
            }
    }

    private func checkServers() throws(Difference) {
        for machine in world.machines where machine.isWanted && !machine.isLost {
            try expect(
                machine.process?.isReady == true, "the server on \(machine.name) is not ready")
        }
        for process in processes {
            try expect(
                process.control.node?.view.state == state, "\(process.name) lacks committed events")
        }
        guard processes.contains(where: \.hasPeers) else { return }
        try expect(
            state.servers.map(\.number) == processes.map(\.number).sorted(),
            "the members are \(state.servers.map(\.number)), and \(processes.map(\.number)) run")
        try expect(state.servers.allSatisfy { $0.mode == .open }, "a server is not open")
        let level = processes.reduce(ClusterState.knownLevel) {
            min($0, $1.machine.featureLevelMax)
        }
        try expect(state.featureLevel >= level, "the feature level stays at \(state.featureLevel)")
        let hasListeners = state.featureLevel >= ClusterState.listenersLevel
        try expect(
            state.servers.allSatisfy { $0.start?.namedListeners.isEmpty == !hasListeners },
            "the named listeners do not match the feature level")
        for process in processes {
            let marked = try? process.directory.readFeatureLevel()
            try expect(
                marked == state.featureLevel, "store.id of \(process.name) has another level")
            for other in processes where other !== process {
                try expect(
                    process.peers.isConnected(to: other),
                    "\(process.name) is not connected to \(other.name)")
            }
        }
    }

    /// Returns the leader of a group that all replicas follow and all servers name.
    private func leader(of group: RaftGroupID, _ name: String) throws(Difference) -> Replica {
        let replicas = replicas(of: group)
        guard let leader = replicas.filter(\.isReady).max(by: { $0.raft.term < $1.raft.term })
        else {
            throw Difference(text: "\(name) has no leader")
        }
        try expect(leader.raft.membersAreSettled, "the members of \(name) keep changing")
        for replica in replicas {
            try expect(
                replica.log.highWatermark == leader.log.nextOffset,
                "\(replica.name) does not catch up")
            try expect(
                replica.log.logStartOffset == leader.log.logStartOffset,
                "\(replica.name) begins at another offset than its leader")
        }
        for process in processes {
            try expect(
                process.control.node?.view.leader(of: group)?.server == leader.id.server,
                "\(process.name) does not name the leader of \(name)")
        }
        return leader
    }

    private func checkVoters(
        of placement: Placement, _ name: String, _ topic: ClusterState.Topic
    ) throws(Difference) {
        let voters = placement.wanted.voters
        guard case .fixed(let count) = topic.replicaCount(of: placement), state.clusterID != nil
        else {
            return try checkVoters(voters, of: name, most: topic.id == GroupsTopic.id ? 5 : 3)
        }
        try expect(
            voters.count == min(count, processes.count), "\(name) has \(voters.count) voters")
        try checkRacks(voters, of: name)
    }

    /// Checks the voters of a group without a fixed number of them; a smaller cluster may keep more.
    private func checkVoters(_ voters: [UInt32], of name: String, most: Int) throws(Difference) {
        let least = min(most, processes.count < 3 ? 1 : processes.count < 5 ? 3 : 5)
        try expect(voters.count >= least, "\(name) has \(voters.count) voters, not \(least)")
        if least == 5 { world.timeline.mark(.fiveVoters) }
        try checkRacks(voters, of: name)
    }

    /// Checks that no voter could move to a rack with at least two voters fewer.
    private func checkRacks(_ voters: [UInt32], of name: String) throws(Difference) {
        let racks = processes.filter { voters.contains($0.number) }.map(\.machine.rack)
        guard let most = racks.map({ rack in racks.count { $0 == rack } }).max() else { return }
        for other in processes where !voters.contains(other.number) && !other.machine.rack.isEmpty {
            try expect(
                racks.count { $0 == other.machine.rack } > most - 2,
                "the voters of \(name) crowd a rack: \(racks)")
            if voters.count > 2 { world.timeline.mark(.racksSpread) }
        }
    }

    /// Compares a server's folders, its open replicas and the settings of their logs with the state.
    private func checkReplicas(of process: ServerProcess) throws(Difference) {
        let defaults = TopicDefaults(of: state, configured: process.machine.topicDefaults)
        var folders: [String] = []
        for (group, topic, placement) in partitions {
            guard let wanted = placement.replicas.first(where: { $0.server == process.number })
            else {
                continue
            }
            let folder = ReplicaFolder(
                topic: topic.id, partition: Int(group.partition), assignment: wanted.assignment)
            folders.append(folder.name)
            guard let replica = process.shards.replica(of: group),
                replica.callers?.spec.folder == folder
            else { throw Difference(text: "\(process.name) has not opened \(folder.name)") }
            let settings = defaults.settings(of: topic).values
            let (log, expected) = (replica.log.settings, settings.logSettings)
            try expect(
                (log.retentionAge, log.retentionSize, log.segmentAgeMax, log.compaction)
                    == (
                        expected.retentionAge, expected.retentionSize, expected.segmentAgeMax,
                        expected.compaction
                    )
                    && replica.syncing
                        == (placement.replicas.count > 1
                            ? .always : SyncPolicy(settings.durability)),
                "the log of \(replica.name) has other settings than its topic")
            try expect(
                !replica.isReady || replica.log.uploadNeed == nil || state.remote.isDisputed,
                "\(replica.name) is not uploaded")
            guard log.compaction != nil, world.plan.compaction?.isSlow == false,
                !replica.log.hasArchivedRecords
            else { continue }
            try expect(
                replica.log.cleanOffset == replica.log.highWatermark && !replica.log.awaitsHorizon
                    || log.compaction?.lagMax == .max,
                "the compaction of \(replica.name) does not end")
        }
        let open = process.shards.replicas.compactMap { $0.callers?.spec.folder }
        try expect(open.count == folders.count, "\(process.name) has a replica too many")
        for folder in (try? process.directory.partitions().known) ?? [] {
            // The state forgets a deletion once it is confirmed, and an unknown folder is never removed.
            // Neither does it know the topics that only a replaced attempt of a restore had.
            let hasReturned =
                (world.replicas.wasRolledBack(process) || state.remote.attemptCount > 1)
                && state.topic(id: folder.topic) == nil && !state.isDeleted(folder.topic)
            try expect(
                folders.contains(folder.name) || hasReturned,
                "\(process.name) keeps the leftover folder \(folder.name)")
        }
    }

    // MARK: At rest

    /// Checks the records and the committed offsets.
    func checkContent() {
        for (group, topic, _) in partitions where TopicOperator.names.contains(topic.name) {
            let mayHaveLost =
                world.records.mayHaveLostRecords(group) || world.plan.relaxesDurability
            for replica in replicas(of: group) {
                world.records.checkContent(
                    of: replica, besides: world.compactions.check(replica, mayHaveLost: mayHaveLost)
                )
            }
        }
        for log in groupLogs {
            for core in processes.compactMap({ $0.coordinators.core(of: log) }) {
                world.offsets.check(core.groups, of: log, before: Term(.max), in: state)
            }
        }
        guard world.plan.hasTransactions else { return }
        world.transactions.check(
            partitions.filter {
                $0.topic.id != GroupsTopic.id && !MirrorWorkload.owns($0.topic.name)
            }.flatMap { replicas(of: $0.group) },
            groupLogs.flatMap { log in
                processes.compactMap { $0.coordinators.core(of: log)?.groups }
            }, in: state)
    }

    /// Throws unless each server names a leader that clients can reach, while one link is cut.
    func checkLeaders(withoutLink ends: [UInt32]) throws(Difference) {
        // A group of these two voters has no majority.
        for (group, topic, placement) in partitions
        where placement.wanted.voters.sorted() != ends.sorted() {
            for process in processes {
                guard let view = process.control.node?.view else { continue }
                let leader = view.leader(of: group)?.server
                try expect(
                    leader.map { view.isConnected($0) || view.isReachableIndirectly($0) } == true
                        && replicas(of: group).contains { $0.isReady && $0.id.server == leader },
                    "\(process.name) names no leader of \(topic.name)-\(group.partition)")
            }
        }
    }
}
