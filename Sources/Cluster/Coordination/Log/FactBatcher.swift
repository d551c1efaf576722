// SPDX-License-Identifier: Apache-2.0

package import Records

/// Divides a long sequence of facts into record batches.
package struct FactBatcher {
    /// Size from which on a batch is complete, in bytes.
    static let batchSize = 256 << 10

    private let timestamp: Timestamp
    private var facts: [Fact] = []
    private var size = 0

    /// A batcher whose records get this timestamp.
    package init(timestamp: Timestamp) { self.timestamp = timestamp }

    /// Adds a fact, and returns the batch that it completes, if any.
    package mutating func add(_ fact: Fact) -> BatchBuffer? {
        facts.append(fact)
        size += fact.size
        return size >= Self.batchSize ? flush() : nil
    }

    /// Returns the batch of the remaining facts; `nil` if there are none.
    package mutating func flush() -> BatchBuffer? {
        guard !facts.isEmpty else { return nil }
        size = 0
        defer { facts = [] }
        return Self.batch(of: facts, at: timestamp)
    }

    /// One batch of all these facts.
    static func batch(of facts: [Fact], at timestamp: Timestamp) -> BatchBuffer {
        var builder = BatchBuilder()
        for fact in facts { builder.append(key: fact.key, value: fact.value, timestamp: timestamp) }
        return builder.finish(nextCapacity: 0)
    }
}
