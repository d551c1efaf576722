// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Replication

extension RaftGroupID {
    /// The id of the Raft group that replicates a topic's partition.
    package init(topic: TopicID, partition: Int) {
        self.init(
            high: topic.high, low: topic.low, partition: UInt32(truncatingIfNeeded: partition))
    }

    /// The topic whose partition this Raft group replicates.
    package var topic: TopicID { TopicID(high: high, low: low) }
}
