// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Records

/// The fetch positions of a member's partitions, their streams, and the batches that await delivery.
///
///     unrouted ──leader and offset found──▶ routed ──▶ in a stream ──failure──▶ unrouted
///
/// All topics share the streams, since servers limit the calls of a connection.
struct FetchQueue: Sendable {
    /// The position in an owned partition.
    struct Cursor: Sendable {
        let grant: PartitionOwnership.Grant
        /// `nil` until the start offset is known.
        var next: Offset?
    }

    /// The partitions that one call reads, with their start offsets.
    struct Stream: Sendable {
        let id: Int
        let server: ObjectIdentifier
        let starts: [GroupPartition: Offset]
    }

    /// A batch, or offsets without records for this reader, such as transaction markers.
    struct Entry: Sendable {
        let partition: GroupPartition
        let batch: ConsumedBatch?
        let end: Offset

        fileprivate var size: Int { MemoryLayout<Entry>.stride + (batch?.sizeBytes ?? 0) }
    }

    /// The servers' limit for partitions in one call.
    static let partitionsPerStreamMax = 1024

    private(set) var cursors: [GroupPartition: Cursor] = [:]
    private(set) var unrouted: Set<GroupPartition> = []
    /// The partitions that await a stream, by server.
    private(set) var routed: [ObjectIdentifier: Set<GroupPartition>] = [:]
    private(set) var streams: [Int: Stream] = [:]
    private(set) var sizeBytes = 0
    private var entries: Deque<Entry> = []
    private var lastID = 0

    var isEmpty: Bool { entries.isEmpty }

    mutating func apply(_ change: PartitionOwnership.Change) {
        if !change.stopped.isEmpty {
            closeStreams { !change.stopped.isDisjoint(with: $0.starts.keys) }
            routed = routed.mapValues { $0.subtracting(change.stopped) }.filter { !$1.isEmpty }
            unrouted.subtract(change.stopped)
            for partition in change.stopped { cursors[partition] = nil }
            discardEntries(of: change.stopped)
        }
        for (partition, grant) in change.started {
            cursors[partition] = Cursor(grant: grant)
            unrouted.insert(partition)
        }
    }

    /// Sets positions and their server, except for partitions that have changed owners meanwhile.
    mutating func route(_ found: [GroupPartition: Cursor], to server: ObjectIdentifier) {
        for (partition, cursor) in found where cursors[partition]?.grant == cursor.grant {
            guard cursor.next != nil, unrouted.remove(partition) != nil else { continue }
            cursors[partition] = cursor
            routed[server, default: []].insert(partition)
        }
    }

    /// Returns streams for the routed partitions; they replace their servers' streams that have room.
    mutating func openStreams() -> [Stream] {
        let servers = Set(routed.keys)
        closeStreams {
            servers.contains($0.server) && $0.starts.count < Self.partitionsPerStreamMax
        }
        var opened: [Stream] = []
        for (server, partitions) in routed {
            var rest = partitions.sorted()[...]
            while !rest.isEmpty {
                var starts: [GroupPartition: Offset] = [:]
                while starts.count < Self.partitionsPerStreamMax, let partition = rest.popFirst() {
                    starts[partition] = cursors[partition]?.next
                }
                lastID += 1
                opened.append(Stream(id: lastID, server: server, starts: starts))
                streams[lastID] = opened.last
            }
        }
        routed = [:]
        return opened
    }

    mutating func streamFailed(_ id: Int) {
        if let stream = streams.removeValue(forKey: id) { unrouted.formUnion(stream.starts.keys) }
    }

    /// Queues a response, unless its stream was replaced: the successor fetches it again.
    mutating func append(
        _ batches: [ConsumedBatch], of partition: GroupPartition, upTo end: Offset, stream id: Int
    ) {
        guard streams[id] != nil else { return }
        var new = batches.map { Entry(partition: partition, batch: $0, end: $0.nextOffset) }
        if new.last?.end != end { new.append(Entry(partition: partition, batch: nil, end: end)) }
        cursors[partition]?.next = end
        entries += new
        sizeBytes += new.reduce(0) { $0 + $1.size }
    }

    mutating func popFirst() -> Entry? {
        let entry = entries.popFirst()
        sizeBytes -= entry?.size ?? 0
        return entry
    }

    mutating func discardEntries(of partitions: Set<GroupPartition>) {
        entries.removeAll { partitions.contains($0.partition) }
        sizeBytes = entries.reduce(0) { $0 + $1.size }
    }

    private mutating func closeStreams(where isAffected: (Stream) -> Bool) {
        for stream in streams.values where isAffected(stream) {
            streams[stream.id] = nil
            routed[stream.server, default: []].formUnion(stream.starts.keys)
        }
    }
}
