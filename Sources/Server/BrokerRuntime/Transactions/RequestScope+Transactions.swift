// SPDX-License-Identifier: Apache-2.0

package import AccessCore
package import ClusterCore
internal import CommitLog
package import Coordinators
package import Faults
internal import HostCore
package import Participation
internal import PartitionRuntime
package import Records
package import TransactionCore

/// One transactional id, for a caller that has the right to an operation on it.
package struct TransactionHandle: Sendable {
    package let id: TransactionalID
    fileprivate let broker: Broker

    private var router: TransactionRouter { broker.transactions }

    /// The server that coordinates the id; `nil` if there is none now, or if some server is too old.
    package var coordinator: UInt32? {
        broker.hasTransactions ? broker.coordinator(of: id.text) : nil
    }

    /// Passes a producer's request to the coordinator here.
    package func perform(_ request: (TransactionalID) -> TransactionRequest) async
        -> TransactionReply
    {
        guard broker.hasTransactions else { return .refused(.unavailable) }
        let request = request(id)
        return await withUnsafeContinuation { continuation in
            router.local.perform(request) { continuation.resume(returning: $0) }
        }
    }

    /// The state at the coordinator here; `nil` if the id is not known.
    package func localState() async throws(TransactionError) -> TransactionState? {
        try await router.local.state(of: id)
    }

    /// The state at the coordinator, wherever that is.
    ///
    /// - Throws: ``Faults/ErrorCode/transactionNotFound``; ``Faults/ErrorCode/notLeader`` without a
    ///   coordinator.
    package func describe() async throws(Fault) -> TransactionDescription {
        let absence = Fault(.transactionNotFound, "transactional id \(id) does not exist")
        guard broker.hasTransactions else { throw absence }
        guard let coordinator else {
            throw Fault(.notLeader, "\(id) currently has no coordinator")
        }
        guard
            let found = try await broker.peers.call(coordinator, TransactionStatesCall.one(id))
                .found.first
        else { throw absence }
        return found
    }

    /// Aborts the open transaction and fences its producer, as a timeout does.
    ///
    /// - Throws: ``Faults/ErrorCode/transactionNotFound``; ``Faults/ErrorCode/invalidTransactionState`` if
    ///   no transaction is open, or its commit is decided.
    package func abort() async throws(Fault) {
        let reply =
            broker.hasTransactions ? await router.send(.abort(id, nil)) : .refused(.unknownProducer)
        if let error = reply.error { throw Fault(error, of: id) }
    }
}

// Transactions.
extension RequestScope {
    /// Returns a transactional id for an operation on it.
    ///
    /// - Throws: Also ``Faults/ErrorCode/invalidArgument`` for a text that is no id.
    package func transaction(_ text: String, for operation: Operation) throws(Fault)
        -> TransactionHandle
    {
        try require(operation, on: Resource(.transactionalID, text))
        return try handle(of: text)
    }

    /// Returns a transactional id for a caller that may write it or alter the cluster, and audits the abort.
    package func transactionToAbort(_ text: String) throws(Fault) -> TransactionHandle {
        // Not `allows`, which says yes to both in the mode watch.
        let has = { (operation: Operation, resource: Resource) in
            caller.permittedOperations(on: resource, by: broker.accessRules).contains(
                OperationSet(operation))
        }
        guard has(.alter, .cluster), !has(.write, Resource(.transactionalID, text)) else {
            return try recording(.abortTransaction).transaction(text, for: .write)
        }
        let handle = try handle(of: text)
        try recording(AuditChange("abort the open transaction of \(text)")).require(
            .alter, on: .cluster)
        return handle
    }

    private func handle(of text: String) throws(Fault) -> TransactionHandle {
        guard let id = TransactionalID(text) else {
            throw Fault(
                .invalidArgument,
                "a transactional id must have 1 to \(TransactionalID.sizeMax) bytes, not "
                    + "\(text.utf8.count)"
            )
        }
        return TransactionHandle(id: id, broker: broker)
    }

