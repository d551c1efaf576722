// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// The state that all logs of one ``WriteAheadLog`` share.
final class WALShare {
    let settings: WALSettings
    /// Whether batches are taken at present.
    var isOpen = false
    /// The size of all logs' copies.
    var copiedBytes = 0
    /// The bytes that were written while their logs could have used the write-ahead log.
    var writtenBytes: UInt64 = 0
    /// The number of pins that are not released.
    var pinCount = 0

    init(_ settings: WALSettings) { self.settings = settings }
}

/// Records of one store that are not flushed, so that their files must stay.
final class WALPin {
    /// The batch of the first record.
    let sequence: UInt64
    /// The time of that batch, and the bytes of all batches before it.
    let start: FlushSchedule.Progress
    /// `nil` once the pin is released, since a removed store keeps its descriptor while it is referred to.
    private(set) var store: (any File)?

    init(sequence: UInt64, start: FlushSchedule.Progress, store: any File) {
        self.sequence = sequence
        self.start = start
        self.store = store
    }

    var isReleased: Bool { store == nil }

    func release() { store = nil }
}

/// One log's part in a ``WriteAheadLog``: the copy of its latest frames, and its records.
///
/// ```
/// active store   ├── durable ──┤── record or ticket in flight ──┤── copy ──┤
///                           synced                           handed       size
/// ```
///
/// Invariant: a record begins at or before the log's durable end, never at the end of a running ticket.
/// A store that no ticket has synced has no durable end, since its name may be only in the page cache.
final class LogRedo {
    /// The name of the log's folder.
    let folder: String
    private let share: WALShare
    /// Whether the log is synced for each append, so that records are of use.
    var isEnabled = false
    /// Whether the log waits for the next batch.
    var isQueued = false
    /// The stores with records in live files, each with its last batch.
    private(set) var stores: [(store: WALRecord.Store, sequence: UInt64)] = []

    /// The bytes from `handed` on; void unless they reach the end of the store.
    private(set) var copy: [UInt8] = []
    private var handed: UInt64 = 0
    private var synced: UInt64 = 0
    /// The ends of what is in flight; `nil` also if it concerns another store or generation.
    private var (recordEnd, ticketEnd): (UInt64?, UInt64?)
    /// The pin of the records that the running ticket covers, and that of later ones.
    private var (coveredPin, openPin): (WALPin?, WALPin?)

    init(folder: String, _ share: WALShare) {
        self.folder = folder
        self.share = share
    }

    /// The pins that are not released.
    var pins: [WALPin] { [coveredPin, openPin].compactMap(\.self) }

    var isInUse: Bool { share.isOpen && isEnabled }

    /// Whether the copy has all frames that no sync was begun for.
    func hasCopy(upTo size: UInt64) -> Bool {
        isInUse && handed + UInt64(copy.count) == size
    }

    /// Whether all before the copy is durable, or will be with the record in flight.
    var followsDurableEnd: Bool { handed <= max(synced, recordEnd ?? 0) }

    /// Whether frames that are about to be written will be copied.
    private func takes(_ count: UInt64, at position: UInt64) -> Bool {
        hasCopy(upTo: position) && UInt64(copy.count) + count <= share.settings.recordSizeMax
            && UInt64(share.copiedBytes) + count <= share.settings.copyBytesMax
    }

    /// Copies frames that were written, or gives the copy up.
    func note(_ frames: FrameBatch, at position: UInt64) {
        if isEnabled { share.writtenBytes += frames.byteCount }
        guard takes(frames.byteCount, at: position) else { return dropCopy() }
        copy.reserveCapacity(copy.count + Int(frames.byteCount))
        for index in unsafe frames.pieces.indices {
            unsafe copy.append(contentsOf: frames.pieces[index])
        }
        share.copiedBytes += Int(frames.byteCount)
    }

    func dropCopy() {
        share.copiedBytes -= copy.count
        copy = []
    }

    // MARK: Records

    /// Removes the copy for a batch.
    ///
    /// - Parameter pin: Makes the pin, if the record is the first since a ticket began.
    func beginRecord(
        of header: StoreHeader, sequence: UInt64, pin: () -> WALPin
    ) -> (position: UInt64, bytes: [UInt8]) {
        precondition(handed <= synced, "a record begins behind the durable end")
        let (position, bytes) = (handed, copy)
        dropCopy()
        handed += UInt64(bytes.count)
        recordEnd = handed
        if openPin == nil {
            openPin = pin()
            share.pinCount += 1
        }
        let store = WALRecord.Store(header)
        if stores.last?.store == store { stores.removeLast() }
        stores.append((store, sequence))
        return (position, bytes)
    }

    func endRecord(isDurable: Bool) {
        if isDurable, let recordEnd { synced = max(synced, recordEnd) }
        recordEnd = nil
    }

    /// Forgets the stores whose records are in no live file any more.
    func forgetStores(before sequence: UInt64) {
        while let first = stores.first, first.sequence < sequence { stores.removeFirst() }
    }

    // MARK: Tickets

    func beginTicket(upTo size: UInt64) {
        precondition(coveredPin == nil, "a second ticket begins")
        (coveredPin, openPin, ticketEnd) = (openPin, nil, size)
        // Beside a flush, appends go on by records.
        guard !hasCopy(upTo: size) || !followsDurableEnd else { return }
        dropCopy()
        handed = size
    }

    /// Notes a ticket that has succeeded.
    ///
    /// - Parameter size: The size of the active store, if the ticket has covered the whole log.
    func endTicket(coveringAll size: UInt64?) {
        if let ticketEnd { synced = max(synced, ticketEnd) }
        ticketEnd = nil
        release(coveredPin.take())
        guard let size else { return }
        release(openPin.take())
        if synced == size {
            dropCopy()
            handed = size
        }
    }

    /// Notes that the log continues in another store, generation or place, which needs a ticket first.
    func changeStore() {
        dropCopy()
        (handed, synced, recordEnd, ticketEnd) = (0, 0, nil, nil)
    }

    /// Releases all records, which are flushed, obsolete or parked.
    func releaseAll() {
        release(coveredPin.take())
        release(openPin.take())
    }

    private func release(_ pin: WALPin?) {
        guard let pin else { return }
        pin.release()
        share.pinCount -= 1
    }
}
