// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import GroupCore
internal import Records

/// The log reads for one ShareFetch response, sized to the request's limits.
struct ReadPlan {
    private let fetch: ShareRequest.FetchParameters
    private let isolation: Isolation
    /// The share partition leader for each element of `reads`.
    private(set) var leaders: [SharePartitionLeader] = []
    private(set) var reads: [ShareLogRead] = []
    private var recordCount = 0
    /// The estimated bytes that the planned reads return.
    private var size = 0
    private var hasRedeliveries = false

    init(_ fetch: ShareRequest.FetchParameters, _ isolation: Isolation) {
        self.fetch = fetch
        self.isolation = isolation
    }

    var isFull: Bool { recordCount >= fetch.recordsMax || size >= fetch.bytesMax }
    /// Whether the fetch may read now, instead of waiting for its minimum number of bytes.
    var hasEnoughRecords: Bool { isFull || hasRedeliveries || size >= fetch.bytesMin }

    /// Adds a read for a partition's deliverable records.
    ///
    /// - Returns: `false` if no read was added, because the delivery is narrowed and the plan
    ///   already has other reads.
    mutating func add(
        _ deliverable: SharePartition.DeliverableRange, of leader: SharePartitionLeader
    ) -> Bool {
        guard reads.isEmpty || deliverable.narrowing == nil else { return false }
        let count = min(deliverable.offsets.count, fetch.recordsMax - recordCount)
        let bytes = min(count * leader.bytesPerOffset, fetch.bytesMax - size)
        recordCount = deliverable.narrowing == nil ? recordCount + count : fetch.recordsMax
        size += bytes
        hasRedeliveries = hasRedeliveries || deliverable.isRedelivery
        leaders.append(leader)
        // Add a margin for larger records, and for records that arrive before the read.
        let bytesMax = min(bytes + bytes / 2 + 4096, fetch.bytesMax)
        reads.append(
            ShareLogRead(
                partition: leader.key.partition, offset: Offset(deliverable.offsets.lowerBound),
                bytesMax: bytesMax,
                isolation: isolation))
        return true
    }

    /// Confirms that this server still leads the partitions, and then reads their logs.
    ///
    /// Without the confirmation, a deposed leader could deliver records that were acknowledged at
    /// the new leader.
    func run(
        on host: any ShareHost, then completion: @escaping ([Result<FetchedBatches, Fault>]) -> Void
    ) {
        confirmLeaderships(on: host) { [reads, unowned host] confirmations in
            host.readLogs(reads) { results in
                completion(
                    zip(confirmations, results).map { confirmation, found in
                        confirmation.flatMap { found }
                    })
            }
        }
    }

    /// Confirms the leadership of all partitions concurrently, so that a fetch waits for only one
    /// round trip.
    private func confirmLeaderships(
        on host: any ShareHost, then completion: @escaping ([Result<Void, Fault>]) -> Void
    ) {
        var confirmations = reads.map { _ in Result<Void, Fault>.success(()) }
        var missingCount = reads.count
        for (index, read) in reads.enumerated() {
            host.confirmLeadership(of: read.partition) { result in
                confirmations[index] = result
                missingCount -= 1
                if missingCount == 0 { completion(confirmations) }
            }
        }
    }
}
