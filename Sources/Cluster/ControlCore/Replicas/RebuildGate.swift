// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// Stops a damaged replica and rebuilds it from its leader, but only while its Raft group has a
/// majority without the replica.
///
/// The damaged replica needs permission from the group's leader to stop. The leader never permits
/// two stops that together break the majority.
///
/// The replica's files are moved aside only once the leader reports the replica as out of sync, and
/// a majority as in sync. Otherwise two replicas that fail together could both give up their files,
/// each relying on the other's copy.
///
/// A replica stops without permission if its storage fails, or if its server runs an earlier
/// release. Until the leader notices such a stop, it counts the replica as in sync, and could
/// permit one stop too many. So if a Raft group has several damaged replicas, their servers ask for
/// permission one after another, in the order of their server numbers.
///
/// The damaged replica may be the leader itself. If the leader cannot read a log entry, followers
/// that lack the entry never get in sync, so the leader would wait forever. A damaged leader that
/// cannot commit therefore stops once the healthy replicas form a majority, even if they are not in
/// sync. This is safe because every majority includes a replica with all committed entries.
final class RebuildGate {
    private let context: ControlContext
    /// Milliseconds after which a damaged replica counts as healthy, unless its damage is reported
    /// again.
    private static let reportLifetime: Int64 = 3000
    /// Milliseconds between the requests of two servers to stop damaged replicas of one Raft group.
    ///
    /// The delay is long enough for the leader to notice that a replica has stopped.
    private static let stopRequestSpacing: Int64 = 4000
    /// Milliseconds for which a damaged leader that cannot commit waits for its followers to catch
    /// up.
    private static let stallTimeout: Int64 = 10_000

    /// A damaged local replica, and the times at which its damage was reported.
    private struct DamageRecord {
        var isStopped: Bool
        /// When the replica was last reported as damaged.
        var time: Int64
        /// When the replica was first reported as damaged.
        var since: Int64
        /// When the replica, as the leader, became unable to commit; `nil` if it is not stalled.
        var stalledSince: Int64?
    }

    /// The damaged replicas, merged from the separate reports of all shards.
    private var damagedReplicas: [RaftGroupID: DamageRecord] = [:]
    /// For each server, the Raft groups whose replicas have failed on that server.
    ///
    /// `time` is when the server was asked for its status report.
    private var failures: [UInt32: (groups: Set<RaftGroupID>, time: Int64)] = [:]
    /// The servers that were asked for a status report and have not responded yet.
    private var serversBeingAsked: Set<UInt32> = []

