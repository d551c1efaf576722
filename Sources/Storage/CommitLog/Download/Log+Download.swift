// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

// Evicted segments return to the disk one at a time, the newest first, and the local start falls.
//
// Invariants:
// - a store is durable under its name before the local start includes it;
// - a snapshot of the producers on the disk has the aborted transactions of all these stores.
//
// A crash before the lower start is recorded loses only the work: recovery removes the store again.
extension Log {
    /// The outcome of ``install(_:)``.
    package enum Installation: Sendable, Equatable {
        case installed
        /// Try again after the running sync, or once more entries are committed.
        case waiting
        /// The log begins elsewhere by now; discard the download.
        case obsolete
    }

    /// Whether some retained records are read from the archive.
    package var hasEvictedRecords: Bool { logStartOffset < localStart }

    private var firstHeader: StoreHeader { closed.first?.header ?? active.header }

    /// Takes back the evicted records that the files still have; returns whether there were any.
    package func reclaimEvictedRecords() -> Bool {
        let start = max(logStartOffset, startOffset)
        guard state == .open, regions.isEmpty, !ticketIsOut, start < localStart else {
            return false
        }
        lowerLocalStart(to: start)
        return true
    }

    /// Creates the file for the segment before the first one; `nil` while the log cannot take one.
    package func beginDownload() throws(LogError) -> SegmentDownload? {
        // A segment that waits for its removal may have the name of the new one.
        guard mayPrepend, removable.isEmpty, var archive = readableArchive?.state else {
            return nil
        }
        archive.start = logStartOffset
        let file = try onDisk { () throws(FileError) in
            try removeIfPresent(SegmentName.downloading)
            return try fileSystem.open(directory + "/" + SegmentName.downloading, .create)
        }
        return SegmentDownload(
            archive, into: file, before: firstHeader, salt: salts.next(),
            indexInterval: settings.indexInterval)
    }

    private var mayPrepend: Bool {
        state == .open && regions.isEmpty && hasEvictedRecords && localStart == startOffset
            && commitIndex >= firstIndex
    }

    /// Removes the file of an unfinished download.
    package func discardDownload() {
        // The next download or the next start removes it otherwise.
        try? removeIfPresent(SegmentName.downloading)
    }

    /// Makes a finished download the log's first segment; blocks.
    ///
    /// No ``SegmentRemoval`` of the log may be running.
    package func install(_ download: SegmentDownload) throws(LogError) -> Installation {
        guard let writer = download.writer, let end = writer.header.cleaned else {
            preconditionFailure("the download is not finished")
        }
        guard mayPrepend, download.successor.salt == firstHeader.salt else { return .obsolete }
        // A running sync writes the higher start, and a snapshot without these transactions.
        guard !ticketIsOut, download.aborted.allSatisfy({ $0.end <= highWatermark }) else {
            return .waiting
        }
        var table = transactions
        table.restore(download.aborted, markersEnd: download.markersEnd)
        try onDisk { () throws(FileError) in
            try removeLeftovers()
            for name in ProducerSnapshot.names where table != transactions {
                try removeIfPresent(name)
            }
        }
        try syncNames()
        let segment = try install(writer, end, from: SegmentName.downloading)
        try syncNames()
        let start = max(logStartOffset, segment.baseOffset)
        termHistory.correct(term: download.lastTerm, before: download.end.index)
        closed.insert(segment, at: 0)
        transactions = table
        if hasProducers { lastCheckpoint?.hasProducers = true }
        if cleaning.cleanOffset > segment.baseOffset {
            // The replica that has uploaded the store may have cleaned less than this one.
            cleaning = CleaningState(horizons: cleaning.horizons)
        }
        lowerLocalStart(to: start)
        return .installed
    }

    func lowerLocalStart(to offset: Offset) {
        localStart = offset
        durableLogStart = min(durableLogStart, offset)
        if let recorded = lastCheckpoint?.logStartOffset {
            lastCheckpoint?.logStartOffset = min(recorded, offset)
        }
        checkpointIsDue = true
    }

    /// Removes the files of evicted segments whose removal has failed.
    private func removeLeftovers() throws(FileError) {
        let bases = try fileSystem.list(directory)
            .compactMap { SegmentName.base(of: $0, suffix: SegmentName.storeSuffix) }
            .filter { $0 < startOffset }
        try SegmentRemoval(directory: directory, fileSystem: fileSystem, bases: bases).run().get()
    }

    private func removeIfPresent(_ name: String) throws(FileError) {
        let path = directory + "/" + name
        if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
    }

    private func syncNames() throws(LogError) {
        do throws(FileError) {
            try fileSystem.syncDirectory(directory)
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
    }
}
