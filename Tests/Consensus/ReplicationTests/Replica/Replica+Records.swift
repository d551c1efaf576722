// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Records
import Replication

extension ReplicaNode {
    /// Appends one record; returns its offset.
    func append(_ text: String, to group: RaftGroupID) -> Offset? {
        guard let replica = replica(of: group) else { return nil }
        var builder = BatchBuilder()
        builder.append(key: nil, value: Array(text.utf8), timestamp: Timestamp(milliseconds: 5))
        let batch = builder.finish(nextCapacity: 0)
        let result = try? append([batch], bytes: batch.count, to: replica)
        guard case .appended(let offset)? = result?.outcomes.first else { return nil }
        return offset
    }
}

extension Replica {
    /// Returns the records that readers see.
    func records() throws -> [Record] {
        let snapshot = log.snapshot
        var records: [Record] = []
        var offset = snapshot.logStartOffset
        while offset < snapshot.highWatermark {
            let batches = try snapshot.read(from: offset, bytesMax: 1 << 20, verifying: true)
                .batches
            guard !batches.isEmpty else { break }
            try batches.forEachBatch { records += try RecordBatch.decode($0) }
            offset = batches.nextOffset
        }
        return records
    }
}
