// SPDX-License-Identifier: Apache-2.0

package import Records

/// Divides the facts of a standalone server among the partitions of a cluster's topic of groups.
///
/// No group is served before all batches are committed, so an interrupted move begins anew and repeats
/// the same facts.
package struct FactDivision: IteratorProtocol {
    private let facts: AnyIterator<Fact>
    private let partition: (String) -> Int
    private var batchers: [FactBatcher]

    /// - Parameter partition: Returns the partition of a group or of a transactional id.
    package init(
        of core: JointCore, among count: Int, at time: Timestamp,
        by partition: @escaping (String) -> Int
    ) {
        facts = AnyIterator(core.snapshotFacts.makeIterator())
        self.partition = partition
        batchers = Array(repeating: FactBatcher(timestamp: time), count: count)
    }

    /// The batch to append once the one before it is committed.
    package mutating func next() -> (partition: Int, batch: BatchBuffer)? {
        while let fact = facts.next() {
            let number = partition(fact.subject)
            if let batch = batchers[number].add(fact) { return (number, batch) }
        }
        for number in batchers.indices {
            if let batch = batchers[number].flush() { return (number, batch) }
        }
        return nil
    }
}
