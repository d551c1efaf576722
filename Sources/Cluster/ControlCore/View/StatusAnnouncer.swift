// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import HostCore
internal import Records
internal import Replication

/// Tells other servers of this server's leaderships, disk space and clock.
///
/// The announcer also tells the local replicas which servers are eligible to lead partitions.
///
/// A new leader announces itself to all servers, since a server without a replica cannot learn the
/// leader from Raft.
final class StatusAnnouncer {
    private let context: ControlContext
    /// The conditions for leadership transfers, as they were last sent to the local replicas.
    private var policy: LeaderPolicy?
    /// When this server next sends its wall-clock time to the other servers.
    private var nextClockAnnouncement: Int64
    /// For each server, including this one, its wall-clock time minus the local monotonic time.
    ///
    /// This difference stays the same unless the server's wall clock jumps. See
    /// ``Replication/NodeTime/machineOrigin``.
    private var clockOrigins: [UInt32: Timestamp] = [:]

    /// Milliseconds between two messages that send this server's time to the other servers.
    ///
    /// Each server checks its clock against the times in these messages. Without them, a server
    /// with a wrong clock would timestamp and expire records wrongly.
    private static let clockInterval: Int64 = 10_000

    init(_ context: ControlContext) {
        self.context = context
        nextClockAnnouncement = context.now.milliseconds
    }

    /// Notifies other servers if a change of the cluster view concerns them.
    ///
    /// This must be called before the change is applied to the view.
    func announce(_ change: ViewChange) {
        switch change {
        case .connected(let server): sendInitialStatus(to: server)
        case .report(let report): announce(report)
        case .notification(.clock(let wall), let server):
            // A server whose clock has jumped needs the current time of its peers to check its
            // clock.
            let origin = wall.advanced(by: -context.now.milliseconds)
            if recordClock(of: server, origin: origin) { sendTime(to: [server]) }
        default: break
        }
    }

    private func announce(_ report: ReplicaReport) {
        let view = context.view
        switch report {
        case .elected(let group, let term, let voters):
            // Keep the previous leader's in-sync set until the new leader has heard from its
            // followers.
            send(
                .leader(
                    LeaderAnnouncement(
                        group: group, term: term, inSync: view.inSync(of: group) ?? voters)))
        case .inSync(let group, let term, let servers) where servers != view.inSync(of: group):
            send(.leader(LeaderAnnouncement(group: group, term: term, inSync: servers)))
        case .diskIsFull(let isFull) where isFull != view.isDiskFull(view.localServer):
            send(.diskState(isFull: isFull))
        case .capacity(let capacity): send(.capacity(capacity))
        default: break
        }
    }

    /// Sends a newly connected server this server's disk state, capacity, time and leaderships.
    private func sendInitialStatus(to server: UInt32) {
        let view = context.view
        send(.diskState(isFull: view.isDiskFull(view.localServer)), to: [server])
        sendCapacityAndTime(to: [server])
        for group in view.groups(ledBy: view.localServer) {
            send(.leader(view.leaderAnnouncement(of: group)), to: [server])
        }
    }

    /// Periodically sends this server's capacity and time to the other servers.
    func tick() {
        guard context.now.milliseconds >= nextClockAnnouncement else { return }
        nextClockAnnouncement = context.now.milliseconds + Self.clockInterval
        // Send the capacity again even if it is unchanged, because the previous notification
        // reached only the servers that were known at that time.
        sendCapacityAndTime(to: context.view.otherServers)
    }

    private func sendCapacityAndTime(to servers: [UInt32]) {
        if let capacity = context.view.capacities[context.localServer] {
            send(.capacity(capacity), to: servers)
        }
        sendTime(to: servers)
    }

    /// Sends this server's time to the connected servers at once if the machine's clock has jumped.
    func announceClockJump() {
        guard recordClock(of: context.localServer, origin: context.now.machineOrigin) else {
            return
        }
        sendTime(to: context.view.connectedServers)
    }

    /// Records the difference between a server's wall clock and the local monotonic clock.
    ///
    /// - Returns: Whether the server's wall clock has jumped since the last call.
    private func recordClock(of server: UInt32, origin: Timestamp) -> Bool {
        clockOrigins.updateValue(origin, forKey: server).map { PeerClocks.differ($0, origin) }
            ?? false
    }

    /// Sends the machine's uncorrected wall-clock time to the given servers.
    ///
    /// Each server corrects its time by comparing it with the times of other servers. If servers
    /// sent the corrected time, a majority with a wrong time would keep confirming that time.
    private func sendTime(to servers: [UInt32]) {
        send(.clock(context.now.machineWall), to: servers)
    }

    /// Sends a one-way message to other servers.
    ///
    /// By default the message goes to every connected server, even one that the cluster state does
    /// not list yet.
    private func send(_ notification: PeerNotification, to servers: [UInt32]? = nil) {
        let servers = servers ?? context.view.connectedServers
        if !servers.isEmpty { context.outputs.append(.notify(servers, notification)) }
    }

    /// Tells the local replicas which servers are eligible to lead partitions, if that has changed.
    func updateLeaderPolicy() {
        let present = context.view.leaderPolicy
        // Send no policy before the cluster state lists this server. The server would not count as
        // eligible, and would transfer its leaderships for no reason.
        guard present != policy, context.state.server(context.localServer) != nil || policy != nil
        else {
            return
        }
        policy = present
        context.tellReplicas(.setLeaderPolicy(present))
    }
}
