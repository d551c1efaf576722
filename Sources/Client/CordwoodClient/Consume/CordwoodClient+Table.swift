// SPDX-License-Identifier: Apache-2.0

internal import Records

extension CordwoodClient {
    /// Reads a topic to its current end, and returns the last committed record of each key.
    ///
    /// Keys whose last record is a tombstone, and records without a key, are left out. For a key in
    /// several partitions the later timestamp wins. Any topic can be read, and a compacted one quickly.
    ///
    /// - Parameters:
    ///   - topic: The topic to read.
    ///   - partitions: The partitions' numbers; all of them when `nil`.
    ///   - keys: The keys to return; all when `nil`. The whole topic is read either way.
    ///   - bytesMax: Approximate limit for the table, in bytes.
    /// - Throws: ``CordwoodError/Code/invalidArgument`` if the table exceeds the limit, and the errors
    ///   of ``withConsumer(_:partitions:from:follow:bytesMax:_:)``.
    public func table(
        _ topic: String, partitions: [Int]? = nil, keys: Set<[UInt8]>? = nil,
        bytesMax: Int = 256 << 20
    ) async throws -> [[UInt8]: ConsumedRecord] {
        // An end that is fixed earlier would miss keys that are overwritten and compacted meanwhile.
        try await withConsumer(
            topic, partitions: partitions, from: .start, to: .current, isolation: .committed,
            bytesMax: 16 << 20
        ) { consumer in
            var table = LatestRecords()
            for try await batch in consumer.batches {
                for record in batch.records {
                    guard let key = record.key, keys?.contains(key) != false else { continue }
                    table.add(record, with: key, in: batch.partition)
                }
                guard table.size > bytesMax else { continue }
                throw CordwoodError(
                    .invalidArgument,
                    "the latest records of \(topic) exceed \(bytesMax) bytes",
                    hint: "Raise the limit, or request fewer keys or partitions.")
            }
            return table.values(of: topic)
        }
    }
}

/// The last record of each key in each partition, tombstones included.
private struct LatestRecords {
    private var partitions: [Int: [[UInt8]: Record]] = [:]
    /// The approximate memory in bytes.
    private(set) var size = 0

    mutating func add(_ record: Record, with key: [UInt8], in partition: Int) {
        let earlier = partitions[partition, default: [:]].updateValue(record, forKey: key)
        size += Self.size(of: record) - (earlier.map(Self.size) ?? 0)
    }

    func values(of topic: String) -> [[UInt8]: ConsumedRecord] {
        var table: [[UInt8]: ConsumedRecord] = [:]
        for (partition, records) in partitions.sorted(by: { $0.key < $1.key }) {
            for (key, record) in records {
                if let other = table[key], other.timestamp > record.timestamp { continue }
                table[key] = ConsumedRecord(topic: topic, partition: partition, record: record)
            }
        }
        return table.filter { $0.value.value != nil }
    }

    private static func size(of record: Record) -> Int {
        record.headers.reduce(160 + (record.key?.count ?? 0) + (record.value?.count ?? 0)) {
            $0 + 64 + $1.name.utf8.count + ($1.value?.count ?? 0)
        }
    }
}
