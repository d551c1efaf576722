// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import CommitLog
internal import Disk
internal import Faults
internal import Records

/// The readable events of a closed metadata log, committed or not.
package struct StoredMetadata: Sendable {
    private(set) var events: [ClusterEvent] = []
    /// The term of the latest leader election in the log.
    ///
    /// It is zero for a log that was written by an early release without a journal of votes,
    /// because such a log records no elections.
    private(set) var electedTerm = Term.zero
    /// The error of the first event that this release does not know.
    private(set) var unsupported: Fault?
    /// Builds the cluster state from the events that were read.
    private var replay = ClusterReplay(growthMin: 0)

    /// Reads the segment files in a folder; ignores damage, which the log's recovery reports.
    init(in folder: String, on files: any FileSystem) {
        replay.isOnlyCopy = true
        for name in ((try? files.list(folder)) ?? []).sorted() where name.hasSuffix(".store") {
            try? read(folder + "/" + name, on: files)
        }
    }

    package var state: ClusterState { replay.state }

    /// The offset after the last event.
    var end: Int64 { replay.next }

    private mutating func read(_ path: String, on files: any FileSystem) throws {
        var batches: [(position: UInt64, size: Int)] = []
        var term = electedTerm
        try SegmentDump.dump(path: path, on: files) { item in
            guard case .frame(let frame, let start, _) = item else { return }
            if frame.kind == .noOp { term = max(term, frame.term) }
            guard frame.kind == .batch else { return }
            batches.append((start + UInt64(FrameHeader.size), frame.payloadLength))
        }
        electedTerm = term
        let file = try files.open(path, .read)
        for batch in batches {
            let bytes = try file.bytes(at: batch.position, count: batch.size)
            let records = try unsafe bytes.withUnsafeBytes { try unsafe RecordBatch.decode($0) }
            for record in records where record.offset.rawValue >= end { apply(record) }
        }
    }

    private mutating func apply(_ record: Record) {
        if let event = ClusterEvent(record.value ?? []) { events.append(event) }
        do throws(Fault) {
            _ = try replay.apply(
                key: record.key ?? [], value: record.value ?? [], at: record.offset.rawValue)
        } catch {
            unsupported = unsupported ?? error
        }
    }
}
