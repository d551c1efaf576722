// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
internal import CommitLog
internal import Records

// Compares objects by content. A cluster that was rolled back reuses terms and offsets, so objects
// from before and after the rollback can cover the same entries. Until the older objects are
// deleted, only the content shows which object belongs to the current log.
extension LogArchive {
    /// A summary of the entries that an object has in a given range, for comparing two objects.
    private enum Content: Equatable {
        /// A checksum of the entries.
        case entries(UInt32)
        /// The object's entries do not start or end at the bounds of the compared range.
        case mismatch
        /// The entries cannot be compared, because they were compacted or are damaged.
        case unknown
    }

    /// Whether two objects have different log entries at the same indexes; blocks on the bucket.
    func haveConflictingEntries(
        _ left: Manifest.Row, _ right: Manifest.Row, as kind: ObjectKeys.Kind
    )
        throws(BucketError) -> Bool
    {
        let first = max(left.first, right.first)
        let end = min(left.end, right.end)
        guard first < end else { return false }
        let contents = [
            try content(of: left, kind, in: first..<end),
            try content(of: right, kind, in: first..<end),
        ]
        return !contents.contains(.unknown)
            && (contents[0] != contents[1] || contents[0] == .mismatch)
    }

    /// Reads a range of log entries from an object, and summarizes them for comparison.
    private func content(
        of row: Manifest.Row, _ kind: ObjectKeys.Kind, in entries: Range<LogPosition>
    )
        throws(BucketError) -> Content
    {
        do throws(BucketError) {
            let file = try open(row, as: kind)
            var reader = SliceEntries(
                file, size: row.size, footer: file.footer, entries: entries, after: .zero)
            var checksum: UInt32 = 0
            while true {
                guard let read = try? reader.next() else {
                    if let failure = file.failure { throw failure }
                    return .mismatch
                }
                guard !read.isEmpty else { return .entries(checksum) }
                guard !read.contains(where: \.isCleaned) else { return .unknown }
                // Compare only batches: a restore replaces other entries with no-ops.
                for entry in read where entry.kind == .batch {
                    var bytes: [UInt8] = []
                    bytes.appendBigEndian(checksum)
                    bytes.appendBigEndian(entry.baseOffset.rawValue)
                    bytes.appendBigEndian(entry.payloadChecksum)
                    checksum = CRC32C.checksum(bytes)
                }
            }
        } catch  where error.isLoss {
            return .unknown
        }
    }
}
