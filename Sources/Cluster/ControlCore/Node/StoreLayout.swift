// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults

/// Whether a server stores its metadata in the standalone format or in the cluster format.
///
/// The control plane makes the same decisions with both layouts. A standalone server writes the
/// events of format version 1, which contain no server numbers.
package enum StoreLayout: Sendable {
    case standalone
    case clustered

    /// Whether there are, or can be, other servers.
    package var hasPeers: Bool { self == .clustered }

    /// Converts a metadata event to the format in which this server stores it.
    ///
    /// Returns `nil` if the event would change nothing on a standalone server.
    func storedEvent(_ event: ClusterEvent, in state: ClusterState) throws(Fault) -> ClusterEvent? {
        guard self == .standalone else { return event }
        switch event {
        case .topic(.create(let id, let name, let partitions, let settings)):
            return .topicCreated(
                id: id, name: name, partitionCount: partitions.count, settings: settings)
        case .topic(.addPartitions(let id, let first, let partitions)):
            return .partitionsAdded(id: id, partitionCount: Int(first) + partitions.count)
        case .topic(.configure(let id, let changes, let reset)):
            let before = state.topic(id: id)?.overrides ?? []
            let after = try before.changed(set: changes, reset: reset)
            return after == before ? nil : .topicConfigured(id: id, settings: after)
        case .server(.takeProducerIDs(_, let count)):
            let (end, isOver) = state.producerIDsEnd.addingReportingOverflow(Int64(count))
            guard !isOver else { throw Fault(.internalError, "producer ids are exhausted") }
            return .producerIDsReserved(upTo: end)
        default: return event
        }
    }

    /// Translates the outcome of an event in its stored format into the outcome that the proposer
    /// expects.
    ///
    /// The two outcomes differ only when a standalone server reserves producer ids.
    func outcome(
        of event: ClusterEvent, stored: ClusterEvent, _ outcome: ClusterOutcome
    ) -> ClusterOutcome {
        guard case .server(.takeProducerIDs(_, let count)) = event,
            case .producerIDsReserved(let end) = stored, !outcome.isRefused
        else { return outcome }
        return .producerIDs((end - Int64(count))..<end)
    }

    /// Throws if the server is standalone.
    func requireCluster() throws(Fault) {
        guard self == .standalone else { return }
        throw Fault(
            .invalidArgument, "this server is not part of a cluster",
            hint: "Set listen.peers.address to bootstrap a cluster.")
    }
}
