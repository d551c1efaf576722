// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Disk

extension HardStateJournal {
    /// Empties a write-ahead log all of whose records are flushed or parked; blocks.
    ///
    /// Unless a log is parked, the journal then expects none, and its folder is removed.
    ///
    /// - Returns: The folders of the parked logs.
    @discardableResult
    package func retire(_ wal: WALFolder) throws(FileError) -> [String] {
        let parked = try wal.clear()
        expectWAL(!parked.isEmpty)
        if wantsRewrite, let ticket = beginSync() { endSync(ticket, ticket.run()) }
        if let failure { throw failure }
        if parked.isEmpty, !expectsWAL { try wal.remove() }
        return parked
    }
}
