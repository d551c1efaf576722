// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import HostCore
internal import Records

extension LogSnapshot {
    /// Replays the committed records from an offset on, and returns the offset after them.
    @discardableResult
    func forEachRecord(
        from start: Offset, of name: String, _ body: (Record) throws(Fault) -> Void
    ) throws(Fault) -> Offset {
        try replay(from: start, of: name, damagedIndex: { _ in }, body)
    }
}
