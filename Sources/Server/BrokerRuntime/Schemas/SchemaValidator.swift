// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import Records
internal import Registry
internal import Synchronization

/// Judges the schemas that produced records name; any thread may call, and none waits.
final class SchemaValidator: Sendable {
    private let control: ControlPlane
    private let view: SharedView
    private let hasPeers: Bool
    private let doubts = Mutex(SchemaDoubts())

    init(_ control: ControlPlane, _ view: SharedView, hasPeers: Bool) {
        self.control = control
        self.view = view
        self.hasPeers = hasPeers
    }

    func judge(
        _ tag: SchemaTag, _ side: SchemaTag.Side, of topic: String,
        _ strategy: SchemaValidation.Strategy
    ) -> SchemaRule.Verdict {
        let registry = view.read { $0.state.registry }
        let isRegistered = registry.entry(tag)?.usages.contains {
            strategy.admits($0.subject, topic: topic, side: side.rawValue) && registry.isLive($0)
        }
        guard isRegistered != true else { return .registered }
        guard hasPeers else { return .foreign }
        let verdict = doubts.withLock { $0.judge(.init(topic, side, tag), at: view.now()) }
        if verdict == .undecided { check() }
        return verdict
    }

    private func check() {
        guard doubts.withLock({ $0.beginCheck() }) else { return }
        // Unstructured: the producer has its answer already, and retries.
        Task {
            let succeeded = await control.catchUp(within: .seconds(5))
            doubts.withLock { $0.endCheck(succeeded: succeeded, at: view.now()) }
            check()
        }
    }
}

extension ControlPlane {
    /// Returns whether this server has applied all acknowledged changes within a time.
    func catchUp(within limit: Duration) async -> Bool {
        let milliseconds = Int64(limit / .milliseconds(1))
        // A server that stops has not caught up.
        return (try? await request { $0.schemas.catchUp(within: milliseconds, then: $1) }) ?? false
    }
}
