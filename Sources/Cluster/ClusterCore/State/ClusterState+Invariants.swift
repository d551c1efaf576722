// SPDX-License-Identifier: Apache-2.0

internal import Faults

extension ClusterState {
    /// Checks what must hold after each event.
    public func checkInvariants() {
        assert(flaw == nil, flaw ?? "")
    }

    /// The first invariant that does not hold; `nil` if all do.
    ///
    /// A snapshot from a disk or another server is refused for the same reasons.
    var flaw: String? {
        clusterFlaw ?? topicsFlaw ?? placementsFlaw ?? deletionsFlaw ?? throttlesFlaw ?? access.flaw
            ?? mirrorsFlaw
    }

    private var throttlesFlaw: String? {
        guard zip(throttles, throttles.dropFirst()).allSatisfy({ $0.precedes($1) }),
            throttles.allSatisfy({ $0.server == Throttle.allServers || isMember($0.server) })
        else { return "throttles are sorted, and belong to servers of the cluster" }
        return nil
    }

    private var clusterFlaw: String? {
        guard (clusterID == nil) == servers.isEmpty, servers.isEmpty == (lastServer == 0) else {
            return "a cluster has servers once it was founded"
        }
        guard servers.map(\.number).isAscending, servers.allSatisfy({ $0.number > 0 }),
            (servers.last?.number ?? 0) <= lastServer, lastServer <= Self.serverNumberMax,
            servers.count <= Self.serversMax
        else { return "servers are sorted, and their numbers were given" }
        guard servers.map(\.store).sorted().isAscending else {
            return "each store is one server"
        }
        guard servers.allSatisfy({ $0.start.map { $0.featureLevel >= featureLevel } ?? true })
        else {
            return "every server knows the feature level \(featureLevel)"
        }
        let blocks = servers.map(\.producerIDs).filter { !$0.isEmpty }
            .sorted { $0.lowerBound < $1.lowerBound }
        guard zip(blocks, blocks.dropFirst()).allSatisfy({ $0.upperBound <= $1.lowerBound }),
            (blocks.last?.upperBound ?? 0) <= producerIDsEnd, producerIDsEnd >= 0
        else { return "producer ids are reserved, and no two servers have the same" }
        guard answers.count <= Self.answersMax,
            !answers.dropLast().contains(where: { $0.request == answers.last?.request })
        else { return "the answers to the last \(Self.answersMax) requests are kept once" }
        return nil
    }

    private var topicsFlaw: String? {
        guard topics.map(\.name).isAscending else { return "topics are sorted and names differ" }
        for topic in topics {
            do {
                try TopicName.check(topic.name)
                try Topic.check(partitionCount: topic.placements.count)
                try Topic.check(topic.overrides)
            } catch {
                return error.message
            }
            guard topic.overrides.map(\.name).isAscending else {
                return "the settings of \(topic.name) are sorted and their names differ"
            }
        }
        guard termFloor <= Self.termFloorMax,
            topics.allSatisfy({ $0.initialTerm <= Self.termFloorMax })
        else { return "topics begin in a term up to \(Self.termFloorMax)" }
        guard topicDefaults.count <= Topic.overridesMax, topicDefaults.map(\.name).isAscending
        else { return "the defaults are sorted and their names differ" }
        return nil
    }

    private var placementsFlaw: String? {
        let members = Set(members)
        for topic in topics {
            for placement in topic.placements {
                if let flaw = placement.flaw { return "\(topic.name): \(flaw)" }
                guard placement.replicas.allSatisfy({ members.contains($0.server) }) else {
                    return "all replicas of \(topic.name) are on servers of the cluster"
                }
            }
        }
        return nil
    }

    private var deletionsFlaw: String? {
        guard deletions.map(\.id).isAscending else { return "deletions are sorted by id" }
        guard (topics.map(\.id) + deleted).sorted().isAscending else {
            return "each id is that of one topic, which exists or is deleted"
        }
        let members = Set(members)
        guard
            deletions.allSatisfy({
                !$0.unconfirmed.isEmpty && $0.unconfirmed.isAscending
                    && $0.unconfirmed.allSatisfy(members.contains)
            })
        else { return "deletions wait for servers of the cluster" }
        return nil
    }
}

extension Placement {
    /// The first invariant that does not hold; `nil` if all do.
    ///
    /// It allocates nothing, since there can be very many placements.
    fileprivate var flaw: String? {
        guard replicas.first?.role == .voter,
            replicas.count <= ReplicaSet.countMax
                || replicas.count(where: { $0.role != .leaving }) <= ReplicaSet.countMax
        else { return "a partition has a voter and at most \(ReplicaSet.countMax) replicas" }
        guard settled > 0, settled <= assignment, (origin == nil) == (assignment == 1),
            !isSettled || replicas.last?.role != .leaving
        else { return "replicas leave until the group has settled an assignment" }
        guard (1...ReplicaSet.countMax).contains(voterCount ?? 1) else {
            return "a partition is to have 1 to \(ReplicaSet.countMax) voters"
        }
        for (index, replica) in replicas.enumerated() {
            let earlier = replicas[..<index]
            guard !earlier.contains(where: { $0.server == replica.server }) else {
                return "a server has one replica of a partition"
            }
            guard earlier.last.map({ $0.role <= replica.role }) ?? true else {
                return "voters come first, and replicas that leave come last"
            }
            guard replica.assignment > 0, replica.assignment <= assignment else {
                return "a replica came with an assignment up to \(assignment)"
            }
        }
        return nil
    }
}
