// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import Coordination
internal import Faults
internal import GroupCore
package import Participation
package import PartitionRuntime
package import Records
package import TransactionCore

/// A transactional id with its state.
package struct TransactionDescription: Equatable, ByteCodable {
    package var id: TransactionalID
    package var state: TransactionState

    package init(id: TransactionalID, state: TransactionState) {
        self.id = id
        self.state = state
    }

    /// Reads the id, and the state as its fact has it.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(id: try reader.read(), state: try reader.read())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(state)
    }
}

/// The transactions that this server coordinates.
///
/// A transactional id lives in the log that a consumer group of the same name would have. Any thread may call.
package struct TransactionCoordinator: Sendable {
    private let groups: GroupCoordinator

    package init(beside groups: GroupCoordinator) { self.groups = groups }

    /// Makes the calls of this server's partitions.
    package var caller: TransactionCaller {
        { [groups] calls, reply in
            (groups.topics?.callServers ?? ReplicaHooks().callCoordinators)(calls, reply)
        }
    }

    private var absence: TransactionError {
        groups.layout.absence == .notCoordinator ? .notCoordinator : .unavailable
    }

    /// Passes a request to the coordinator of its id, or the end of a transaction to that of its group.
    package func perform(
        _ request: TransactionRequest, then reply: @escaping @Sendable (TransactionReply) -> Void
    ) {
        var subject = request.id.text
        if case .call(let call) = request, case .coordinator(let other) = call.destination {
            subject = other
        }
        guard let coordinator = groups.coordinator(of: subject) else {
            return reply(.refused(absence))
        }
        coordinator.perform(request, then: reply)
    }

    /// The state of an id, which no other coordinator has replaced; `nil` if the id is not known.
    package func state(of id: TransactionalID) async throws(TransactionError) -> TransactionState? {
        guard let coordinator = groups.coordinator(of: id.text),
            await groups.confirmCoordinator(of: id.text)
        else { throw absence }
        return try await inspect(coordinator) { $0.state(of: id) }
    }

    /// The ids for which a condition holds, ascending.
    ///
    /// - Parameter part: The only log to look at; `nil` for all that this server leads.
    package func list(
        inPart part: Int? = nil, where holds: @escaping @Sendable (TransactionState) -> Bool
    ) async throws(TransactionError) -> [TransactionDescription] {
        let coordinators =
            part.map { groups.coordinator(ofPart: $0).map { [$0] } ?? [] } ?? groups.coordinators
        guard !coordinators.isEmpty || part == nil && absence == .notCoordinator else {
            throw absence
        }
        var found: [TransactionDescription] = []
        for coordinator in coordinators {
            found += try await inspect(coordinator) {
                $0.states(where: holds).map(TransactionDescription.init)
            }
        }
        return found.sorted { $0.id < $1.id }
    }

    /// The figures of the coordinators that serve here.
    package func stats() async -> TransactionStats {
        var stats = groups.counters.stats
        for coordinator in groups.coordinators {
            // A coordinator that is loading or ending has no figures.
            let found = try? await inspect(coordinator) { core in
                (
                    core.idCount,
                    core.states { $0.current != nil }.compactMap(\.state.current?.startTime)
                )
            }
            guard let (idCount, starts) = found else { continue }
            stats.idCount += idCount
            stats.openCount += starts.count
            stats.oldestStart = (starts + [stats.oldestStart].compactMap(\.self)).min()
        }
        return stats
    }

    private func inspect<Value: Sendable>(
        _ coordinator: PartitionCoordinator,
        _ derive: @escaping @Sendable (TransactionCore) -> Value
    ) async throws(TransactionError) -> Value {
        guard coordinator.isServing else { throw .loading }
        do throws(Fault) {
            return try await coordinator.inspect { derive($0.transactions) }
        } catch {
            throw .unavailable
        }
    }
}
