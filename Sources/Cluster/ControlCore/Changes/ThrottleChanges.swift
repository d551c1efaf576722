// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
internal import Faults
internal import HostCore

/// Sets throttles, and gives this server's replicas the rate for copies that follows from them.
package final class ThrottleChanges {
    /// The rates that act, in bytes a second: a lower one would stop repairs and followers that lag.
    private static let rates: ClosedRange<UInt64> = (64 << 10)...(1 << 40)

    private let context: ControlContext
    private let proposals: Proposals
    private let gate: FeatureGate
    /// The rate of the server's settings.
    private var configuredRate: Int
    /// The rate that the replicas have.
    private var effectiveRate: Int

    init(_ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate) {
        self.context = context
        self.proposals = proposals
        self.gate = gate
        configuredRate = context.settings.copyBytesPerSecond
        effectiveRate = configuredRate
    }

    /// Sets throttles, and removes those without a limit.
    package func set(
        _ changes: [Throttle], validateOnly: Bool, then completion: @escaping Completion<Void>
    ) {
        let level = ClusterState.settingsLevel
        proposals.propose(then: completion) { [context, gate] state throws(Fault) in
            try state.check(changes)
            let isVoid = changes.allSatisfy {
                $0.bytesPerSecond == nil && state.throttle($0.kind, of: $0.server) == nil
            }
            // Tools remove throttles that were never set. A member proposes that all the same: it
            // may lack another one's change.
            let mayLag = context.settings.layout.hasPeers && gate.level >= level
            guard !changes.isEmpty, !isVoid || mayLag else { return [] }
            try gate.require(level, for: "a throttle", else: .invalidSetting)
            guard !validateOnly else { return [] }
            try gate.mark(level)
            return [.server(.setThrottles(changes))]
        }
    }

    /// Takes the rate of the server's settings, which acts unless a throttle is set.
    package func configure(bytesPerSecond: Int) {
        configuredRate = bytesPerSecond
        follow()
    }

    /// Commands the rate that follows from the state, if it has changed.
    func follow() {
        let state = context.state
        let throttle =
            state.throttle(.leader, of: context.own)
            ?? state.throttle(.leader, of: Throttle.allServers)
        let rate =
            throttle.map { Int(min(max($0, Self.rates.lowerBound), Self.rates.upperBound)) }
            ?? configuredRate
        guard rate != effectiveRate else { return }
        effectiveRate = rate
        context.command(.setCopyRate(bytesPerSecond: rate))
        context.log(
            .notice, "replication throttle changed",
            ["bytes_per_second": "\(rate)", "source": throttle == nil ? "settings" : "throttle"])
    }
}
