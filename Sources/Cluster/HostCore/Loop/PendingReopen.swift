// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// A partition whose log is closed, and the schedule for reopening it.
///
/// A log that runs out of disk space during a sync, or out of file descriptors or memory, cannot
/// tell which of its last writes are durable. So it fails as it would after a device error. But
/// such a shortage is temporary, and reopening the log recovers its durable end.
struct PendingReopen<Handle> {
    let partition: Handle
    /// The spec with the current settings.
    var spec: ReplicaSpec
    /// Whether the files are set aside first, so that the replica is rebuilt.
    var setsAside = false
    /// No attempt before this time of the monotonic clock; `.max` until a rebuild.
    var next: Int64 = 0
    /// Milliseconds to wait after a failed attempt, since each attempt may copy the end of a log.
    var pause: Int64 = 1000

    /// Doubles the pause after an attempt that has met a shortage.
    mutating func backOff(at now: Int64) { (next, pause) = (now + pause, min(2 * pause, 60_000)) }
}

extension Fault {
    /// Whether the fault is a temporary shortage, so that opening the log may succeed later.
    var isShortage: Bool { code == .diskFull || code == .overloaded }
}
