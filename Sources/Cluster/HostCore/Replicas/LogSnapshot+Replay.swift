// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Faults
package import Records

extension LogSnapshot {
    /// Calls `body` for each committed record at or after the offset `start`, in order.
    ///
    /// Blocks. Begins at the log start offset if that is higher than `start`. Ends at the last
    /// stable offset, and leaves out aborted transactions.
    ///
    /// - Parameters:
    ///   - name: The log's name, for error messages.
    ///   - damagedIndex: Called with the base offset of each segment whose index needs a rebuild.
    ///   - fault: Replaces the default conversion of a read error into a fault.
    /// - Returns: The offset at which the replay has ended. The offsets of records that a repair
    ///   has discarded count as replayed.
    @discardableResult
    package func replay(
        from start: Offset, of name: String, damagedIndex: (Offset) -> Void,
        fault: ((LogError) -> Fault)? = nil,
        _ body: (Record) throws(Fault) -> Void
    ) throws(Fault) -> Offset {
        var offset = max(start, logStartOffset)
        let stable = limited(to: .committed)
        while offset < lastStableOffset {
            let result: ReadResult
            do throws(LogError) {
                result = try stable.read(from: offset, bytesMax: 1 << 20, verifying: true)
            } catch {
                if let fault { throw fault(error) }
                // Omit the usual hint to resume reading after the damage: a replay cannot skip
                // records.
                guard case .damaged(let damage) = error else { throw Fault(error, of: name) }
                throw Fault(.dataLoss, "\(name): \(damage)", hint: StoreCheck.remedy)
            }
            if let segment = result.damagedIndex { damagedIndex(segment) }
            guard !result.batches.isEmpty else { return result.batches.nextOffset }
            var records: [Record] = []
            do throws(BatchError) {
                try unsafe result.batches.filtered(for: .committed).forEachBatch {
                    bytes throws(BatchError) in
                    records += try unsafe RecordBatch.decode(bytes)
                }
            } catch {
                throw Fault(
                    .dataLoss, "\(name) contains a damaged record: \(error)",
                    hint: StoreCheck.remedy)
            }
            // The first batch may begin before the offset.
            for record in records where record.offset >= offset { try body(record) }
            offset = result.batches.nextOffset
        }
        return offset
    }
}
