// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Faults
internal import HostCore
internal import Synchronization

/// How full the disk is.
public enum DiskState: Sendable, Equatable {
    case ok
    case low(free: UInt64)
    /// Appends fail with ``Faults/ErrorCode/diskFull``; reads and deletions continue, and so do
    /// groups within their part of the reserve.
    case critical(free: UInt64)
}

/// Watches the free disk space and refuses appends before it runs out.
///
/// A reserve file is deleted when space runs out, so that the files that keep the node consistent
/// can still grow. It is written again once there is space, and so is the ``HostCore/StartReserve``.
struct DiskGuardian {
    let fileSystem: any FileSystem
    let directory: String
    let lowBytes: UInt64
    let criticalBytes: UInt64
    let reserveBytes: UInt64
    /// The state as other threads read it.
    let state: SharedDiskState
    private var reserveIsHeld = false
    private var hasReportedReserve = false
    /// Whether the start reserve may have shrunk since it was written last.
    private var isStartReserveDue = true
    private var trial = RoomTrial()
    private var isAbandoned = false

    init(
        fileSystem: any FileSystem, directory: String, settings: StorageSettings,
        state: SharedDiskState
    ) {
        self.fileSystem = fileSystem
        self.directory = directory
        lowBytes = settings.diskLowBytes
        criticalBytes = settings.diskCriticalBytes
        reserveBytes = settings.diskReserveBytes
        self.state = state
    }

    private var reservePath: String { DataDirectory.reservePath(in: directory) }

    /// Free bytes from which appends resume; the space freed by the reserve does not count.
    private var resumeBytes: UInt64 { criticalBytes + reserveBytes }

    /// Measures the free space and updates the disk state and the reserve.
    mutating func check(disk: DiskContext) {
        guard !isAbandoned else { return }
        let free: UInt64
        do throws(FileError) {
            free = try fileSystem.space(at: directory).free
        } catch {
            return disk.observe(.diskNotMeasured(error))
        }
        let needed = reserveIsHeld ? criticalBytes : resumeBytes
        if free < needed {
            enter(.critical(free: free), disk: disk)
            releaseReserve(disk: disk)
            return
        }
        let now = disk.clock.monotonic()
        if trial.isNeeded {
            guard trial.isDue(at: now) else { return }
            guard hasRoomForWrites() else { return trial.fail(at: now) }
            trial.succeed(at: now)
        }
        holdReserve(disk: disk)
        holdStartReserve(free: free, disk: disk)
        enter(free < lowBytes ? .low(free: free) : .ok, disk: disk)
    }

    /// Handles a write or sync that failed for lack of space, whatever the free bytes are.
    mutating func noteDiskFull(disk: DiskContext) {
        guard !isAbandoned else { return }
        trial.begin(at: disk.clock.monotonic())
        releaseReserve(disk: disk)
        var free: UInt64 = 0
        do throws(FileError) {
            free = try fileSystem.space(at: directory).free
        } catch {
            // Refuse appends even if the free space is unknown.
        }
        enter(.critical(free: free), disk: disk)
    }

    /// Stops using the directory: another one has taken its place.
    mutating func abandon() {
        isAbandoned = true
        _ = state.exchange(.critical(free: 0))
    }

    private func enter(_ new: DiskState, disk: DiskContext) {
        let old = state.exchange(new)
        switch new {
        case .critical(let free):
            let fault = refusal(free: free)
            // If a write has failed despite many free bytes, only the reserve is known to be usable.
            let usable = free < resumeBytes ? free : reserveBytes
            disk.setBudget(
                ReserveBudget(freeBytes: usable, reserveBytes: reserveBytes, refusal: fault))
            if !old.isCritical { disk.observe(.diskFull(free: free, fault)) }
        case .low(let free):
            disk.setBudget(nil)
            if old == .ok || old.isCritical { disk.observe(.diskLow(free: free)) }
        case .ok:
            disk.setBudget(nil)
            if old != .ok { disk.observe(.diskHasRoom) }
        }
    }

    private func refusal(free: UInt64) -> Fault {
        if free < resumeBytes {
            return Fault(
                .diskFull,
                "the disk of \(directory) has \(free) bytes free, but writes require "
                    + "\(resumeBytes) (disk.critical and disk.reserve)",
                hint: "Free disk space, delete records or topics, shorten retention, or lower "
                    + "disk.critical. Reads continue, and so do groups while half of disk.reserve "
                    + "is free.")
        }
        return Fault(
            .diskFull,
            "a write to \(directory) failed for lack of space, although \(free) bytes are free",
            hint: "Check for a disk quota, or a file system that is out of inodes (df -i) or "
                + "metadata space. Writes resume automatically. Reads continue, and so do groups "
                + "until they have used half of disk.reserve or their own writes fail.")
    }

    // MARK: The reserve

