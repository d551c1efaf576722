// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Checks the lives of replicas: their folders, and the terms of topics that share a name.
final class ReplicaLedger {
    private struct Location: Hashable {
        var store: StoreID
        var folder: ReplicaFolder
    }

    private let timeline: Timeline
    /// The replicas whose votes or files a server has begun to discard.
    private var discarded: Set<Location> = []
    private var rolledBack: Set<StoreID> = []
    /// The highest term in which a partition of each topic had a leader.
    private var terms: [TopicID: Term] = [:]
    /// The highest term of the deleted topics with each name.
    private var floors: [String: Term] = [:]
    /// The term above which each topic's leaders have to be.
    private var promised: [TopicID: Term] = [:]
    private var unrecordedCount = 0

    init(_ timeline: Timeline) { self.timeline = timeline }

    /// Takes a committed event; `nil` if committed ones were lost, and with them the terms they had.
    func note(_ event: ClusterEvent?, from before: ClusterState, to after: ClusterState) {
        switch event {
        case nil: floors = [:]
        case .topic(.settle): timeline.mark(.replicaMoved)
        case .topic(.addPartitions), .partitionsAdded: timeline.mark(.partitionsAdded)
        case .server(.remove): timeline.mark(.serverRemoved)
        case .server(.admit(_, _, .some)): timeline.mark(.placeTakenOver)
        case .server(.setMode(_, .maintenance)): timeline.mark(.maintenance)
        case .server(.found) where !before.topics.isEmpty: timeline.mark(.grownFromStandalone)
        case .topic(.delete(let id, _)): noteDeletion(of: before.topic(id: id))
        case .topicDeleted where unrecordedCount > 0: unrecordedCount -= 1
        case .topicDeleted(let id) where before.clusterID == nil:
            noteDeletion(of: before.topic(id: id))
        case .topic(.create(let id, let name, _, _)), .topicCreated(let id, let name, _, _):
            promised[id] = floors[name]
        default: break
        }
        // A cluster does not know the terms of topics that were deleted before it was founded.
        if before.clusterID != after.clusterID { (floors, promised) = ([:], [:]) }
    }

    /// Forgets the terms of a topic, one of whose partitions has lost all its voters.
    func noteLossOfTerms(of topic: TopicID) { terms[topic] = nil }

    /// Notes a standalone server's warning that it cannot store the terms of a topic that it deletes.
    func noteUnrecordedDeletion() { unrecordedCount += 1 }

    private func noteDeletion(of topic: ClusterState.Topic?) {
        guard let topic, let term = terms[topic.id] else { return }
        floors[topic.name] = max(term, floors[topic.name] ?? .zero)
    }

    /// Checks that clients of a deleted topic will accept a leader of the next one with its name.
    func checkEpoch(of leader: Replica) {
        let (topic, term) = (leader.group.topic, leader.raft.term)
        terms[topic] = max(term, terms[topic] ?? .zero)
        guard let floor = promised[topic] else { return }
        timeline.mark(.topicRecreated)
        guard term <= floor else { return }
        timeline.fail("\(leader.name) leads in term \(term), and a deleted topic had \(floor)")
    }

    func noteRelease(of folder: ReplicaFolder, at process: ServerProcess) {
        guard !process.machine.isLost else { return }
        discarded.insert(Location(store: process.identity.store, folder: folder))
    }

    /// Lets a server open its discarded replicas again, since it returns to an earlier state.
    func noteRollback(of process: ServerProcess) {
        discarded = discarded.filter { $0.store != process.identity.store }
        rolledBack.insert(process.identity.store)
    }

    func wasRolledBack(_ process: ServerProcess) -> Bool {
        rolledBack.contains(process.identity.store)
    }

    /// Checks that the committed state needs a folder no more.
    func checkRemoval(of folder: ReplicaFolder, at process: ServerProcess, in state: ClusterState) {
        timeline.mark(.folderRemoved)
        noteRelease(of: folder, at: process)
        let replicas = state.placement(
            of: RaftGroupID(topic: folder.topic, partition: folder.partition))?.replicas
        let isNeeded = replicas?.contains {
            $0.server == process.number && $0.assignment == folder.assignment
        }
        guard isNeeded == true, !process.machine.isLost else { return }
        timeline.fail(
            "\(process.name) removes the folder \(folder.name) of a replica that is needed")
    }

    /// Checks that a replica does not come back under its id without its votes or records.
    func checkOpening(of folder: ReplicaFolder, _ name: String, at process: ServerProcess) {
        guard discarded.contains(Location(store: process.identity.store, folder: folder)) else {
            return
        }
        timeline.fail("\(process.name) opens \(name) again after it has discarded the replica")
    }
}
