// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
package import ControlCore
package import GroupCore
package import HostCore
package import Replication

/// The I/O and the cluster state that a server provides to its ``MirrorNode``.
///
/// The host runs each completion once, on the node's thread, and never before the method has
/// returned.
package protocol MirrorHost: AnyObject {
    /// A function that sends a request to one group coordinator.
    ///
    /// Once that coordinator's term has ended, it rejects all requests.
    typealias Coordinator = (GroupRequest, @escaping (GroupResponse) -> Void) -> Void

    /// The time at which the current iteration of the event loop began.
    var time: NodeTime { get }
    /// The cluster's state, according to the metadata that this server has applied.
    var state: ClusterState { get }
    /// The pace at which this server's logs may take copied batches now.
    var backgroundPace: BackgroundPace { get }

    func leader(of group: RaftGroupID) -> ClusterView.Leader?
    /// Returns the group coordinator for a partition of the internal topic that stores groups.
    ///
    /// The result is `nil` unless that coordinator runs on this server.
    func coordinator(ofGroupsPartition groupsPartition: Int) -> Coordinator?

    /// Sends a request to a source cluster that is defined in the settings.
    func send(
        _ request: SourceRequest, to source: String,
        then completion: @escaping Completion<SourceResponse>)
    /// Asks this server's replicas to append batches, or to report their offsets.
    ///
    /// The replicas perform the requests in the order of the calls.
    func performOnLogs(
        _ steps: [MirrorStep], then completion: @escaping Completion<[MirrorPosition]>)
    func confirmLeadership(of group: RaftGroupID, then completion: @escaping Completion<Void>)
    /// Runs an operation of the control plane.
    func runOnControlPlane(
        _ operation: @escaping ControlNode.Operation, then completion: @escaping Completion<Void>)
    /// Sends a call to a server of this cluster, which may be this server.
    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration,
        then completion: @escaping Completion<[UInt8]>)
    func log(_ notice: ControlLogLine)
}
