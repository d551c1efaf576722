// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import RaftCore
import Replication
import Threading

@testable import BrokerRuntime
@testable import PartitionRuntime

// The ways of tests to the threads of a broker.
extension Broker {
    /// The servers that were given up for good.
    var lostServers: Set<UInt32> { view.read { $0.lostServers } }

    /// Has an event committed and applied here, without the checks of a request.
    func change(_ event: ClusterEvent) async throws(Fault) {
        let _: [ClusterOutcome] = try await control.request {
            $0.proposals.submit({ _ in [event] }, then: $1)
        }
    }

    /// Runs a closure on the control thread.
    func inspectControl<Value: Sendable>(
        _ body: @escaping @Sendable (ControlNode) -> Value
    ) async throws(Fault) -> Value {
        try await control.request { node, completion in completion(.success(body(node))) }
    }

    /// Runs a closure on the log thread; `nil` if the group has no open replica here.
    func inspect<Value: Sendable>(
        _ group: RaftGroupID, _ body: @escaping @Sendable (Replica) -> Value?
    ) async throws(Fault) -> Value? {
        try await replicas.inspect(hostOf: group) { $0.node.replica(of: group).flatMap(body) }
    }

    /// The number of a group's voters, as the replica here knows them; 0 while they change.
    func voterCount(of group: RaftGroupID) async throws(Fault) -> Int {
        try await inspect(group) { replica in
            let members = replica.raft.configuration
            return members.isJoint ? 0 : members.voters.count
        } ?? 0
    }

    /// Stops the log thread until the returned queue is closed.
    func holdLogThread() async -> BlockingQueue<Void> {
        await hold { body in metadata.shard.submit(.inspect { _ in body() }) }
    }

    /// Stops the control thread until the returned queue is closed.
    func holdControlThread() async -> BlockingQueue<Void> {
        await hold { body in control.queue.push(.request { _ in body() }) }
    }

    private func hold(
        _ submit: (@escaping @Sendable () -> Void) -> Bool
    ) async -> BlockingQueue<Void> {
        let gate = BlockingQueue<Void>()
        await withCheckedContinuation { (reached: CheckedContinuation<Void, Never>) in
            let isTaken = submit {
                reached.resume()
                _ = gate.takeOne()
            }
            if !isTaken { reached.resume() }
        }
        return gate
    }
}