    /// The transactional ids of this server that the caller may see and for which a condition holds.
    package func localTransactions(
        where holds: @escaping @Sendable (TransactionState) -> Bool
    ) async throws(TransactionError) -> [TransactionDescription] {
        try await broker.transactions.local.list(where: holds).filter(sees)
    }

    /// The transactional ids of the cluster that the caller may see, ascending.
    ///
    /// - Parameter openOnly: Whether to leave out those without an open or ending transaction.
    /// - Returns: Also whether some were left out, since a coordinator has too many for one response.
    package func transactions(openOnly: Bool) async throws(Fault) -> (
        found: [TransactionDescription], hasMore: Bool
    ) {
        var (found, hasMore) = ([TransactionDescription](), false)
        guard broker.hasTransactions else { return (found, hasMore) }
        for part in 0..<(broker.groups.coordinatesAll ? 1 : GroupsTopic.partitionCount) {
            guard let server = broker.coordinators.coordinator(ofPart: part) else {
                throw Fault(.notLeader, "some transactional ids currently have no coordinator")
            }
            let response = try await broker.peers.call(
                server, TransactionStatesCall.list(part: UInt32(part), openOnly: openOnly))
            found += response.found.filter(sees)
            hasMore = hasMore || response.hasMore
        }
        return (found.sorted { $0.id < $1.id }, hasMore)
    }

    /// The transactions of sources that are open in the mirrored topics that the caller may see.
    package func mirroredTransactions() async throws(Fault) -> MirroredTransactions {
        guard let mirrors = broker.mirrors, !broker.clusterState.mirrors.isEmpty else {
            return MirroredTransactions()
        }
        var found = try await mirrors.openTransactions()
        found.entries.removeAll {
            !allows(.describe, on: Resource(.topic, $0.topic), isSilent: true)
        }
        return found
    }

    private func sees(_ description: TransactionDescription) -> Bool {
        allows(.describe, on: Resource(.transactionalID, description.id.text), isSilent: true)
    }

    /// The partitions among some participants that the caller may see, by topic; deleted topics are left out.
    package func partitions(among participants: [Participant]) -> [(
        topic: String, partitions: [Int32]
    )] {
        var numbers: [UInt128: [Int32]] = [:]
        for case .partition(let topic, let number) in participants {
            numbers[topic, default: []].append(number)
        }
        return numbers.compactMap { id, partitions in
            broker.catalog[TopicID(number: id)].map {
                (topic: $0.description.name, partitions: partitions)
            }
        }
        .filter { allows(.describe, on: Resource(.topic, $0.topic), isSilent: true) }
        .sorted { $0.topic < $1.topic }
    }

    /// The groups among some participants that the caller may see.
    package func groups(among participants: [Participant]) -> [String] {
        participants.compactMap(\.groupID).filter {
            allows(.describe, on: Resource(.group, $0), isSilent: true)
        }
    }

    /// Aborts a producer's open transaction in a partition that is led here, through its coordinator: so
    /// everywhere, and not if its commit is decided.
    ///
    /// The caller needs the right to alter the cluster.
    package func abortTransaction(
        of producer: ProducerIdentity, in topic: String, _ number: Int
    ) async throws(Fault) {
        let partition = try broker(for: .alter).partition(topic, number)
        guard partition.isLeading else {
            throw Fault(.notLeader, "this server is not the leader of \(partition.name)")
        }
        let known = try await partition.describeProducers().first { $0.producer.id == producer.id }
        guard let open = known?.open?.transaction else {
            throw Fault(
                .invalidTransactionState,
                "producer \(producer.id) has no open transaction in \(partition.name)")
        }
        guard open.producer == producer else {
            throw Fault(
                .invalidProducerEpoch, "the open transaction has epoch \(open.producer.epoch)")
        }
        var reply = await broker.transactions.send(.abort(open.id, open.ticket))
        if reply.error == .unknownProducer || open.ticket == .unknown {
            reply = await broker.transactions.send(.inquire(open, partition.group.participant))
        }
        if let error = reply.error { throw Fault(error, of: open.id) }
    }
}
