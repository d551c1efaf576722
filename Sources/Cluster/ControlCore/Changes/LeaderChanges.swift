// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import Completions
package import Faults
internal import HostCore
internal import Replication

/// Transfers the leadership of Raft groups at an operator's request, and before the server stops.
package final class LeaderChanges {
    /// Milliseconds until a leadership transfer counts as failed.
    private static let transferTimeout: Int64 = 5000

    private let context: ControlContext
    private let shutdown: ShutdownGate
    /// The Raft groups whose leadership transfer has ended since ``handOver(within:then:)`` was
    /// last called.
    private var endedTransfers: Set<RaftGroupID> = []

    init(_ context: ControlContext, _ shutdown: ShutdownGate) {
        self.context = context
        self.shutdown = shutdown
    }

    /// Transfers a partition's leadership to its preferred replica, and tells `completion` whether
    /// the leader changed.
    package func electPreferred(
        of name: String, _ number: Int, then completion: @escaping Completion<Bool>
    ) throws(Fault) {
        let view = context.view
        let topic = try view.topic(name, hasPeers: context.settings.layout.hasPeers)
        guard topic.placements.indices.contains(number) else {
            throw Fault(
                .partitionNotFound,
                "\(name) has partitions 0 to \(topic.placements.count - 1), not \(number)")
        }
        let group = RaftGroupID(topic: topic.id, partition: number)
        let replicas = topic.placements[number].wanted.servers
        // A sole replica counts as the leader, even before its election.
        guard let preferred = replicas.first, replicas != [view.localServer] else {
            return completion(.success(false))
        }
        guard let leader = view.leader(of: group)?.server else {
            throw Fault(.notLeader, "\(name)-\(number) currently has no leader")
        }
        guard leader != preferred else { return completion(.success(false)) }
        guard view.isConnected(preferred) || view.isReachableIndirectly(preferred) else {
            throw Fault(.unreachable, "server \(preferred) is not connected")
        }
        let timeoutError = Fault(
            .overloaded, "server \(preferred) cannot lead \(name)-\(number) yet")
        Steps { [context] next in
            context.call(
                leader, TransferLeadershipCall(group: group, newLeader: preferred), then: next)
        }
        .then { [context] _, next in
            context.wait(
                atMost: Self.transferTimeout,
                until: { context.view.leader(of: group)?.server == preferred },
                orFail: timeoutError, then: next)
        }
        .map { _ in true }
        .run(then: completion)
    }

    /// Before a shutdown, transfers the leadership of all Raft groups that have other voters.
    ///
    /// Calls `completion` once the transfers have ended, or after a timeout.
    package func handOver(within milliseconds: Int64, then completion: @escaping Completion<Void>) {
        shutdown.interruptWait()
        // Other servers refuse transfers from a server that has failed.
        guard context.failure == nil else { return completion(.success(())) }
        var groups: [RaftGroupID]?
        endedTransfers = []
        context.askReplicas(.handOver) { result in
            if case .success(let response) = result {
                groups = response.transfers
            } else {
                groups = []
            }
        }
        context.wait(atMost: milliseconds) { [self] in
            groups.map { $0.count <= endedTransfers.count && endedTransfers.isSuperset(of: $0) }
                ?? false
        } then: { [context] _ in
            // If this server still leads a Raft group, that group holds an election once the server
            // has stopped.
            context.outputs.append(.notify(context.view.connectedServers, .stopping))
            completion(.success(()))
        }
    }

    /// Records that the leadership transfer of a Raft group has succeeded or failed.
    func recordTransferEnd(of group: RaftGroupID) { endedTransfers.insert(group) }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(TransferLeadershipCall.self) { [context] call, _, completion in
            context.askReplicas(.transfer(call.group, to: call.newLeader)) {
                completion($0.map { _ in NoContent() })
            }
        }
    }
}
