// SPDX-License-Identifier: Apache-2.0

internal import Coordination
internal import Faults
internal import HostCore
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Threading

/// Opens a log of consumer groups, and appends to it.
struct GroupStorage: Sendable {
    /// Where the log is.
    enum Location: Sendable {
        /// A folder in the data directory, created with the first fact: for a standalone server.
        case folder
        /// A partition that this server leads in a term.
        case partition(Partition, Term)

        /// The partition, if another server may take over its leadership.
        var sharedPartition: Partition? {
            if case .partition(let partition, _) = self { partition } else { nil }
        }

        /// The term in which facts may be appended; `nil` for any.
        fileprivate var term: Term? {
            if case .partition(_, let term) = self { term } else { nil }
        }
    }

    let replicas: ReplicaManager
    let location: Location

    private var folder: ConsumerGroupsFolder { ConsumerGroupsFolder(in: replicas.disk.directory) }

    /// Opens the log if it exists; blocks.
    func openExisting() throws(Fault) -> Partition? {
        if let partition = location.sharedPartition { return partition }
        return try folder.exists() ? try openFolder() : nil
    }

    /// Creates the folder and its log on a sync thread.
    func create(_ completion: @escaping @Sendable (Result<Partition, Fault>) -> Void) {
        precondition(location.sharedPartition == nil, "a partition is there before its coordinator")
        let isTaken = replicas.disk.syncers.submit {
            completion(Result { () throws(Fault) in try createFolder() })
        }
        if !isTaken { completion(.failure(.stopping)) }
    }

    private func createFolder() throws(Fault) -> Partition {
        try folder.create()
        return try openFolder()
    }

    private func openFolder() throws(Fault) -> Partition {
        try replicas.openInternal(
            ConsumerGroupsFolder.spec(of: replicas.identity), batchSizeMax: GroupsTopic.batchSizeMax
        )
    }

    /// Asks a majority whether this server still leads the log in the coordinator's term.
    func confirmLeadership(then completion: @escaping @Sendable (Bool) -> Void) {
        guard case .partition(let partition, let term) = location else { return completion(true) }
        partition.confirmLeadership { result in
            guard case .success = result else { return completion(false) }
            completion(partition.term == term)
        }
    }

    /// Appends a batch to the log.
    ///
    /// In a later term the partition may have facts that the coordinator does not know, so its
    /// batches are refused then.
    func append(
        _ batch: BatchBuffer, to log: Partition, claim: ReserveClaim,
        completion: @escaping @Sendable (AppendResult) -> Void
    ) {
        log.append(batch, inTerm: location.term, claim: claim) { result in
            completion(
                result.map {
                    $0.baseOffset..<Offset($0.baseOffset.rawValue + Int64($0.recordCount))
                })
        }
    }
}
