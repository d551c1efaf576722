// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
internal import Faults
internal import HostCore

/// Sets replication throttles, and tells the local replicas how fast they may copy records.
package final class ThrottleChanges {
    /// The range to which a throttle is clamped, in bytes a second.
    ///
    /// A lower rate would stall repairs and lagging followers.
    private static let rateLimits: ClosedRange<UInt64> = (64 << 10)...(1 << 40)

    private let context: ControlContext
    private let proposals: Proposals
    private let gate: FeatureGate
    /// The limit on the copy rate in the server's settings, in bytes a second.
    private var configuredRate: Int
    /// The limit on the copy rate that was last sent to the local replicas, in bytes a second.
    private var effectiveRate: Int

    init(_ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate) {
        self.context = context
        self.proposals = proposals
        self.gate = gate
        configuredRate = context.settings.copyBytesPerSecond
        effectiveRate = configuredRate
    }

    /// Sets or removes replication throttles.
    ///
    /// An entry of `changes` without a rate removes the throttle.
    package func set(
        _ changes: [Throttle], validateOnly: Bool, then completion: @escaping Completion<Void>
    ) {
        let level = ClusterState.settingsLevel
        proposals.propose(then: completion) { [context, gate] state throws(Fault) in
            try state.check(changes)
            let isNoOp = changes.allSatisfy {
                $0.bytesPerSecond == nil && state.throttle($0.kind, of: $0.server) == nil
            }
            // Kafka's tools remove throttles that were never set. In a cluster, propose such a
            // no-op anyway, because this server may not have applied another server's change yet.
            let mayLag = context.settings.layout.hasPeers && gate.level >= level
            guard !changes.isEmpty, !isNoOp || mayLag else { return [] }
            try gate.require(level, for: "a throttle", else: .invalidSetting)
            guard !validateOnly else { return [] }
            try gate.recordLevel(level)
            return [.server(.setThrottles(changes))]
        }
    }

    /// Updates the configured limit on the copy rate, which applies unless a throttle is set.
    package func configure(bytesPerSecond: Int) {
        configuredRate = bytesPerSecond
        updateCopyRate()
    }

    /// Sends the effective copy rate to the local replicas, if it has changed.
    func updateCopyRate() {
        let state = context.state
        let throttle =
            state.throttle(.leader, of: context.localServer)
            ?? state.throttle(.leader, of: Throttle.allServers)
        let rate =
            throttle.map {
                Int(min(max($0, Self.rateLimits.lowerBound), Self.rateLimits.upperBound))
            }
            ?? configuredRate
        guard rate != effectiveRate else { return }
        effectiveRate = rate
        context.tellReplicas(.setCopyRate(bytesPerSecond: rate))
        context.log(
            .notice, "replication throttle changed",
            ["bytes_per_second": "\(rate)", "source": throttle == nil ? "settings" : "throttle"])
    }
}
