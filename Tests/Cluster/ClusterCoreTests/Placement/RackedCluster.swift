// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

/// A cluster with a controller that plans, and groups that follow at once.
struct RackedCluster {
    var state = ClusterState()
    var controllers: [UInt32] = [1]
    var silent: Set<UInt32> = []
    var lost: Set<UInt32> = []
    var capacities: [UInt32: ServerCapacity] = [:]

    /// A disk with a tenth free.
    static let full = ServerCapacity(totalBytes: 1000, freeBytes: 100)

    init(_ racks: [String], level: UInt16 = ClusterState.knownLevel) {
        for rack in racks { join(rack) }
        state.apply(.server(.raiseFeatureLevel(to: level)))
    }

    var loads: [ServerLoad] { state.loads(silent: silent, capacities: capacities) }

    /// The voters of the metadata log, then those of each partition.
    var groups: [[UInt32]] {
        [controllers] + state.topics.flatMap(\.placements).map(\.wanted.voters)
    }

    var plan: [TopicChange] {
        PlacementPlan.changes(of: state, silent: silent, lost: lost, capacities: capacities)
    }

    func rack(_ server: UInt32) -> String { state.server(server)?.start?.rack ?? "" }

    /// Whether each group keeps a majority without any one rack.
    var survivesEachRack: Bool {
        groups.allSatisfy { voters in
            voters.allSatisfy { lost in 2 * voters.count { rack($0) != rack(lost) } > voters.count }
        }
    }

    mutating func join(_ rack: String) {
        let number = state.lastServer + 1
        let (store, name) = (StoreID(rawValue: UInt128(number)), "s\(number)")
        state.apply(
            .server(
                number == 1
                    ? .found(store: store, name: name)
                    : .admit(store: store, name: name, silent: nil)))
        state.start(number, rack: rack)
    }

    mutating func create(_ partitions: [ReplicaSet], id: TopicID? = nil, replicas: Int? = nil) {
        let settings = replicas.map { [TopicOverride(name: "replicas", value: "\($0)")] } ?? []
        let change = TopicChange.create(
            id: id ?? TopicID(high: 1, low: state.revision), name: "t\(state.topics.count)",
            partitions: partitions, settings: settings)
        #expect(state.decide(.topic(change)) == .done)
    }

    mutating func create(partitionCount: Int, id: TopicID? = nil) throws {
        create(
            try Placement.choose(partitionCount: partitionCount, replicas: .auto, on: loads), id: id
        )
    }

    mutating func carryOut(_ changes: [TopicChange]) {
        for case .place(let id, let partition, let assignment, let next) in changes {
            for change: TopicChange in [
                .place(id: id, partition: partition, assignment: assignment, next),
                .settle(id: id, partition: partition, assignment: assignment + 1),
            ] {
                #expect(state.decide(.topic(change)) == .done)
            }
        }
    }

    /// Lets the controller plan once, and returns whether anything has changed.
    @discardableResult
    mutating func step() -> Bool {
        let before = groups
        let changes = plan
        carryOut(changes)
        controllers = ControllerMembers.choose(from: loads, voters: controllers, lost: lost).voters
        for (old, new) in zip(before, groups) where old != new {
            #expect(2 * new.count { !silent.contains($0) } > new.count, "\(old) became \(new)")
            guard new.count >= old.count,
                old.allSatisfy({ state.server($0)?.mode != .draining })
            else { continue }
            #expect(new.count { !silent.contains($0) } >= old.count { !silent.contains($0) })
        }
        return !changes.isEmpty || before != groups
    }

    mutating func settle() {
        for _ in 0..<20 where !step() { return }
        Issue.record("the plans never end")
    }

    mutating func balance() {
        let moves = BalancePlan.moves(of: state, on: loads) { _, number in UInt64(number % 5) }
        carryOut(BalancePlan.changes(for: moves, of: state))
    }

    /// The problems with racks, if each group has the voters of ``groups`` or these.
    func problems(voters: [[UInt32]]? = nil) -> [ClusterProblem] {
        let keys =
            [(ServerReport.controller, 0)]
            + state.topics.flatMap { topic in topic.placements.indices.map { (topic.id, $0) } }
        var answers: [UInt32: ClusterSurvey.Answer] = [:]
        for load in loads where !load.isSilent {
            answers[load.number] = ClusterSurvey.Answer(
                ServerReport(time: 0, freeBytes: load.freeBytes, totalBytes: load.totalBytes))
        }
        for ((topic, partition), voters) in zip(keys, voters ?? groups) {
            let followers = voters.dropFirst().map {
                ServerReport.Follower(server: $0, isVoter: true, isInSync: true, missingCount: 0)
            }
            answers[voters[0]]?.report.leaderships.append(
                ServerReport.Leadership(
                    topic: topic, partition: UInt32(partition), term: 1, followers: followers))
        }
        return ClusterSurvey(
            asker: 1, cluster: state, connected: Set(answers.keys), answers: answers
        )
        .health.problems.filter { $0.kind == .rackSpread }
    }
}
