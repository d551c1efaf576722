// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI

// Calls that only one server of a cluster answers.
extension GuardedBroker {
    /// Whether no other server can lead a partition.
    ///
    /// Such a server leads as soon as its logs are open, so its clients wait and get no error.
    private var isAlone: Bool { servers.count < 2 }

    /// Returns the server that a call for a partition is passed on to; `nil` if it is answered here.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` with the leader's address if the call must not be
    ///   passed on; without it if there is no leader at the moment.
    func leader(
        of partition: Partition, for metadata: Metadata
    ) throws(RPCError) -> ServerDescription? {
        guard !partition.isLeading, !isAlone else { return nil }
        if metadata.callRoute == nil, let leader = leader(of: partition),
            leader.isConnected || metadata.mayDetour, leader.number != serverNumber,
            !leader.grpcAddress.isEmpty
        {
            return leader
        }
        try requireLeadership(of: partition)
        return nil
    }

    /// Refuses a call to a partition that another server leads, and names that server.
    func requireLeadership(of partition: Partition) throws(RPCError) {
        guard !partition.isLeading, !isAlone else { return }
        let address = leaderAddress(of: partition)
        let leader = address.isEmpty ? "no leader at the moment" : "its leader at \(address)"
        throw Fault(.notLeader, "\(partition.name) has \(leader)")
            .rpcError(leaderAddress: address)
    }

    /// The gRPC address of the other server that leads a partition; empty if there is none.
    func leaderAddress(of partition: Partition) -> String {
        guard let leader = leader(of: partition), leader.number != serverNumber else { return "" }
        return leader.grpcAddress
    }

    /// The server that leads a partition; `nil` if there is none at the moment.
    func leader(of partition: Partition) -> ServerDescription? {
        if partition.isLeading { return server(serverNumber) }
        do throws(Fault) {
            let topic = try topic(of: partition)
            return server(leadership(of: topic.topicID, partition: partition.number)?.leader)
        } catch {
            // Nobody leads a partition of a deleted topic.
            return nil
        }
    }

    /// A server of the cluster, if this one or another one reaches it.
    func server(_ number: UInt32?) -> ServerDescription? {
        servers.first { $0.number == number && $0.isReachable }
    }
}
