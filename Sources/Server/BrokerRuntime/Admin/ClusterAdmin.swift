// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import Completions
internal import ControlCore
public import Faults
internal import HostCore
internal import PartitionRuntime
internal import Replication

/// The move of a replica to another server.
public struct ReplicaMove: Sendable, Equatable {
    public var topic: String
    public var partition: Int
    /// The numbers of the servers.
    public var from: UInt32
    public var to: UInt32
    /// The bytes that are copied.
    public var bytes: UInt64
}

/// Changes servers and placements, and reports on the cluster; any server takes these requests.
public struct ClusterAdmin: Sendable {
    let control: ControlPlane
    let queries: PartitionQueries
    let reporter: ServerReporter
    let access: AccessAdmin

    /// The number of a server that is given by its number or name.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound``.
    public func serverNumber(named text: String) throws(Fault) -> UInt32 {
        try queries.view.read { $0.state }.server(named: text).number
    }

    /// Like ``serverNumber(named:)``, but also accepts the number of a server that was removed.
    package func presentOrRemovedNumber(named text: String) throws(Fault) -> UInt32 {
        let state = queries.view.read { $0.state }
        if let number = UInt32(text), state.hasRemoved(number),
            !state.servers.contains(where: { $0.name == text })
        {
            return number
        }
        return try state.server(named: text).number
    }

    /// The number of a lost server that is given by its number or name.
    ///
    /// A server that was given up already has only its number.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound``.
    public func lostServerNumber(named text: String) throws(Fault) -> UInt32 {
        if let number = UInt32(text), queries.view.read({ $0.lostServers.contains(number) }) {
            return number
        }
        return try serverNumber(named: text)
    }

    /// Asks the servers of the cluster for their reports.
    ///
    /// Returns within a second, whether or not all have answered.
    public func survey() async -> ClusterSurvey { await reporter.survey() }

    /// Asks all servers of the cluster for their clients; returns within a second.
    ///
    /// - Returns: The report of each server, by number, or why there is none.
    public func surveyClients() async -> [(server: UInt32, answer: Result<ClientReport, Fault>)] {
        await reporter.surveyClients()
    }

    /// Sets what a server is used for; returns once that is recorded.
    ///
    /// - `open`: The server takes replicas and leads partitions.
    /// - `maintenance`: The server keeps its replicas, gets no new ones and hands its leaderships
    ///   over, which takes a few seconds. Nothing replaces its replicas while it is stopped.
    /// - `draining`: The server's replicas move to others, which takes as long as copying them. Once
    ///   it has none, ``removeServer(_:)`` removes it. This works for a lost server, too.
    ///
    /// A server that has the mode already is no error.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound`` for a number that no server has;
    ///   ``Faults/ErrorCode/invalidArgument`` if a partition would have no majority without a server
    ///   in maintenance, or if too few servers would be left for the replicas of a draining one;
    ///   ``Faults/ErrorCode/notLeader``, ``Faults/ErrorCode/unreachable`` or
    ///   ``Faults/ErrorCode/deadlineExceeded`` if the cluster has no controller at the moment.
    public func setMode(_ mode: ServerMode, ofServer number: UInt32) async throws(Fault) {
        try await control.request { $0.servers.setMode(mode, of: number, then: $1) }
    }

    /// Removes a server for good; its number is never given again.
    ///
    /// A server that is removed already is no error.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound`` for a number that no server ever had;
    ///   ``Faults/ErrorCode/invalidArgument`` if the server was not drained before, or still has
    ///   replicas: their number is in the message.
    public func removeServer(_ number: UInt32) async throws(Fault) {
        try await control.request { $0.servers.remove(number, then: $1) }
    }

    /// Removes a server, and refuses the key of its certificate unless another server may use it.
    ///
    /// - Returns: The state of the key; `nil` without TLS.
    public func removeServerAndKey(_ number: UInt32) async throws(Fault) -> Broker.RemovedKey? {
        let survey = await survey()
        try await removeServer(number)
        return await access.refuseKey(ofRemoved: number, in: survey)
    }

    /// Drains a stopped server and removes it, as Kafka's tools unregister a broker.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound``; ``Faults/ErrorCode/invalidArgument`` for a
    ///   running server that is not drained, and if too few servers would be left;
    ///   ``Faults/ErrorCode/deadlineExceeded`` if the drain, which goes on, takes over 20 s.
    public func unregisterServer(_ number: UInt32) async throws(Fault) {
        try await control.request { (node, completion: @escaping Completion<Void>) throws(Fault) in
            try node.servers.drainStoppedServer(number, then: completion)
        }
        _ = try await removeServerAndKey(number)
        await control.awaitEffect()
    }

    /// Sets throttles, and removes those without a limit; returns once they act.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound``; ``Faults/ErrorCode/invalidSetting`` below
    ///   ``ClusterCore/ClusterState/settingsLevel``.
    public func setThrottles(_ changes: [Throttle], validateOnly: Bool = false) async throws(Fault)
    {
        try await control.request {
            $0.throttles.set(changes, validateOnly: validateOnly, then: $1)
        }
        if !validateOnly { await control.awaitEffect() }
    }

