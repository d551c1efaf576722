// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import HostCore
internal import Records
internal import Replication

/// Tells other servers of this server's leaderships, disk space and clock, and tells the local
/// replicas which servers may lead.
///
/// A leader notifies all servers, since a server without a replica cannot learn the leader from
/// Raft.
final class Announcer {
    private let context: ControlContext
    private var policy: LeaderPolicy?
    /// When this server next sends its clock to the other servers.
    private var nextClockNote: Int64
    /// The ``Replication/NodeTime/machineOrigin`` of each server's clock, this one's included.
    private var clockOrigins: [UInt32: Timestamp] = [:]

    /// Milliseconds between two clock notes.
    ///
    /// Without them, a server with a wrong clock would timestamp and expire records wrongly.
    private static let clockInterval: Int64 = 10_000

    init(_ context: ControlContext) {
        self.context = context
        nextClockNote = context.now.milliseconds
    }

    /// Announces a change; must be called before the view applies it.
    func announce(_ change: ViewChange) {
        switch change {
        case .connected(let server): greet(server)
        case .report(let report): announce(report)
        case .note(.clock(let wall), let server):
            // A server whose clock has jumped needs fresh readings from its peers to validate it.
            let origin = wall.advanced(by: -context.now.milliseconds)
            if noteClock(of: server, origin: origin) { tellTime(to: [server]) }
        default: break
        }
    }

    private func announce(_ report: ReplicaReport) {
        let view = context.view
        switch report {
        case .elected(let group, let term, let voters):
            // Keep the previous leader's in-sync set until the new leader has heard from its
            // followers.
            tell(
                .leader(
                    LeaderNote(group: group, term: term, inSync: view.inSync(of: group) ?? voters)))
        case .inSync(let group, let term, let servers) where servers != view.inSync(of: group):
            tell(.leader(LeaderNote(group: group, term: term, inSync: servers)))
        case .diskIsFull(let isFull) where isFull != view.isFull(view.own):
            tell(.room(isFull: isFull))
        case .capacity(let capacity): tell(.capacity(capacity))
        default: break
        }
    }

    private func greet(_ server: UInt32) {
        let view = context.view
        tell(.room(isFull: view.isFull(view.own)), to: [server])
        tellCapacityAndTime(to: [server])
        for group in view.groups(ledBy: view.own) {
            tell(.leader(view.note(of: group)), to: [server])
        }
    }

    func tick() {
        guard context.now.milliseconds >= nextClockNote else { return }
        nextClockNote = context.now.milliseconds + Self.clockInterval
        // Repeat the capacity: its last change reached only the servers that were known then.
        tellCapacityAndTime(to: context.view.others)
    }

    private func tellCapacityAndTime(to servers: [UInt32]) {
        if let capacity = context.view.capacities[context.own] {
            tell(.capacity(capacity), to: servers)
        }
        tellTime(to: servers)
    }

    /// Sends the time at once if the machine's clock has jumped since the last turn.
    func announceClockStep() {
        guard noteClock(of: context.own, origin: context.now.machineOrigin) else { return }
        tellTime(to: context.view.connections)
    }

    /// Records a server's clock; returns whether it has jumped since the last call.
    private func noteClock(of server: UInt32, origin: Timestamp) -> Bool {
        clockOrigins.updateValue(origin, forKey: server).map { PeerClocks.differ($0, origin) }
            ?? false
    }

    /// Sends the machine's own time.
    ///
    /// Sending the corrected cluster time would let a wrong majority perpetuate itself.
    private func tellTime(to servers: [UInt32]) {
        tell(.clock(context.now.machineWall), to: servers)
    }

    /// Sends a note; by default to every server that is connected, even if the state lacks it yet.
    private func tell(_ note: PeerNote, to servers: [UInt32]? = nil) {
        let servers = servers ?? context.view.connections
        if !servers.isEmpty { context.outputs.append(.tell(servers, note)) }
    }

    /// Tells the replicas which servers may lead, if that has changed.
    func updatePolicy() {
        let present = context.view.leaderPolicy
        // A server that does not know its cluster yet has no reason to give its groups away.
        guard present != policy, context.state.server(context.own) != nil || policy != nil else {
            return
        }
        policy = present
        context.command(.setLeaderPolicy(present))
    }
}
