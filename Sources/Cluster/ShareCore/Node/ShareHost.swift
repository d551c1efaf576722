// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import ClusterCore
package import CommitLog
package import Completions
package import Faults
package import GroupCore
package import Records

/// The interface through which a ``ShareNode`` uses its server's clocks, metadata, logs and peers.
///
/// The host runs each completion once, on the share node's thread, and never before the method has
/// returned. After running completions, the host calls ``ShareNode/endTurn()``.
package protocol ShareHost: AnyObject {
    var time: GroupTime { get }
    /// The settings of all groups, according to the metadata that this server has applied.
    var groupConfigs: GroupConfigs { get }

    /// Returns the term and the offsets of a partition; throws unless this server leads it.
    func logState(of partition: GroupPartition) throws(Fault) -> LeaderLogState
    /// Turns notifications about a partition on or off.
    ///
    /// While they are on, the host calls ``ShareNode/handleLogChange(of:)`` whenever the
    /// partition's term or offsets change.
    func setWatched(_ partition: GroupPartition, _ isWatched: Bool)

    /// Waits until this server has applied all metadata changes that were acknowledged before the
    /// call.
    func catchUpWithMetadata(then completion: @escaping Completion<Void>)
    /// Asks a majority of the replicas whether this server still leads a partition.
    func confirmLeadership(
        of partition: GroupPartition, then completion: @escaping Completion<Void>)

    /// Reads batches from logs, including transaction markers and aborted batches.
    ///
    /// If memory is short, some reads may come back empty, but at least one is served.
    func readLogs(
        _ reads: [ShareLogRead],
        then completion: @escaping ([Result<FetchedBatches, Fault>]) -> Void)
    /// Finds an offset in a partition's log by running `query`.
    ///
    /// `query` is allowed to block, and to decompress batches.
    func findOffset(
        in partition: GroupPartition,
        _ query:
            @escaping @Sendable (UnifiedLog, _ inflatedSizeMax: Int) throws(UnifiedLogError) ->
            Offset,
        then completion: @escaping Completion<Offset>)

    /// Asks the group's coordinator to load or write the state of a share partition.
    func callCoordinator(
        _ call: ShareStateCall, then completion: @escaping Completion<ShareStateRequest.Answer>)
    /// Validates the dead-letter topic, and appends one batch of dead letters to it.
    ///
    /// `completion` gets the offset after the last original record whose dead letter was written.
    func writeDeadLetters(_ letters: DeadLetters, then completion: @escaping Completion<Int64>)
}

/// The term and offsets of a partition that this server leads.
package struct LeaderLogState: Sendable {
    let topic: String
    let term: Term
    /// The offsets from the log start offset to the high watermark.
    let bounds: Range<Offset>
    let lastStableOffset: Offset
    /// Whether the log copies the records of another cluster at their offsets.
    let isMirror: Bool

    package init(
        topic: String, term: Term, bounds: Range<Offset>, lastStableOffset: Offset,
        isMirror: Bool = false
    ) {
        self.topic = topic
        self.term = term
        self.bounds = bounds
        self.lastStableOffset = lastStableOffset
        self.isMirror = isMirror
    }

    /// Returns the offset at which reads end.
    func end(for isolation: Isolation) -> Offset {
        isolation == .committed ? lastStableOffset : bounds.upperBound
    }
}

/// A read of whole batches for a share consumer.
package struct ShareLogRead: Sendable {
    package var partition: GroupPartition
    package var offset: Offset
    package var bytesMax: Int
    package var isolation: Isolation
}

extension ShareSettings {
    var isolation: Isolation { readsCommitted ? .committed : .uncommitted }
}
