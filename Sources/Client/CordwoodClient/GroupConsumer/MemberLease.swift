// SPDX-License-Identifier: Apache-2.0

/// The time until which the coordinator cannot have removed a member.
///
/// The coordinator's timers start when a heartbeat arrives, so the lease counts from when it was sent.
struct MemberLease: Sendable {
    /// The share of a timeout that is relied on; the rest allows for clock drift and the last batch.
    private static let share = 0.9

    private let rebalanceTimeout: Duration
    private var sessionTimeout: Duration
    private var renewedAt: ContinuousClock.Instant
    /// The last heartbeat at which nothing was revoked.
    ///
    /// Any later one may have started the rebalance timeout, even if its response was lost.
    private var settledAt: ContinuousClock.Instant

    init(from sentAt: ContinuousClock.Instant, sessionTimeout: Duration, rebalanceTimeout: Duration)
    {
        self.rebalanceTimeout = rebalanceTimeout
        self.sessionTimeout = sessionTimeout
        renewedAt = sentAt
        settledAt = sentAt
    }

    var end: ContinuousClock.Instant {
        min(renewedAt + sessionTimeout * Self.share, settledAt + rebalanceTimeout * Self.share)
    }

    /// The longest wait between heartbeats, and for a response, that leaves time for a retry.
    var waitMax: Duration { min(sessionTimeout, rebalanceTimeout) / 3 }

    mutating func renew(
        from sentAt: ContinuousClock.Instant, sessionTimeout: Duration, isRevoking: Bool
    ) {
        self.sessionTimeout = sessionTimeout
        renewedAt = sentAt
        if !isRevoking { settledAt = sentAt }
    }
}
