// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults

/// A partition whose log is closed, and the schedule for reopening it.
///
/// A log may run out of file descriptors or memory, or a sync may find the disk full. The log then
/// cannot tell which of its last writes are durable, so it closes as it would after an I/O error.
/// But such a shortage is temporary, and reopening the log recovers all durable records.
struct PendingReopen<Handle> {
    /// When the next attempt to reopen the log may begin.
    enum Schedule {
        case immediately
        /// The last attempt lacked disk space, file descriptors or memory; retry at this time of
        /// the monotonic clock.
        case retry(at: Int64)
        /// The log is damaged, and stays closed until the control plane orders its rebuild.
        case awaitingRebuild
    }

    let partition: Handle
    /// The description from which the replica is opened, with the topic's current settings.
    var spec: ReplicaSpec
    /// The version of the journal of votes that has the closed replica's last record.
    ///
    /// It must be synced first, because the reopened replica takes its record for durable.
    let journalVersion: UInt64
    /// Whether the log's files are first moved to a `.damaged` folder, so that the replica is
    /// rebuilt.
    var startsRebuild = false
    var schedule = Schedule.immediately
    /// The milliseconds to wait after a failed attempt to reopen the log.
    ///
    /// Attempts are spaced out because each attempt may copy the end of the log.
    var backoff = Backoff<Int64>(first: 1000, limit: 60_000)

    func isDue(at now: Int64) -> Bool {
        switch schedule {
        case .immediately: true
        case .retry(let time): time <= now
        case .awaitingRebuild: false
        }
    }

    /// Schedules a retry after an attempt that lacked disk space, file descriptors or memory.
    mutating func backOff(at now: Int64) { schedule = .retry(at: now + backoff.next()) }
}

extension Fault {
    /// Whether the fault is a temporary lack of disk space, file descriptors or memory, so that
    /// opening the log may succeed later.
    var isShortage: Bool { code == .diskFull || code == .overloaded }
}
