// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Makes this server's replicas match the committed cluster state, by issuing commands for the
/// differences.
///
/// No other type opens, configures, closes or removes replicas. The reconciler normally checks only
/// the topics that new events name. It checks all topics after a snapshot, or after a change of
/// servers or topic defaults.
///
/// Invariant: a replica's directory is removed in only three cases:
///
/// - Its topic is deleted.
/// - An aborted restore built the directory.
/// - The partition's replica assignment no longer includes the replica. That assignment must be at
///   least as new as the one that created the directory, because an older assignment cannot include
///   the replica yet.
final class ReplicaReconciler {
    /// A topic's state at the time when the local replicas were last updated to match it.
    private struct ReconciledTopic {
        var applied: AppliedTopic
        /// The directory of the local replica, by partition number; `nil` if there is no local
        /// replica.
        var folders: [ReplicaFolder?]
        /// The members and leader that each partition's Raft group should have, by partition
        /// number.
        var targets: [RaftGroupTarget?]
    }

    /// The changes that the local replicas need in order to match the cluster state.
    private struct ReplicaChanges {
        /// The replicas to close and remove.
        var leaving: [ReplicaFolder] = []
        var opening: [ReplicaSpec] = []
        var configuring: [ReplicaCommand] = []
        var changed: [AppliedTopic] = []
    }

    private let context: ControlContext
    private var reconciledTopics: [TopicID: ReconciledTopic] = [:]
    /// The deleted topics in which groups keep their positions for a new copy.
    private var retainedTopics: Set<TopicID> = []
    private var defaults: TopicDefaults?
    /// The replica directories that were found at startup or built by a restore, and are not open.
    ///
    /// The directories stay on disk because this server's cluster state may be out of date. A later
    /// event may still assign these replicas to this server.
    private var unopenedFolders: [ReplicaFolder] = []
    /// Whether reassignments of the consumer groups' internal log are postponed until
    /// ``allowGroupLogMoves()`` is called.
    private var postponesGroupLogMoves: Bool

    init(_ context: ControlContext) {
        self.context = context
        postponesGroupLogMoves = context.settings.postponesGroupLogMoves
    }

    private var assignment: ReplicaAssignment { ReplicaAssignment(context) }

    /// Opens the local replicas of all topics, and removes obsolete replica directories.
    func start() throws(Fault) {
        let folders = try context.directory.partitions()
        for name in folders.strays {
            context.log(.warning, "unexpected file in the data directory", ["name": name])
        }
        unopenedFolders = folders.known.sorted { $0.name < $1.name }
        _ = updateDefaults()
        updateRetainedTopics()
        reconcile(context.state.topics, areNew: false)
        for folder in unopenedFolders where reconciledTopics[folder.topic] == nil {
            let fields: KeyValuePairs = ["folder": context.directory.path(of: folder)]
            // After a crash, a cluster member may not know the topic yet. It learns of the topic
            // once the controller confirms that the latest events are committed.
            if context.settings.layout.hasPeers {
                context.log(
                    .notice, "keeping a partition directory whose topic is not known yet", fields)
            } else {
                context.log(
                    .warning, "ignoring a partition directory that belongs to no topic", fields)
            }
        }
    }

    /// Updates the local replicas after events have changed the cluster state.
    func reconcile(after events: [ClusterEvent]) {
        let state = context.state
        let concernsAll = events.contains { event in
            if case .state = event { true } else { event.movesServers }
        }
        updateRetainedTopics()
        let haveDefaultsChanged = updateDefaults()
        let named = Set(events.flatMap(\.topics))
        guard concernsAll || haveDefaultsChanged || !named.isEmpty else { return }
        let topics = state.topics.filter {
            concernsAll || haveDefaultsChanged || named.contains($0.id)
        }
        // Delete first: a new topic may reuse a deleted topic's name.
        removeDeletedTopics(
            (concernsAll ? Set(reconciledTopics.keys) : named).subtracting(topics.map(\.id))
                .sorted())
        reconcile(topics, areNew: true)
    }

    /// Tracks a replica directory that a restore has built.
    ///
    /// If a later restore attempt has already made the directory obsolete, it is removed at once.
    func trackRestoredFolder(_ folder: ReplicaFolder) {
        if !unopenedFolders.contains(folder) { unopenedFolders.append(folder) }
        removeObsoleteFolders()
    }

    /// Allows the consumer groups' internal log to be replicated to other servers.
    func allowGroupLogMoves() {
        postponesGroupLogMoves = false
        if let topic = context.state.topic(id: GroupsTopic.id) { reconcile([topic], areNew: true) }
    }

    /// Checks that the commands issued so far reflect the whole committed state.
    func checkInvariants() {
        let topics = context.state.topics
        precondition(
            reconciledTopics.count == topics.count,
            "\(reconciledTopics.count) topics are applied, and the state has \(topics.count)")
        for topic in topics {
            precondition(
                reconciledTopics[topic.id]?.applied.topic == topic,
                "a committed change of the topic \(topic.name) is not applied")
        }
    }

    /// Reads the current topic defaults; returns whether they have changed.
    private func updateDefaults() -> Bool {
        guard context.topicDefaults != defaults else { return false }
        defaults = context.topicDefaults
        let ignored = TopicDefaults.differences(
            of: context.settings.topicDefaults.entries, from: context.state)
        if !ignored.isEmpty {
            context.log(
                .warning,
                "topics.default.* differs from the cluster's topic defaults, which apply instead",
                ["ignored": ignored.text])
        }
        return true
    }

