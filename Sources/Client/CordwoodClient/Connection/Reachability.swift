// SPDX-License-Identifier: Apache-2.0

/// Whether a client reaches a server at the address that the cluster names for it.
///
/// Behind a port forward or a load balancer it does not, and another server has to forward its calls.
struct Reachability: Sendable {
    /// The time for which a lost server is called without a probe.
    ///
    /// If it is down, another one leads by then.
    private static let grace = Duration.seconds(2)
    /// A failed probe is repeated after this multiple of its duration, which bounds the share of time
    /// that callers wait for silent addresses.
    private static let probeSpacing = 30
    private static let probePauseMax = Duration.seconds(30)

    private enum State {
        case unknown
        case answering
        case lost(since: ContinuousClock.Instant)
        case unreachable(nextProbe: ContinuousClock.Instant)
    }

    private var state = State.unknown
    /// Whether the server has ever answered.
    private(set) var hasAnswered = false
    /// Whether the address leads to another server of the cluster than the one that advertises it.
    var isMisdirected = false

    /// Whether the last call or probe was answered.
    var isAnswering: Bool { if case .answering = state { true } else { false } }

    /// Whether the last probe has failed.
    var isUnreachable: Bool { if case .unreachable = state { true } else { false } }

    /// Whether calls for the server's partitions go through another server.
    var needsForwarding: Bool { isMisdirected || isUnreachable }

    func needsProbe(at now: ContinuousClock.Instant) -> Bool {
        switch state {
        case .unknown: true
        case .answering: false
        case .lost(let since): now - since >= Self.grace
        case .unreachable(let nextProbe): now >= nextProbe
        }
    }

    mutating func noteAnswer() {
        state = .answering
        hasAnswered = true
    }

    mutating func noteLoss(at now: ContinuousClock.Instant) {
        if isAnswering { state = .lost(since: now) }
    }

    mutating func noteFailedProbe(
        from start: ContinuousClock.Instant, to end: ContinuousClock.Instant
    ) {
        let pause = min((end - start) * Self.probeSpacing, Self.probePauseMax)
        state = .unreachable(nextProbe: end + pause)
    }

    /// Makes the next probe due.
    mutating func forgetFailedProbe() {
        if isUnreachable { state = .unknown }
    }
}