    /// Tests whether a file can be created, written and synced; the file becomes the reserve.
    private mutating func hasRoomForWrites() -> Bool {
        let path = reservePath
        do throws(FileError) {
            if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
            let file = try fileSystem.open(path, .create)
            try fill(file, bytes: max(reserveBytes, 1 << 16))
            try file.sync()
            if reserveBytes == 0 { try fileSystem.remove(path) }
            reserveIsHeld = reserveBytes > 0
            return true
        } catch {
            do throws(FileError) {
                if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
            } catch {
                // The next trial removes it.
            }
            return false
        }
    }

    /// Writes random bytes, which a compressing file system cannot shrink.
    private func fill(_ file: any File, bytes: UInt64) throws(FileError) {
        var generator = SplitMix64(seed: 0x7265_7365_7276_6521)
        var piece: [UInt8] = []
        piece.reserveCapacity(1 << 20)
        while piece.count < min(bytes, 1 << 20) {
            withUnsafeBytes(of: generator.next()) { piece.append(contentsOf: $0) }
        }
        var position: UInt64 = 0
        while position < bytes {
            let count = Int(min(UInt64(piece.count), bytes - position))
            try file.write(count == piece.count ? piece : Array(piece[..<count]), at: position)
            position += UInt64(count)
        }
    }

    private mutating func holdReserve(disk: DiskContext) {
        guard !reserveIsHeld, reserveBytes > 0 else { return }
        do throws(FileError) {
            let status = try fileSystem.status(of: reservePath)
            let file = try fileSystem.open(reservePath, status == nil ? .create : .readWrite)
            let isHeld = try (status?.size ?? 0) < reserveBytes ? false : !isEven(file)
            if !isHeld { try fill(file, bytes: reserveBytes) }
            reserveIsHeld = true
            hasReportedReserve = false
        } catch {
            if !hasReportedReserve { disk.observe(.reserveNotHeld(error)) }
            hasReportedReserve = true
            releaseReserve(disk: disk)
        }
    }

    /// Writes the start reserve if it is incomplete and the disk does not become full by it.
    private mutating func holdStartReserve(free: UInt64, disk: DiskContext) {
        let size = StartReserve.size(forReserveOf: reserveBytes)
        guard isStartReserveDue, reserveIsHeld, free >= resumeBytes + size else { return }
        isStartReserveDue = false
        let path = StartReserve(in: directory, on: fileSystem).path
        do throws(FileError) {
            let status = try fileSystem.status(of: path)
            guard (status?.size ?? 0) < size else { return }
            try fill(fileSystem.open(path, status == nil ? .create : .readWrite), bytes: size)
        } catch {
            disk.observe(.reserveNotHeld(error))
        }
    }

    /// Whether a reserve file repeats a single byte, as files of earlier versions do.
    private func isEven(_ file: any File) throws(FileError) -> Bool {
        Set(try file.bytes(at: 0, count: 64)).count <= 1
    }

    private mutating func releaseReserve(disk: DiskContext) {
        reserveIsHeld = false
        isStartReserveDue = true
        do throws(FileError) {
            if try fileSystem.status(of: reservePath) != nil {
                try fileSystem.remove(reservePath)
            }
        } catch {
            disk.observe(.reserveNotReleased(error))
        }
    }
}

/// Decides when to test whether a full disk accepts writes again.
///
/// Free bytes are no proof: inodes, a quota or the file system's own data may have run out. If
/// writes fail again soon after a successful test, the next test waits longer.
struct RoomTrial {
    private(set) var isNeeded = false
    private var next: Int64 = 0
    /// The milliseconds before a test.
    private var backoff = Backoff<Int64>(first: 500, limit: 60_000)
    private var lastSuccess: Int64?

    /// Schedules a test after a write found no space.
    mutating func begin(at now: Int64) {
        guard !isNeeded else { return }
        isNeeded = true
        let isRelapse = lastSuccess.map { now - $0 < 2 * backoff.pause + 10_000 } ?? false
        if isRelapse { backoff.increase() } else { backoff.reset() }
        next = now + backoff.pause
    }

    func isDue(at now: Int64) -> Bool { now >= next }

    /// Schedules the next test after a failed one.
    mutating func fail(at now: Int64) { next = now + backoff.pause }

    /// Ends the tests after a successful one.
    mutating func succeed(at now: Int64) {
        isNeeded = false
        lastSuccess = now
    }
}

extension DiskState {
    package var isCritical: Bool {
        if case .critical = self { true } else { false }
    }
}

/// The disk state, shared between threads.
final class SharedDiskState: Sendable {
    private let state = Mutex(DiskState.ok)

    var value: DiskState { state.withLock { $0 } }

    func exchange(_ new: DiskState) -> DiskState {
        state.withLock { state in
            defer { state = new }
            return state
        }
    }
}