    /// Follows the state's deleted copies, and has the positions removed that are no longer kept.
    private func updateRetainedTopics() {
        let retained = Set(context.state.deletedCopies.map(\.id))
        let released = retainedTopics.subtracting(retained).filter { reconciledTopics[$0] == nil }
        retainedTopics = retained
        if !released.isEmpty { context.outputs.append(.positionsObsolete(released.sorted())) }
    }

    private func removeDeletedTopics(_ ids: [TopicID]) {
        let deleted = ids.compactMap { reconciledTopics.removeValue(forKey: $0) }
        guard !deleted.isEmpty else { return }
        context.outputs.append(.topicsDeleted(deleted.map(\.applied.topic)))
        let obsolete = deleted.map(\.applied.topic.id).filter { !retainedTopics.contains($0) }
        context.outputs.append(.positionsObsolete(obsolete))
        for entry in deleted {
            let topic = entry.applied.topic
            let groups = entry.folders.indices.map { RaftGroupID(topic: topic.id, partition: $0) }
            for (group, target) in zip(groups, entry.targets) where target != nil {
                context.tellReplicas(.setTarget(nil, of: group))
            }
            closeAndRemove(
                entry.folders.compactMap(\.self),
                because: Fault(.topicNotFound, "topic \(topic.name) was deleted"))
            let terms = groups.compactMap { context.view.leader(of: $0)?.term }
            if let term = terms.max() { context.deletedTerms.recordDeletion(inTerm: term) }
            context.publishViewChange(.groupsDeleted(groups))
        }
    }

    /// Closes local replicas, giving `fault` as the reason, and removes their directories.
    private func closeAndRemove(_ folders: [ReplicaFolder], because fault: Fault) {
        guard !folders.isEmpty else { return }
        let groups = folders.map { RaftGroupID(topic: $0.topic, partition: $0.partition) }
        context.outputs += [
            .replicas(.release(groups, because: fault)), .replicas(.remove(folders)),
        ]
    }

    /// Opens, configures and removes local replicas so that they match the given topics.
    private func reconcile(_ topics: [ClusterState.Topic], areNew: Bool) {
        var plan = ReplicaChanges()
        let defaults = context.topicDefaults
        for topic in topics {
            addChanges(
                AppliedTopic(topic: topic, settings: defaults.settings(of: topic)), into: &plan)
        }
        closeAndRemove(
            plan.leaving, because: Fault(.notLeader, "the partition has moved to other servers"))
        context.outputs += plan.configuring.map { .replicas($0) }
        // Open all replicas with one command, so that their syncs overlap.
        if !plan.opening.isEmpty {
            context.outputs.append(.replicas(.open(plan.opening, areNew: areNew)))
        }
        if !plan.changed.isEmpty { context.outputs.append(.topicsChanged(plan.changed)) }
        removeObsoleteFolders()
    }

    /// Compares a topic with its previous state, and adds the differences to `plan`.
    private func addChanges(_ applied: AppliedTopic, into plan: inout ReplicaChanges) {
        let topic = applied.topic
        let before = reconciledTopics[applied.topic.id]
        let isPostponed = postponesGroupLogMoves && topic.id == GroupsTopic.id
        let assignment = assignment
        var entry = ReconciledTopic(applied: applied, folders: [], targets: [])
        var staying: [RaftGroupID] = []
        for number in topic.placements.indices {
            let group = RaftGroupID(topic: topic.id, partition: number)
            let isKnown = before?.folders.indices.contains(number) ?? false
            let target = isPostponed ? nil : assignment.target(of: topic.placements[number])
            if target != (isKnown ? before?.targets[number] : nil) {
                context.tellReplicas(.setTarget(target, of: group))
            }
            let old = isKnown ? before?.folders[number] : nil
            let new = assignment.folder(topic, number)
            entry.targets.append(target)
            entry.folders.append(new)
            if let old, old != new { plan.leaving.append(old) }
            guard let new else { continue }
            if old == new {
                staying.append(group)
            } else {
                plan.opening.append(assignment.spec(of: new, applied))
            }
        }
        reconciledTopics[topic.id] = entry
        guard before?.applied.topic != topic || before?.applied.settings != applied.settings else {
            return
        }
        plan.changed.append(applied)
        if before?.applied.settings.values != applied.settings.values, !staying.isEmpty {
            plan.configuring.append(.configure(staying, applied.settings.values))
        }
        let unsupported = applied.settings.unsupported
        if !unsupported.isEmpty, unsupported != before?.applied.settings.unsupported {
            context.log(
                .error,
                "a topic has settings that this release does not support; its retention is suspended",
                ["topic": topic.name, "settings": unsupported.text])
        }
    }

    /// Removes the unopened replica directories that the cluster state shows to be obsolete.
    private func removeObsoleteFolders() {
        var obsolete: [ReplicaFolder] = []
        unopenedFolders.removeAll { folder in
            guard let entry = reconciledTopics[folder.topic] else {
                let aborted = context.state.remote.aborted
                guard
                    context.state.isDeleted(folder.topic)
                        || aborted.hasBuilt(folder.topic, assignment: folder.assignment)
                else { return false }
                obsolete.append(folder)
                return true
            }
            guard entry.folders.indices.contains(folder.partition) else { return false }
            if entry.folders[folder.partition] == folder { return true }
            // A standalone server keeps the replica directory. It may have been started on a
            // cluster member's data directory. It does not know that member's server number, and so
            // cannot tell which replicas are its own.
            guard context.settings.layout.hasPeers,
                folder.assignment <= entry.applied.topic.placements[folder.partition].assignment
            else { return false }
            obsolete.append(folder)
            return true
        }
        if !obsolete.isEmpty { context.outputs.append(.replicas(.remove(obsolete))) }
    }
}
