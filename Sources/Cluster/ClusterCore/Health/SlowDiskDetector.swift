// SPDX-License-Identifier: Apache-2.0

/// Decides from the durations of a server's disk probes whether its disk is slow.
///
/// A single slow sync is normal, so every probe must have been slow for a while.
package struct SlowDiskDetector: Sendable {
    /// The action that helps.
    package static let remedy =
        "Check the volume's load and its I/O limits, such as burst credits, with iostat -x 5. "
        + "Requests are served, but each waits for several syncs."

    /// The shortest probe that counts as slow.
    private static let syncTimeMin = Duration.milliseconds(250)
    /// The time for which the probes must have been slow.
    private static let slowTimeMin = Duration.seconds(20)

    private var slowTime = Duration.zero

    package init() {}

    /// Returns whether the disk is slow.
    ///
    /// - Parameters:
    ///   - syncTime: The duration of the last completed probe.
    ///   - interval: The time since the last look.
    package mutating func look(at syncTime: Duration, after interval: Duration) -> Bool {
        slowTime = syncTime < Self.syncTimeMin ? .zero : slowTime + interval
        return slowTime >= Self.slowTimeMin
    }
}