    /// Moves a partition to other servers; returns once that is recorded.
    ///
    /// The new replicas receive the records first, and then replace the others. The partition takes
    /// records meanwhile.
    ///
    /// - Parameters:
    ///   - topic: The topic's name.
    ///   - number: The partition's number.
    ///   - servers: The servers that should have the replicas, as many as there are now; the first
    ///     one should lead.
    ///   - mayResize: Whether another number of servers is accepted. The partition keeps it until the
    ///     topic's setting `replicas` is changed.
    /// - Throws: ``Faults/ErrorCode/topicNotFound``, ``Faults/ErrorCode/partitionNotFound``;
    ///   ``Faults/ErrorCode/memberNotFound`` for a number that no server has;
    ///   ``Faults/ErrorCode/invalidArgument`` for another number of servers, for a server that is
    ///   named twice, for one that takes no new replicas, and for a worse spread over racks.
    public func movePartition(
        _ topic: String, _ number: Int, to servers: [UInt32], mayResize: Bool = false
    ) async throws(Fault) {
        try await control.request { (node, completion: @escaping Completion<Void>) throws(Fault) in
            try node.moves.move(topic, number, to: servers, mayResize: mayResize, then: completion)
        }
    }

    /// Takes back the moves of a partition that are not complete, if there are any.
    public func cancelMove(of topic: String, _ number: Int) async throws(Fault) {
        try await control.request { $0.moves.cancel(topic, number, then: $1) }
    }

    /// Returns once the other servers know the changes until now, or after a second.
    public func awaitEffect() async { await control.awaitEffect() }

    /// Moves replicas so that the servers have even numbers of replicas and bytes.
    ///
    /// At most 50 partitions move at a time; another call later begins further moves.
    ///
    /// - Parameter dryRun: Return the moves without making any.
    /// - Returns: The moves, none if nothing would improve, and how many of them have begun, from the
    ///   first one on.
    public func balanceReplicas(
        dryRun: Bool
    ) async throws(Fault) -> (moves: [ReplicaMove], begunCount: Int) {
        let (state, loads): (ClusterState, [ServerLoad]) = try await control.request {
            node, completion throws(Fault) in
            try node.servers.checkSupportsReassignment()
            completion(.success((node.view.state, node.view.loads)))
        }
        let sizes = await sizes()
        let moves = BalancePlan.moves(of: state, on: loads) {
            sizes[RaftGroupID(topic: $0, partition: $1)]
        }
        let begun =
            dryRun || moves.isEmpty
            ? 0 : try await control.request { $0.servers.startRebalancing(moves, then: $1) }
        let names = Dictionary(uniqueKeysWithValues: state.topics.map { ($0.id, $0.name) })
        let named = moves.map { move in
            ReplicaMove(
                topic: names[move.topic] ?? "", partition: move.partition, from: move.from,
                to: move.to, bytes: move.bytes)
        }
        return (named, begun)
    }

    /// The bytes of each partition of which a server with a replica tells.
    private func sizes() async -> [RaftGroupID: UInt64] {
        let partitions = queries.catalog.all.flatMap(\.partitions)
        var sizes: [RaftGroupID: UInt64] = [:]
        for (partition, found) in zip(partitions, await queries.describe(partitions))
        where found.isKnown {
            sizes[partition.group] = found.sizeBytes
        }
        return sizes
    }

    /// Gives a partition to the first of its servers, which should lead it.
    ///
    /// - Returns: Whether another server led it before.
    /// - Throws: ``Faults/ErrorCode/topicNotFound``, ``Faults/ErrorCode/partitionNotFound``;
    ///   ``Faults/ErrorCode/notLeader`` if nobody leads the partition;
    ///   ``Faults/ErrorCode/unreachable`` if the server that should lead is not connected;
    ///   ``Faults/ErrorCode/overloaded`` if it lacks records, so that it cannot take over now.
    public func electPreferredLeader(of topic: String, _ number: Int) async throws(Fault) -> Bool {
        try await control.request { node, completion throws(Fault) in
            try node.leaders.electPreferred(of: topic, number, then: completion)
        }
    }

    /// Says what is lost without servers, and without all others that are down.
    ///
    /// Changes nothing.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for a server that is connected to this one or
    ///   to another remaining one.
    public func losses(without lost: Set<UInt32>) async throws(Fault) -> ClusterLosses {
        try await control.request { node, completion throws(Fault) in
            try node.recovery.losses(without: lost, then: completion)
        }
    }

    /// Gives servers up for good, and restores what is left on the others.
    ///
    /// A lost server that comes back is refused. Its data directory is left as it is.
    ///
    /// - Parameter lost: All servers that are down.
    /// - Returns: The losses.
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for a server that is connected, and if another
    ///   server is down that is not named.
    public func recover(without lost: Set<UInt32>) async throws(Fault) -> ClusterLosses {
        try await control.request { node, completion throws(Fault) in
            try node.recovery.recover(without: lost, then: completion)
        }
    }
}
