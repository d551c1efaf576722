// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Disk
internal import Faults
internal import HostCore
internal import Records

/// Confirms that this server has removed the files of deleted topics, so that the cluster state can
/// forget those topics.
///
/// Invariant: a deletion is confirmed only once its event is durable on this server. Otherwise a
/// restart with an older state would recreate the topic's directories, and no later event would
/// remove them.
final class DeletionConfirmer {
    /// The maximum number of deleted topics that one event confirms.
    private static let topicsMax = 10_000

    private let context: ControlContext
    private let metadata: MetadataLog
    /// For each deleted topic that this server has yet to confirm, an offset of the metadata log
    /// after the deletion event.
    ///
    /// The offset is the end of the applied events when this server first saw the deletion.
    private var firstSeenAt: [TopicID: Offset] = [:]
    /// The offset before which the metadata events are known to be durable on this server.
    private var durableEnd = Offset.zero

    init(_ context: ControlContext, _ metadata: MetadataLog) {
        self.context = context
        self.metadata = metadata
    }

    /// Returns the event that lists the deleted topics whose files are gone from this server, if
    /// there are any.
    ///
    /// Every server calls this method once a second.
    func confirmationEvents(in state: ClusterState) throws(Fault) -> [ClusterEvent] {
        // A standalone server writes metadata format version 1 until it needs a snapshot. That
        // version has no event to confirm a deletion.
        guard context.settings.layout.hasPeers || metadata.isSnapshotDue else { return [] }
        let waiting = state.deletions.filter { $0.unconfirmed.contains(context.localServer) }.map(
            \.id)
        let durable = durablyDeletedTopics(waiting)
        guard !durable.isEmpty else { return [] }
        let present = Set(try context.directory.partitions().known.map(\.topic))
        let removed = durable.filter { !present.contains($0) }.prefix(Self.topicsMax)
        guard !removed.isEmpty else { return [] }
        do throws(FileError) {
            // Without the sync, a power cut could bring back the directories of topics that the
            // cluster state has forgotten.
            try context.directory.syncPartitions()
        } catch {
            throw Fault(error)
        }
        return [.server(.filesAreGone(context.localServer, of: Array(removed)))]
    }

    /// Returns the topics whose deletion event is known to be durable on this server.
    ///
    /// If any topic is left out, also refreshes `durableEnd` for the next call.
    private func durablyDeletedTopics(_ waiting: [TopicID]) -> [TopicID] {
        // A standalone server replays its whole log at startup, so every applied deletion is
        // durable.
        guard context.settings.layout.hasPeers else { return waiting }
        firstSeenAt = Dictionary(waiting.map { ($0, firstSeenAt[$0] ?? metadata.nextOffset) }) {
            first, _ in first
        }
        let durable = waiting.filter { firstSeenAt[$0].map { $0 <= durableEnd } == true }
        guard durable.count < waiting.count else { return durable }
        context.askReplicas(.findDurableEvents) { [self] result in
            guard case .success(let response) = result else { return }
            durableEnd = max(durableEnd, response.durableEventsEnd)
        }
        return durable
    }
}
