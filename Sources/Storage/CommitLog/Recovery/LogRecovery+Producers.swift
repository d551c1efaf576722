// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

// A replica with copies scans all frames that it replays for its producers, since a damaged one may be
// its producer's latest batch.
extension LogRecovery {
    /// Recovers the log and its term history.
    ///
    /// Only these tell whether the producers' snapshot fits. If not, all frames are replayed, so a second
    /// run scans them.
    mutating func runWithTermHistory() throws(LogError) -> (Result, TermHistory) {
        let result = try run()
        guard settings.commitRule == .byCaller else { return (result, TermHistory()) }
        let segments =
            result.closed + [result.active.view(in: directory, on: fileSystem, isClosed: false)]
        let history = try TermHistoryRecovery(
            directory: directory, fileSystem: fileSystem, segments: segments
        ).run(after: result, isOnlyCopy: !settings.isMended)
        let fits = snapshot?.fits(segments, before: result.nextIndex, history)
        snapshot = nil
        guard result.isUsable, fits == false else { return (result, history) }
        let seed = salts.next()
        self = try LogRecovery(
            directory: directory, group: survey.group, fileSystem: fileSystem, settings: settings,
            vouched: vouched, now: now, seed: seed)
        ignoresSnapshot = true
        report.cutBytes = result.report.cutBytes
        report.removedSegments = result.report.removedSegments
        return try runWithTermHistory()
    }

    /// The first store that is replayed although the checkpoint covers it.
    mutating func firstReplayedStore(before checkpoint: Checkpoint) throws(LogError) -> Int? {
        guard settings.isMended, checkpoint.hasProducers else { return nil }
        let first = survey.firstStoreAfterHoles(below: checkpoint.logStartOffset)
        guard !ignoresSnapshot else { return first }
        let saved = try onDisk { [self] () throws(FileError) in
            try ProducerSnapshot.read(
                in: directory, on: fileSystem, group: survey.group, limits: settings.producerLimits)
        }
        guard let saved else { return first }
        let number = survey.stores.firstIndex {
            $0.header.baseOffset == saved.segment && $0.fileSize >= saved.position
                && $0.header.cleaned == nil
        }
        guard let number else { return first }
        snapshot = saved
        return saved.nextIndex < checkpoint.nextIndex ? max(number, first) : nil
    }
}
