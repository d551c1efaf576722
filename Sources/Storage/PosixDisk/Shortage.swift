// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import Synchronization

/// Tracks a shortage of descriptors or memory in the system.
///
/// At first, calls wait for resources to be freed. If the shortage lasts, calls fail immediately,
/// so that a thread with many calls does not stall.
final class Shortage: Sendable {
    /// How long calls wait after the first failure, in milliseconds.
    static let timeout: Int64 = 500

    private let began = Mutex<Int64?>(nil)

    /// Waits 5 ms; returns false without waiting if the shortage has lasted too long.
    func wait() -> Bool {
        let now = Self.now
        let isOver = began.withLock { began in
            if began == nil { began = now }
            return now - (began ?? now) >= Self.timeout
        }
        if isOver { return false }
        // Blocks only threads for I/O. Nothing tells when the system has more.
        usleep(5000)
        return true
    }

    /// Records that a call succeeded, which ends the shortage.
    func end() {
        began.withLock { $0 = nil }
    }

    private static var now: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}
