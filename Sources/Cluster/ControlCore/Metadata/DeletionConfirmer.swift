// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Disk
internal import Faults
internal import HostCore
internal import Records

/// Confirms that this server has no files of deleted topics any more, so that the state can forget them.
///
/// Invariant: a deletion is confirmed only once it survives a crash here. A start with an older state
/// would make the topic's folders again, and no later state would explain them.
final class DeletionConfirmer {
    /// The most topics in one confirmation.
    private static let topicsMax = 10_000

    private let context: ControlContext
    private let metadata: MetadataLog
    /// The end of the applied events when each deletion that awaits this server was first seen.
    private var firstSeenAt: [TopicID: Offset] = [:]
    private var durableEnd = Offset.zero

    init(_ context: ControlContext, _ metadata: MetadataLog) {
        self.context = context
        self.metadata = metadata
    }

    /// Returns the confirmation that is due; called once a second.
    func confirm(in state: ClusterState) throws(Fault) -> [ClusterEvent] {
        // Format version 1 has no such event, and no snapshots either.
        guard context.settings.layout.hasPeers || metadata.wantsSnapshot else { return [] }
        let waiting = state.deletions.filter { $0.unconfirmed.contains(context.own) }.map(\.id)
        let durable = filterDurable(waiting)
        guard !durable.isEmpty else { return [] }
        let present = Set(try context.directory.partitions().known.map(\.topic))
        let removed = durable.filter { !present.contains($0) }.prefix(Self.topicsMax)
        guard !removed.isEmpty else { return [] }
        do throws(FileError) {
            // Otherwise a power cut could bring back folders of topics that nobody knows.
            try context.directory.syncPartitions()
        } catch {
            throw Fault(error)
        }
        return [.server(.filesAreGone(context.own, of: Array(removed)))]
    }

    /// Returns the deletions that are known to be durable, and asks about the others for the next call.
    private func filterDurable(_ waiting: [TopicID]) -> [TopicID] {
        // A standalone server starts with all events of its log.
        guard context.settings.layout.hasPeers else { return waiting }
        firstSeenAt = Dictionary(waiting.map { ($0, firstSeenAt[$0] ?? metadata.next) }) {
            first, _ in first
        }
        let durable = waiting.filter { firstSeenAt[$0].map { $0 <= durableEnd } == true }
        guard durable.count < waiting.count else { return durable }
        context.ask(.findDurableEvents) { [self] result in
            guard case .success(let response) = result else { return }
            durableEnd = max(durableEnd, response.durableEventsEnd)
        }
        return durable
    }
}
