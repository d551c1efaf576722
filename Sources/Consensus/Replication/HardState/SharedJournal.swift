// SPDX-License-Identifier: Apache-2.0

internal import Disk
package import Sharing

/// A journal of votes that several nodes write; any thread may call.
///
/// The journal allows one sync at a time. So a node's ticket only takes its turn when it runs, and then
/// syncs all that any node has written by then.
package final class SharedJournal: Sendable {
    private let journal: Shared<HardStateJournal>
    /// Held during a sync; `nil` for the journal of one node, whose owner may use it directly.
    private let syncing: Shared<Void>?

    /// Takes over a journal, which is used only through this object afterwards.
    package init(_ journal: HardStateJournal, locks: LockMaker) {
        self.journal = Shared(journal, locks)
        syncing = Shared((), locks)
    }

    /// Wraps the journal of a single node, whose tickets touch only the files.
    init(ofOneNode journal: HardStateJournal) {
        self.journal = Shared(journal) { nil }
        syncing = nil
    }

    package func with<Value, Failure: Error>(
        _ body: (HardStateJournal) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        try journal.with { journal throws(Failure) in try body(journal) }
    }

    /// Begins a sync of all records so far; `nil` if none is needed.
    ///
    /// - Parameter isAwaited: Whether the node needs a ticket even if another node has synced its records.
    func beginSync(isAwaited: Bool) -> HardStateTicket? {
        guard syncing != nil else { return with { $0.beginSync() } }
        return isAwaited || with({ $0.needsSync }) ? HardStateTicket(work: .shared(self)) : nil
    }

    func endSync(_ ticket: HardStateTicket, _ result: Result<Void, FileError>) {
        if syncing == nil { with { $0.endSync(ticket, result) } }
    }

    /// Blocks.
    func sync() -> Result<Void, FileError> {
        syncing?.with { _ in
            guard let ticket = with({ $0.beginSync() }) else { return }
            let result = ticket.run()
            with { $0.endSync(ticket, result) }
        }
        return with { $0.failure }.map { .failure($0) } ?? .success(())
    }
}
