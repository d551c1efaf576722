// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
package import ControlCore
package import GroupCore
package import HostCore
package import Replication

/// The server around a ``MirrorNode``.
///
/// It runs each completion once, on the node's thread and never within the call.
package protocol MirrorHost: AnyObject {
    /// Passes a request to a coordinator, which refuses it once its term has ended.
    typealias Coordinator = (GroupRequest, @escaping (GroupResponse) -> Void) -> Void

    /// The time of the present turn.
    var time: NodeTime { get }
    /// The cluster's state, as far as this server has applied it.
    var state: ClusterState { get }

    func leader(of group: GroupID) -> ClusterView.Leader?
    /// The present coordinator of a log of groups; `nil` unless it runs on this server.
    func coordinator(ofPart part: Int) -> Coordinator?

    /// Sends a request to a source that the settings define.
    func send(
        _ request: SourceRequest, to source: String,
        then completion: @escaping Completion<SourceResponse>)
    /// Passes steps to this server's replicas, after all earlier ones.
    func perform(_ steps: [MirrorStep], then completion: @escaping Completion<[MirrorPosition]>)
    func confirmLeadership(of group: GroupID, then completion: @escaping Completion<Void>)
    /// Runs an operation of the control plane.
    func control(
        _ operation: @escaping ControlNode.Operation, then completion: @escaping Completion<Void>)
    /// Calls a server, which may be this one.
    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration,
        then completion: @escaping Completion<[UInt8]>)
    func log(_ notice: ControlNotice)
}
