// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Faults

/// The state that follows from the records of the metadata log, as a server reads them one by one.
///
/// A snapshot of the state replaces all events before it, which the log then removes:
///
/// ```
/// old events … │ snapshot │ new events …
///              ▲ the log start, once the snapshot is committed
/// ```
///
/// A replica that was far behind gets the files of its leader, and these may begin before the
/// snapshot. Events there change a state that this server does not have, so it keeps its own until
/// it reads the snapshot.
///
/// The key of a snapshot's record is its own offset. If another record came between the making of a
/// snapshot and its record, the two differ, and every server ignores the snapshot.
public struct ClusterReplay: Sendable {
    /// A committed event, with its request and what became of it.
    public struct Applied: Sendable {
        public var event: ClusterEvent
        public var request: ClusterEvent.RequestID?
        public var outcome: ClusterOutcome
    }

    public private(set) var state = ClusterState()
    /// The offset of the next record.
    public private(set) var next: Int64 = 0
    /// The offset of the last snapshot; everything before it can be removed.
    public private(set) var snapshot: Int64?
    /// Whether records before ``next`` were missing, so that the state waits for a snapshot.
    public private(set) var lacksEvents = false
    /// Whether no other replica can supply missing records, so that the later events apply without them.
    package var isOnlyCopy = false
    /// The highest schema id that such missing records may have given.
    package private(set) var schemaIDsLost: Int32 = 0
    /// Whether records were missing since the last snapshot.
    private var hasSkipped = false
    private let growthMin: Int
    /// The approximate size of the records since the last snapshot, and its limit before the next
    /// one, in bytes.
    private var (growth, growthAllowed): (Int, Int)

    /// The growth after which a snapshot pays, as a multiple of the size of the last one.
    private static let growthFactor = 4
    /// The bytes that a record takes beside its key and value; most are alone in a batch.
    private static let recordOverhead = 160
    /// The most producer ids that one event reserves.
    package static let producerIDBlockSize: UInt32 = 1000

    /// The replay of a log from its beginning.
    ///
    /// - Parameter growthMin: The growth in bytes below which the log gets no new snapshot.
    public init(growthMin: Int) {
        self.growthMin = growthMin
        (growth, growthAllowed) = (0, growthMin)
    }

    /// Applies the record at an offset.
    ///
    /// - Returns: `nil` if the record changes nothing here, as a snapshot of the present state.
    /// - Throws: ``Faults/ErrorCode/unsupportedFormat`` for an event that this version does not know.
    public mutating func apply(
        key: [UInt8], value: [UInt8], at offset: Int64
    ) throws(Fault) -> Applied? {
        guard let event = ClusterEvent(value) else {
            throw Fault(
                .unsupportedFormat,
                "the metadata log contains an event that this release does not support")
        }
        skip(to: offset)
        next = offset + 1
        growth += Self.recordOverhead + key.count + value.count
        if case .state = event {
            guard key == Self.key(ofSnapshotAt: offset) else { return nil }
            snapshot = offset
            (growth, growthAllowed) = (0, max(growthMin, Self.growthFactor * value.count))
            guard hasSkipped else {
                state.apply(event)
                return nil
            }
            // An empty state takes any snapshot.
            (state, hasSkipped, lacksEvents) = (ClusterState(), false, false)
        }
        guard !lacksEvents else { return nil }
        let request = ClusterEvent.RequestID(key)
        let outcome = state.apply(event, request: request)
        return Applied(event: event, request: request, outcome: outcome)
    }

    /// Notes that the log has no records between the last one and an offset.
    public mutating func skip(to offset: Int64) {
        guard offset > next else { return }
        if isOnlyCopy {
            // Each missing event may have reserved producer ids, which are never issued twice.
            let reserved = min(offset - next, Int64(Int32.max)) * Int64(Self.producerIDBlockSize)
            state.producerIDsEnd += min(reserved, .max - state.producerIDsEnd)
            let used = Int64(max(schemaIDsLost, state.registry.lastID))
            schemaIDsLost = Int32(clamping: used + min(offset - next, Int64(Int32.max)))
        }
        (next, hasSkipped, lacksEvents) = (offset, true, !isOnlyCopy)
    }

    private static func key(ofSnapshotAt offset: Int64) -> [UInt8] {
        var key: [UInt8] = []
        key.appendBigEndian(offset)
        return key
    }

    // MARK: Writing snapshots, as the log's leader

    /// Whether the log has grown enough since the last snapshot.
    public var wantsSnapshot: Bool { growth > growthAllowed && !lacksEvents }

    /// Returns the record of a snapshot, to be appended at ``next``.
    ///
    /// `nil` if it would be larger than the limit, or unreadable: no server could start any more if
    /// its log began with that.
    public func makeSnapshot(sizeMax: Int) -> (key: [UInt8], value: [UInt8])? {
        let event = ClusterEvent.state(state)
        let value = event.encoded
        guard value.count <= sizeMax, ClusterEvent(value) == event else { return nil }
        return (Self.key(ofSnapshotAt: next), value)
    }

    /// Allows the log to become twice as long, since no snapshot could be made.
    public mutating func postponeSnapshot() { growthAllowed = 2 * growth }
}
