// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// The folder of a replica, in `partitions/`.
///
/// If a partition is moved away from a server and back again, its new replica gets a different
/// folder. So the folder of the earlier replica can be removed at any time.
package struct ReplicaFolder: Hashable, Sendable {
    package var topic: TopicID
    package var partition: Int
    /// The sequence number of the partition's replica assignment that placed the replica on its
    /// server.
    ///
    /// It is 1 for a replica that was created with the partition.
    package var assignment: UInt32 = 1

    package init(topic: TopicID, partition: Int, assignment: UInt32 = 1) {
        self.topic = topic
        self.partition = partition
        self.assignment = assignment
    }

    /// The folder's name: topic id and partition number, plus the assignment if it is above 1.
    package var name: String {
        "\(topic.text)-\(partition)" + (assignment == 1 ? "" : "-\(assignment)")
    }
}

extension ReplicaFolder {
    /// Parses a folder's name; `nil` if it is not a replica's folder.
    package init?(name: String) {
        let parts = name.split(separator: "-", omittingEmptySubsequences: false)
        guard (2...3).contains(parts.count), let topic = TopicID(text: String(parts[0])),
            let partition = Int(parts[1])
        else { return nil }
        self.init(topic: topic, partition: partition)
        guard parts.count == 3 else { return }
        guard let assignment = UInt32(parts[2]), assignment > 1 else { return nil }
        self.assignment = assignment
    }
}
