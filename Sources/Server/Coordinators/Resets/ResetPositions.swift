// SPDX-License-Identifier: Apache-2.0

package import PartitionRuntime

/// The position to which a reset moves a group in some partitions of a topic.
package struct ResetPositions: Sendable, Equatable {
    let topic: String
    /// All partitions when `nil`.
    let partitions: [Int]?
    let query: OffsetQuery

    package init(topic: String, partitions: [Int]?, query: OffsetQuery) {
        self.topic = topic
        self.partitions = partitions
        self.query = query
    }
}
