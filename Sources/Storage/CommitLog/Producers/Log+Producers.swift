// SPDX-License-Identifier: Apache-2.0

internal import Disk
package import Records
package import Sharing

extension Log {
    /// Lets time pass for idempotent producers, which are forgotten when idle for too long.
    ///
    /// The wall clock does not count, since a jump would make the log forget producers that may still
    /// repeat a batch. Replicas may forget a producer at different times: only the leader's table
    /// decides, and every replica keeps a producer for the whole time.
    ///
    /// - Parameter milliseconds: The time of a clock that never jumps.
    public func ageProducers(at milliseconds: Int64) {
        ageProducers(at: milliseconds, recordedHorizon: horizon)
    }

    /// Lets time pass, and forgets cleaned transactions up to the horizon that the owner durably has.
    package func ageProducers(at milliseconds: Int64, recordedHorizon: Offset) {
        if let lastAgeing, milliseconds > lastAgeing {
            producerTime = Timestamp(rawValue: producerTime.rawValue &+ (milliseconds - lastAgeing))
        }
        lastAgeing = milliseconds
        guard !transactions.isEmpty else { return }
        // Records before a log start that is not durable may come back.
        // So may cleaned ones, with an older store; the owner's record reveals that.
        let cleaned = min(cleaning.cleanOffset, recordedHorizon)
        transactions.forget(before: max(cleaned, min(startOffset, durableLogStart)))
    }

    /// Counts the log's producers in the tally of its server, and forgets idle ones if that is crowded.
    package func limitProducers(by tally: Shared<ProducerTally>) {
        if producerShare == nil { producerShare = ProducerShare(of: tally) }
        if !producers.isEmpty, let idleMax = tally.with({ $0.isCrowded ? $0.idleMin : nil }) {
            producers.expire(now: producerTime, idleMax: idleMax) {
                transactions.openEntry(of: $0) != nil
            }
            producers.shrink()
        }
        producerShare?.count = producers.count
    }

    /// Whether the next append is sure to know where a batch's producer continues.
    ///
    /// It takes any number from an unknown producer, and a transaction may begin before an aborted one's end.
    package func knowsSequence(for header: BatchHeader) -> Bool {
        guard let window = producers.window(of: header.producerID), window.count > 0,
            producerTime.milliseconds(since: window.lastUse) <= producers.limits.expiry
        else { return false }
        return !header.attributes.isTransactional
            || isUnaborted(at: window.batch(window.count - 1).baseOffset, of: header.producerID)
    }

    /// Whether the log knows a batch of a producer from the present term.
    package func hasBatchInTerm(of producer: Int64) -> Bool {
        guard let window = producers.window(of: producer), window.count > 0 else { return false }
        return window.batch(window.count - 1).baseOffset >= termHistory.terms.last?.offset ?? .zero
    }

    /// Whether a start needs the state of producers or transactions.
    var hasProducers: Bool { !producers.isEmpty || !transactions.isEmpty }

    /// The producer snapshot for a checkpoint; `nil` if the log has no producers.
    ///
    /// It shares the table's memory (copy on write), so that another thread can encode it.
    func producerSnapshot(for checkpoint: Checkpoint) -> ProducerSnapshot? {
        guard checkpoint.hasProducers else { return nil }
        return ProducerSnapshot(
            group: group, segment: checkpoint.segment, position: checkpoint.position,
            nextIndex: checkpoint.nextIndex, nextOffset: checkpoint.nextOffset,
            lastTerm: settings.commitRule == .byCaller ? lastTerm : nil, table: producers,
            transactions: transactions)
    }

    /// Replaces the producer snapshot atomically.
    ///
    /// A full disk is not an error: the old snapshot stays correct, only further behind, and
    /// retention needs the checkpoints to free space. `docs/internals/formats.md` describes the
    /// cost.
    static func write(
        _ snapshot: ProducerSnapshot, in directory: String, on fileSystem: any FileSystem
    ) throws(FileError) {
        do throws(FileError) {
            try replaceProducers(snapshot.encoded, in: directory, on: fileSystem)
        } catch {
            if error.reason != .noSpace { throw error }
        }
    }

    private static func replaceProducers(
        _ bytes: [UInt8], in directory: String, on fileSystem: any FileSystem
    ) throws(FileError) {
        let path = directory + "/" + ProducerSnapshot.newName
        if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
        let file = try fileSystem.open(path, .create)
        try file.write(bytes, at: 0)
        try file.sync()
        try fileSystem.rename(path, to: directory + "/" + ProducerSnapshot.name)
        try fileSystem.syncDirectory(directory)
    }
}
