// SPDX-License-Identifier: Apache-2.0

package import Records

/// An entry that the owner of a log has recorded as synced, with its term.
///
/// A leader replaces entries in place, so an older copy of a store may have others, all with valid
/// checksums. A lower term shows them. A higher one proves nothing: a skip has that of its last entry.
package struct EntryWitness: Sendable, Equatable {
    var index: LogIndex
    var term: Term

    /// Creates a witness; one with the term zero contradicts nothing.
    package init(index: LogIndex = .zero, term: Term = .zero) {
        self.index = index
        self.term = term
    }

    /// Whether a frame has a replaced entry in the place of this one; a repair guesses a gap's term.
    func isContradicted(by frame: FrameHeader) -> Bool {
        frame.kind.isEntry && frame.kind != .gap && frame.index <= index && index < frame.nextIndex
            && frame.term < term
    }

    func damage(of store: String) -> Damage {
        Damage(
            offsets: 0..<0, path: store, position: 0,
            reason: "the file is an older copy, with entries that a leader has replaced")
    }

    /// Throws if a log has a replaced entry in the place of this one, or takes a damaged one for such.
    package func check(_ log: Log) throws(LogError) {
        guard term > .zero, index >= log.firstIndex, let known = log.knownTerm(at: index) else {
            return
        }
        // Recovery and later checks deal with frames that cannot be read.
        let frame = (try? log.entryReader().find(index))?.frame
        let isDamaged = log.damagedEntries.contains { $0.first <= index && index <= $0.last }
        if isDamaged ? known < term : frame.map(isContradicted) == true {
            throw .damaged(damage(of: log.storePath(of: index)))
        }
    }
}

extension Log {
    /// The term of an entry; `nil` if it is not in the log, too old, or was lost with the entry.
    package func knownTerm(at index: LogIndex) -> Term? {
        let isLost = damagedEntries.contains {
            !$0.termsAreKnown && $0.first <= index && index <= $0.last
        }
        return isLost ? nil : term(at: index)
    }
}
