// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

extension ClusterEvent {
    /// Whether the event may use the reserve, which is the space that is left on a full disk.
    ///
    /// A controller with a full disk commits only these events. They let an operator free space, by
    /// having a backlog consumed and then deleting it. A server's `start` event is among them
    /// because consumers need the addresses in that event.
    func mayUseReserve(in state: ClusterState) -> Bool {
        switch self {
        case .topicDeleted, .topic(.delete), .topicConfigured, .topic(.configure), .group: true
        // Only the first `start` event of a startup may use the reserve. A server repeats the event
        // until all steps of joining succeed, and a later step may fail as long as the disk is
        // full.
        case .server(.start(let number, let start)): state.server(number)?.start?.id != start.id
        // This event is committed together with the deletion of a topic.
        case .mirror(let change): if case .retainPositions = change.action { true } else { false }
        default: false
        }
    }
}
