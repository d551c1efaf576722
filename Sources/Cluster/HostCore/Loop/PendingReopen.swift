// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// A partition without a log, and the time of the next attempt to open it.
///
/// A log that ran out of disk space at a sync, of descriptors or of memory cannot tell which of its last
/// writes are on the disk, so it fails as after a device error. But such a shortage passes, and recovery
/// finds the durable end.
struct PendingReopen<Handle> {
    let partition: Handle
    /// The spec with the present settings.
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
    /// Whether a log that could not be opened for this reason may be opened later.
    var isShortage: Bool { code == .diskFull || code == .overloaded }
}
