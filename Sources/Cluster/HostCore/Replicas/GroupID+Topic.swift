// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Replication

extension GroupID {
    /// The group of a topic's partition.
    package init(topic: TopicID, partition: Int) {
        self.init(
            high: topic.high, low: topic.low, partition: UInt32(truncatingIfNeeded: partition))
    }

    /// The topic of a partition's group.
    package var topic: TopicID { TopicID(high: high, low: low) }
}
