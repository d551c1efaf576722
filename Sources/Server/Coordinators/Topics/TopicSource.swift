// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import GroupCore
package import PartitionRuntime
package import Records
package import Replication

/// The topics of a server and its calls to other servers, as far as coordinators need them.
///
/// Any thread may call.
package struct TopicSource: Sendable {
    /// All topics that this server knows, internal ones included.
    let topics: @Sendable () -> [TopicDescription]
    /// The topic with a name.
    let topic: @Sendable (String) throws(Fault) -> TopicDescription
    /// A partition, wherever its replicas are.
    let partition: @Sendable (TopicID, Int) throws(Fault) -> Partition
    /// Looks a position up at the partition's leader.
    let find: @Sendable (OffsetQuery, Partition) async throws(Fault) -> FoundOffset
    /// Measures the records from an offset on at the partition's leader.
    let backlog: @Sendable (Partition, Offset) async throws(Fault) -> Backlog
    /// Describes partitions as their leaders see them, with one request to each leader.
    let describe: @Sendable ([Partition]) async -> [PartitionDescription]
    /// Whether a partition has a leader at the moment.
    let hasLeader: @Sendable (Partition) -> Bool
    /// Returns once ``topics`` reflects every change that was acknowledged before the call.
    ///
    /// Offsets of topics that are missing afterwards are deleted.
    let catchUp: @Sendable () async throws(Fault) -> Void
    /// The Raft groups that a server leads.
    let groupsLedBy: @Sendable (UInt32) -> Set<RaftGroupID>
    /// Asks the other server that leads a partition of the groups topic for the committed offsets in
    /// the partitions that this server leads; `nil` if there is none, or it does not answer.
    let remotePositions: @Sendable (_ part: Int) async -> [GroupPosition]?

    /// A number that rises whenever a topic is created or deleted, or gains partitions.
    package var version: @Sendable () -> UInt64 = { 0 }
    /// Makes calls about transactions, at whichever servers they are meant for.
    package var callServers: TransactionCaller = ReplicaHooks().callCoordinators
    /// Allocates the id of a transactional producer; `nil` if that is not possible now.
    package var allocateProducerID: @Sendable (@escaping @Sendable (Int64?) -> Void) -> Void = {
        $0(nil)
    }
    /// Has the leader of a partition load a share group's state.
    package var resumeShare: @Sendable (ShareKey) -> Void = { _ in }
    /// The ids of the deleted topics of mirrors whose offsets stay valid for a new copy.
    package var retainedIDs: @Sendable () -> [UInt128] = { [] }

    package init(
        topics: @escaping @Sendable () -> [TopicDescription],
        topic: @escaping @Sendable (String) throws(Fault) -> TopicDescription,
        partition: @escaping @Sendable (TopicID, Int) throws(Fault) -> Partition,
        find: @escaping @Sendable (OffsetQuery, Partition) async throws(Fault) -> FoundOffset,
        backlog: @escaping @Sendable (Partition, Offset) async throws(Fault) -> Backlog,
        describe: @escaping @Sendable ([Partition]) async -> [PartitionDescription],
        hasLeader: @escaping @Sendable (Partition) -> Bool,
        catchUp: @escaping @Sendable () async throws(Fault) -> Void,
        groupsLedBy: @escaping @Sendable (UInt32) -> Set<RaftGroupID>,
        remotePositions: @escaping @Sendable (_ part: Int) async -> [GroupPosition]?
    ) {
        self.topics = topics
        self.topic = topic
        self.partition = partition
        self.find = find
        self.backlog = backlog
        self.describe = describe
        self.hasLeader = hasLeader
        self.catchUp = catchUp
        self.groupsLedBy = groupsLedBy
        self.remotePositions = remotePositions
    }

    /// A partition of the topic with a name.
    package func findPartition(_ number: Int, of name: String) throws(Fault) -> Partition {
        try partition(try topic(name).topicID, number)
    }

    /// Whether a committed offset belongs to the topic that this server knows by a name.
    func isCurrent(_ committed: CommittedOffset, _ name: String) -> Bool {
        // A name without a topic has no id.
        committed.topicID == 0 || committed.topicID == (try? topic(name))?.topicID.number
            || retainedIDs().contains(committed.topicID)
    }

    /// All topics that this server knows, as the input of assignors.
    var assignable: GroupTopics {
        GroupTopics(
            topics().map {
                GroupTopic(id: $0.topicID.number, name: $0.name, partitionCount: $0.partitionCount)
            })
    }

    /// The ids of all topics in which groups may have offsets.
    var topicIDs: Set<UInt128> { Set(topics().map(\.topicID.number) + retainedIDs()) }
}
