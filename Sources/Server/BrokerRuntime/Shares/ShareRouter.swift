// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Coordinators
internal import Faults
internal import GroupCore
internal import PartitionRuntime
internal import Records
internal import ShareCore
internal import Threading

/// The work of share groups that waits: for memory, for the disk or for other servers.
///
/// Any thread may call.
struct ShareRouter: Sendable {
    let directory: GroupDirectory
    let memory: ServerMemory
    let deadLetterPrefix: String

    var queries: PartitionQueries { directory.queries }

    /// Answers the calls of other servers.
    func registerCalls() {
        queries.peers.register(ShareStateCall.self) {
            await directory.groups.changeShares($0.request)
        }
        queries.peers.register(DeadLettersCall.self) { call throws(Fault) in
            _ = try await ledPartition(call.target).append(BatchBuffer(copying: call.batch))
            return NoContent()
        }
    }

    func partition(_ key: GroupPartition) throws(Fault) -> Partition {
        try queries.catalog.partition(TopicID(number: key.topicID), Int(key.partition))
    }

    func ledPartition(_ key: GroupPartition) throws(Fault) -> Partition {
        try queries.ledPartition(TopicID(number: key.topicID), Int(key.partition))
    }

    // MARK: Reads

    /// How long the reads of a turn wait for records from the bucket.
    private static let archiveWaitMax = Duration.milliseconds(100)

    /// Performs reads; `nil` if they have to wait for memory, or for the disk without `mayBlock`.
    ///
    /// - Parameter archived: Woken once records have come from the bucket, if the reads are to wait for them.
    func read(
        _ reads: [ShareLogRead], in memory: Reservation, mayBlock: Bool, archived: Waiter? = nil
    )
        -> [Result<FetchedBatches, Fault>]?
    {
        var results: [Result<FetchedBatches, Fault>] = []
        let source = memory.claiming(BatchMemory.heap)
        for read in reads {
            do throws(Fault) {
                let partition = try partition(read.partition)
                var found = try partition.readStored(
                    from: read.offset, bytesMax: read.bytesMax, isolation: read.isolation,
                    mayBlock: mayBlock, into: source)
                if found == nil, partition.isArchived(read.offset) {
                    found = try partition.takeArchived(
                        from: read.offset, bytesMax: read.bytesMax, isolation: read.isolation,
                        into: source,
                        orCall: { archived?.wake(.success(())) })
                    // The other partitions' records do not wait; the node asks for these again.
                    if found == nil, mayBlock, archived == nil {
                        results.append(.success(try partition.snapshot().nothing(at: read.offset)))
                        continue
                    }
                }
                guard let found else { return nil }
                let lacksMemory =
                    found.nextOffset == read.offset && read.offset < found.highWatermark
                if lacksMemory, results.isEmpty { return nil }
                results.append(.success(found))
            } catch {
                results.append(.failure(error))
            }
        }
        return results
    }

    /// Performs reads on a reader thread, once the first of them has memory.
    func read(_ reads: [ShareLogRead]) async throws(Fault) -> [Result<FetchedBatches, Fault>] {
        var (shortage, archived) = (0, Waiter?.some(Waiter()))
        while true {
            let credit = try await Reservation.wait(for: shortage, in: memory.responses)
            let results = try await queries.replicas.disk.readers.run { [archived] in
                read(reads, in: credit, mayBlock: true, archived: archived)
            }
            if let results { return results }
            shortage = credit.takeShortage()
            guard shortage == 0, let waiter = archived.take() else { continue }
            // After the limit the reads go on without those records.
            try? await waiter.wait(atMost: Self.archiveWaitMax, orFail: .stopping)
        }
    }

    // MARK: Dead letters

    /// Appends one batch of dead letters, and returns the offset after its last source record.
    func write(_ letters: DeadLetters) async throws(Fault) -> Int64 {
        let state = queries.view.read { $0.state }
        let found = try DeadLetterTopic.find(
            letters.deadLetterTopic, in: state, prefix: deadLetterPrefix)
        let topic = GroupTopic(
            id: found.id.number, name: found.name, partitionCount: found.partitionCount)
        let sizeMax = try queries.catalog.entry(found.id).settings.values.messageBytesMax
        let reserved = try await Reservation.wait(
            for: letters.footprint(sizeMax: sizeMax), in: memory.responses)
        defer { withExtendedLifetime(reserved) {} }
        let now = queries.replicas.disk.clock.now
        let batch = try await partition(letters.key.partition).inspect {
            log, inflatedSizeMax throws(UnifiedLogError) in
            try letters.buildBatch(
                for: topic, sizeMax: sizeMax, from: log, inflatedSizeMax: inflatedSizeMax, at: now)
        }
        // The call may wait for seconds, and keeps only its own memory meanwhile.
        let size = 3 * batch.call.batch.count
        let claim = reserved.claim(size)
        claim?.shrink(to: size)
        defer { withExtendedLifetime(claim) {} }
        _ = try await queries.peers.call(
            queries.leader(of: partition(batch.call.target)), batch.call)
        return batch.end
    }
}
