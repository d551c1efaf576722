// SPDX-License-Identifier: Apache-2.0

/// The time for which a producer or consumer has been without its server.
///
/// An outage starts when a stream is lost, not at the last response: an idle server is not down.
struct Outage: Sendable {
    private var since: ContinuousClock.Instant?
    private var backoff = JitteredBackoff()

    /// Records the loss of a stream.
    ///
    /// - Parameter wasServed: Whether the server made progress over that stream, which ends the
    ///   previous outage.
    /// - Returns: How long the outage has lasted.
    mutating func noteLoss(wasServed: Bool) -> Duration {
        if wasServed { self = Outage() }
        let now = ContinuousClock.now
        let start = since ?? now
        since = start
        return now - start
    }

    /// Waits before the next attempt, or until the task is cancelled.
    mutating func wait() async { await backoff.wait() }
}
