// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import HostCore
internal import Records
internal import Replication

/// The records of a restored replica, beside the history of its partition.
struct RestoredLog {
    typealias Entry = CompactionLedger.Entry

    /// The records that a reader of committed records gets from the replica.
    let records: [Offset: Record]
    /// The records that the source has written, also those behind open transactions.
    let written: [Offset: Entry]

    private let end: Offset
    private let isCompacted: Bool
    /// The records outside of transactions.
    private let plain: [Offset: Entry]
    /// The records that the source has shown to readers of committed records.
    private let visible: [Offset: Entry]
    /// The records of the point that are committed after the restore, ascending.
    private let committed: [Record]

    /// - Parameter heirs: The clusters through which the point has come.
    init(
        _ records: [Offset: Record], of row: RestorePointRow, from source: World,
        through heirs: [World]
    ) {
        let (group, end) = (row.log.group, row.end)
        let written = source.compactions.writtenRecords(of: group)
        let plain = written.filter { !source.transactions.has($1.record.origin.serial) }
        let visible = source.compactions.visibleRecords(of: group)
        // A transaction that the source has ended after the point may have either outcome in an heir.
        var offsets = Set(plain.keys).union(visible.filter { $1.end <= end }.keys)
        for heir in heirs { offsets.formUnion(heir.compactions.visibleRecords(of: group).keys) }
        (self.records, self.written, self.end) = (records, written, end)
        (self.plain, self.visible) = (plain, visible)
        committed = offsets.filter { $0 < end }.sorted().compactMap { written[$0]?.record }
        isCompacted = source.compactions.wasCompacted(group.topic)
    }

    /// The offsets that a restore has to bring back, ascending.
    ///
    /// - Parameter time: The time before which the point has everything that was committed.
    func required(promisedBefore time: Int64) -> [Offset] {
        let promised = [plain, visible].flatMap { $0.filter { $1.time < time }.keys }
        return Set(promised + committed.map(\.offset)).sorted()
    }

    /// Whether a record belongs to no transaction.
    func isPlain(_ offset: Offset) -> Bool { plain[offset] != nil }

    /// Whether the replica has a record, or compaction was allowed to remove it.
    func accounts(for offset: Offset) -> Bool {
        if records[offset] != nil { return true }
        guard isCompacted, offset < end, let record = written[offset]?.record else { return false }
        let versions = committed.filter { $0.key == record.key }
        if let last = versions.last, last.offset > offset { return true }
        return record.value == nil && versions.allSatisfy { records[$0.offset] == nil }
    }
}
