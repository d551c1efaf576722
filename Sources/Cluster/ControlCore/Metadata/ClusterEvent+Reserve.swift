// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

extension ClusterEvent {
    /// Whether a controller with a full disk commits the event.
    ///
    /// These events let an operator consume a backlog and delete it. A server's start has the
    /// addresses at which consumers reach that server.
    func mayUseReserve(in state: ClusterState) -> Bool {
        switch self {
        case .topicDeleted, .topic(.delete), .topicConfigured, .topic(.configure), .group: true
        // A server repeats its start until all steps of its join succeed, which may need space.
        case .server(.start(let number, let start)): state.server(number)?.start?.id != start.id
        default: false
        }
    }
}
