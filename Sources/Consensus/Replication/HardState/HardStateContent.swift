// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// The latest record of each group in a journal.
struct HardStateContent {
    private(set) var records: [RaftGroupID: HardStateRecord] = [:]
    /// All groups in the order of their first record, forgotten ones included, so that equal
    /// histories produce equal files.
    private var order: [RaftGroupID] = []
    private var isInOrder: Set<RaftGroupID> = []
    var expectsWAL = false

    /// The latest record of each group, in the order of their first records.
    var last: [HardStateRecord] { order.compactMap { records[$0] } }

    mutating func note(_ record: HardStateRecord) {
        guard !record.isHead else {
            expectsWAL = record.expectsWAL
            return
        }
        guard !record.isForgotten else {
            records[record.group] = nil
            return
        }
        records[record.group] = record
        if isInOrder.insert(record.group).inserted { order.append(record.group) }
    }

    /// Removes forgotten groups from the order.
    mutating func tidy() {
        order.removeAll { records[$0] == nil }
        isInOrder = Set(order)
    }

    /// Returns a file with a head, which covers all its records, the records, and empty slots.
    ///
    /// - Parameter reserve: The size of the empty slots, in bytes.
    func file(reserve: Int) -> (bytes: [UInt8], count: UInt64) {
        let last = last
        let count = UInt64(last.count) + 1
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Int(count) * HardStateRecord.size + reserve)
        HardStateRecord.head(expectsWAL: expectsWAL).append(to: &bytes, number: 0, synced: count)
        for (number, record) in last.enumerated() {
            record.append(to: &bytes, number: UInt64(number) + 1, synced: count)
        }
        bytes.append(contentsOf: repeatElement(0, count: reserve))
        return (bytes, count)
    }

    /// Reads a file.
    ///
    /// - Throws: ``HardStateError/promiseLost(path:record:)`` if a damaged record was, or may have
    ///   been, synced, so that peers may rely on it.
    init(_ bytes: [UInt8], path: String) throws(HardStateError) {
        self.init()
        var firstEmpty: UInt64?
        var synced: UInt64 = 1
        var number: UInt64 = 0
        var start = 0
        while start < bytes.count {
            let end = min(start + HardStateRecord.size, bytes.count)
            switch HardStateRecord.read(bytes[start..<end], number: number) {
            case .record(let record, let stated):
                guard record.isHead == (number == 0) else {
                    throw .promiseLost(path: path, record: number)
                }
                synced = max(synced, stated)
                // Records after an empty slot were written later, and not synced before it.
                if firstEmpty == nil { note(record) }
            case .empty: firstEmpty = firstEmpty ?? number
            case .damaged: throw .promiseLost(path: path, record: number)
            case .unsupported(let version):
                throw .unsupportedFormat(path: path, version: version)
            }
            number += 1
            start = end
        }
        // All records before `synced` were durable, so none may be empty or missing.
        let present = firstEmpty ?? number
        if present < synced { throw .promiseLost(path: path, record: present) }
    }

    init() {}
}
