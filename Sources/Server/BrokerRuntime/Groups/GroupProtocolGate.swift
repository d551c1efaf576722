// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import Synchronization

/// Holds the requests of a group protocol back until this server may store its facts.
///
/// Any thread may call.
final class GroupProtocolGate: Sendable {
    private let name: String
    private let level: UInt16
    private let control: ControlPlane
    private let view: SharedView
    private let hasPeers: Bool
    private let isOpen = Atomic(false)

    init(_ name: String, level: UInt16, _ control: ControlPlane, _ view: SharedView, hasPeers: Bool)
    {
        self.name = name
        self.level = level
        self.control = control
        self.view = view
        self.hasPeers = hasPeers
    }

    /// Checks the feature level, and has it recorded in the data directory the first time.
    ///
    /// - Returns: `false` if the client should retry.
    func open() async throws(HeartbeatRefusal) -> Bool {
        if isOpen.load(ordering: .acquiring) { return true }
        let (name, level) = (name, level)
        do throws(Fault) {
            // A refusal is fatal to a consumer, so it must not come from stale metadata, nor just
            // before the controller raises the level.
            if hasPeers, view.read({ $0.state.featureLevel < level }) {
                try await control.request { $0.proposals.catchUp(then: $1) }
                let state = view.read { $0.state }
                if state.featureLevel < level, state.levelHolders.isEmpty { return false }
            }
            try await control.request {
                (node: ControlNode, reply: @escaping Completion<Void>) throws(Fault) in
                try node.groups.enableProtocol(name, level: level)
                reply(.success(()))
            }
        } catch {
            guard error.code == .invalidArgument else { return false }
            throw HeartbeatRefusal(reason: .featureLevel, fault: error)
        }
        isOpen.store(true, ordering: .releasing)
        return true
    }
}