    init(_ context: ControlContext) { self.context = context }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(StopPermitCall.self) { [context] call, _, completion in
            context.askReplicas(.permitStops(call.groups, on: call.server)) {
                completion($0.map { StopPermitCall.Response(permits: $0.permits) })
            }
        }
    }

    /// Records reports of damaged local replicas, and asks the servers of their Raft groups for
    /// status reports.
    ///
    /// A damaged replica is reported repeatedly until it is rebuilt.
    func handleDamagedReplicas(_ replicas: [DamagedReplica]) {
        let now = context.now.milliseconds
        damagedReplicas = damagedReplicas.filter { now - $0.value.time < Self.reportLifetime }
        for replica in replicas {
            let known = damagedReplicas[replica.group]
            damagedReplicas[replica.group] = DamageRecord(
                isStopped: replica.isStopped, time: now, since: known?.since ?? now,
                stalledSince: replica.stalledVoters.isEmpty ? nil : known?.stalledSince ?? now)
        }
        let blocking = replicas.filter(mustStopStalledLeader).map(\.group)
        if !blocking.isEmpty { context.tellReplicas(.stopStalled(blocking)) }
        let servers = replicas.flatMap { replica -> [UInt32] in
            let servers =
                context.state.placement(of: replica.group)?.replicas.map(\.server)
                ?? (replica.group == .metadata ? context.state.servers.map(\.number) : [])
            return servers.count > 1 ? servers : []
        }
        for server in Set(servers).subtracting(serversBeingAsked).sorted()
        where context.view.isConnected(server) {
            serversBeingAsked.insert(server)
            context.call(server, StatusReportCall()) { [self] result in
                serversBeingAsked.remove(server)
                guard case .success(let response) = result else { return }
                let groups = response.report.failures.map {
                    RaftGroupID(topic: $0.topic, partition: Int($0.partition))
                }
                failures[server] = (Set(groups), now)
                advanceRepairs(with: response.report, of: server)
            }
        }
    }

    /// Whether a damaged leader has been unable to commit for too long, and the healthy voters can
    /// elect a successor.
    private func mustStopStalledLeader(_ replica: DamagedReplica) -> Bool {
        let now = context.now.milliseconds
        guard let since = damagedReplicas[replica.group]?.stalledSince,
            now - since >= Self.stallTimeout
        else { return false }
        func isHealthy(_ server: UInt32) -> Bool {
            guard server != context.localServer, let known = failures[server] else { return false }
            return now - known.time < Self.reportLifetime && !known.groups.contains(replica.group)
        }
        return replica.stalledVoters.allSatisfy { 2 * $0.count(where: isHealthy) > $0.count }
    }

    /// Uses a leader's status report to advance the repair of damaged local replicas.
    ///
    /// If a majority is in sync without the replica, a running replica asks for permission to stop.
    /// A stopped replica is rebuilt once the leader reports it as out of sync.
    private func advanceRepairs(with report: ServerReport, of leader: UInt32) {
        let localServer = context.localServer
        var stopping: [StopPermit] = []
        var rebuilding: [RaftGroupID] = []
        for leadership in report.leaderships {
            let group = RaftGroupID(topic: leadership.topic, partition: Int(leadership.partition))
            guard let replica = damagedReplicas[group] else { continue }
            let voters = leadership.followers.filter(\.isVoter)
            let others =
                voters.count { $0.isInSync && $0.server != localServer }
                + (leader == localServer ? 0 : 1)
            guard 2 * others > voters.count + 1 else { continue }
            if !replica.isStopped {
                let since = replica.since
                let needed = voters.filter(\.isInSync).map(\.server) + [leader]
                let wait = stopRequestDelay(
                    of: group, since: since, relyingOn: needed.filter { $0 != localServer })
                guard context.now.milliseconds - since >= wait else { continue }
                stopping.append(StopPermit(group: group, term: Term(leadership.term)))
            } else if leader != localServer,
                !leadership.followers.contains(where: { $0.server == localServer && $0.isInSync })
            {
                rebuilding.append(group)
            }
        }
        if !stopping.isEmpty { requestStopPermits(stopping, from: leader) }
        if !rebuilding.isEmpty { context.tellReplicas(.rebuild(rebuilding)) }
    }

    /// Asks a leader for permission to stop replicas, and stops the permitted replicas.
    ///
    /// If the leader refuses to let a replica stop, this server asks again later.
    private func requestStopPermits(_ wanted: [StopPermit], from leader: UInt32) {
        let call = StopPermitCall(server: context.localServer, groups: wanted.map(\.group))
        context.call(leader, call) { [context] result in
            let permits: [StopPermit] =
                switch result {
                case .success(let response): response.permits
                // A leader on an earlier release does not know the call, so rely on its status
                // report instead.
                case .failure(let fault): fault.code == .invalidArgument ? wanted : []
                }
            if !permits.isEmpty { context.tellReplicas(.stopForRebuild(permits)) }
        }
    }

    /// Milliseconds that a damaged replica waits before it asks for permission to stop.
    ///
    /// The delay gives the leader time to notice if another damaged replica of the Raft group stops
    /// without permission.
    ///
    /// A server lists its damaged replica in its own status report before it asks for the reports
    /// of other servers. If two replicas are damaged together, at least one of their servers
    /// therefore sees both failures.
    private func stopRequestDelay(of group: RaftGroupID, since: Int64, relyingOn servers: [UInt32])
        -> Int64
    {
        let alsoDamaged = servers.filter { server in
            guard let known = failures[server], known.time >= since else { return true }
            return known.groups.contains(group)
        }
        return alsoDamaged.isEmpty
            ? 0
            : Self.stopRequestSpacing * Int64(1 + alsoDamaged.count { $0 < context.localServer })
    }
}
