// SPDX-License-Identifier: Apache-2.0

package import Disk
package import Records

// Damage that is found while a replica's log is open.
//
// The log knows its terms, members and producers, so only the bytes of the entries are missing. It goes
// on appending, rolling and deleting, and each rewritten frame has the length of the damaged one.

extension Log {
    /// The outcome of a ``SegmentCheck``.
    package enum Finding: Sendable, Equatable {
        /// The log has changed meanwhile, or a resource was short.
        case inconclusive
        case sound
        /// Ranges of committed entries that wait for ``rewrite(_:at:)`` from now on.
        ///
        /// Empty if the damaged bytes held no entry, and were rewritten at once.
        case damaged([DamagedEntries])
        /// Only a new copy of the whole log helps.
        case beyondRepair(FileError)
    }

    /// Whether entries that recovery has found damaged are still missing.
    var awaitsRewrite: Bool { regions.contains { !$0.isLate } }

    /// Whether any entry waits to be rewritten.
    package var hasDamagedEntries: Bool { !regions.isEmpty }

    /// Whether an entry waits that other replicas may have removed already.
    package var hasDamageBeforeStart: Bool {
        // Each replica evicts on its own, up to the end of the archive.
        let start = max(localStart, archiveEntries.last?.state.end.offset ?? .zero)
        return start > .zero && regions.contains { $0.offset <= start }
    }

    /// The paths of the stores, ascending.
    package var storePaths: [String] { segments.map(\.store.path) }

    /// Whether a store of an earlier snapshot is still in the log, and not a replacement of it.
    package func hasStore(_ path: String, of snapshot: LogSnapshot) -> Bool {
        let earlier = (snapshot.closed + [snapshot.active]).first { $0.store.path == path }
        return segments.contains { $0.header.salt == earlier?.header.salt }
    }

    /// The path of the store with an entry.
    package func storePath(of index: LogIndex) -> String {
        let reader = entryReader()
        return reader.segment(reader.segmentNumber(of: index)).store.path
    }

    /// Prepares the check of a store; `nil` if the log has no such store, or is not open.
    package func check(ofStore path: String) -> SegmentCheck? {
        let segments = segments
        guard state == .open, let number = segments.firstIndex(where: { $0.store.path == path })
        else { return nil }
        let next = number + 1 < segments.count ? segments[number + 1].header : nil
        return SegmentCheck(
            segment: segments[number], endIndex: next?.baseIndex ?? nextIndex,
            endOffset: next?.baseOffset ?? nextOffset, termHistory: termHistory,
            version: truncationCount + rewriteCount)
    }

    /// Takes the result of a check, and rewrites what needs no other replica.
    package func apply(_ result: SegmentCheck.Result) throws(LogError) -> Finding {
        let check = result.check
        guard state == .open, check.version == truncationCount + rewriteCount,
            let number = segments.firstIndex(where: { $0.store === check.segment.store })
        else { return .inconclusive }
        if let failure = result.failure {
            return failure.isShortage ? .inconclusive : .beyondRepair(failure)
        }
        let found = result.regions.filter { new in
            !regions.contains {
                $0.segment == new.segment && $0.start < new.end && new.start < $0.end
            }
        }
        let isCut = result.firstMissing.map { index in
            !regions.contains { $0.first <= index && index <= $0.last }
        }
        // A cut leaves no room for the entries, and no other replica need have an uncommitted one.
        let stated = number < closed.count ? segments[number + 1].header.previous?.size : nil
        let isShort = !found.isEmpty && stated ?? 0 > segments[number].size
        let isCleaned = segments[number].isCleaned && !found.isEmpty
        guard isCut != true, !isShort, !isCleaned, found.allSatisfy({ $0.last <= commitIndex })
        else {
            return .beyondRepair(
                FileError(.read, check.segment.store.path, code: 0, reason: .inputOutput))
        }
        guard result.isHeaderDamaged || !found.isEmpty else { return .sound }
        let segment = segments[number]
        try rewriting { () throws(FileError) in
            if result.isHeaderDamaged {
                try segment.store.write(segment.header.encoded, at: 0)
                try segment.store.sync()
            }
            for region in found where region.first > region.last {
                try fill(region, of: segment)
            }
        }
        let entries = found.filter { $0.first <= $0.last }
        regions = (regions + entries).sorted { $0.first < $1.first }
        noteDamages()
        return .damaged(
            entries.map { DamagedEntries(first: $0.first, last: $0.last, termsAreKnown: true) })
    }
}
