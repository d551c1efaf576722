// SPDX-License-Identifier: Apache-2.0

/// A partition by the id of its topic, which differs for a recreated topic.
struct PartitionID: Sendable, Hashable {
    let topicID: String
    let number: Int
}

/// The partitions that a member owns, and the changes that its application has yet to see.
///
///     assigned ─▶ announced ─▶ revoked ─▶ revocation announced ─▶ released
struct PartitionOwnership: Sendable {
    /// One uninterrupted ownership of a partition.
    struct Grant: Sendable, Hashable {
        let id: PartitionID
        /// Distinguishes it from earlier ownerships of the same partition.
        let serial: Int
    }

    /// The partitions to start and to stop reading.
    struct Change {
        var started: [GroupPartition: Grant] = [:]
        var stopped: Set<GroupPartition> = []
    }

    private(set) var grants: [GroupPartition: Grant] = [:]
    /// The revoked partitions that the application knows of, and can still commit.
    private(set) var releasing: Set<GroupPartition> = []
    /// The coordinator's last assignment, with the topics' names; empty for an unknown name.
    private var assignment: [PartitionID: String] = [:]
    private var unannounced: Set<GroupPartition> = []
    private var revoked: Set<GroupPartition> = []
    private var serial = 0

    /// The partitions to report in a heartbeat.
    var owned: Set<PartitionID> { Set(grants.values.map(\.id)).union(assignment.keys) }

    var hasNotice: Bool { !revoked.isEmpty || !unannounced.isEmpty }

    mutating func assign(_ assignment: [PartitionID: String]) -> Change {
        self.assignment = assignment
        var change = Change()
        for (partition, grant) in grants where assignment[grant.id] == nil {
            if unannounced.remove(partition) != nil {
                grants[partition] = nil
            } else if releasing.contains(partition) || !revoked.insert(partition).inserted {
                continue
            }
            change.stopped.insert(partition)
        }
        serial += 1
        for (id, topic) in assignment where !topic.isEmpty {
            let partition = GroupPartition(topic: topic, partition: id.number)
            guard grants[partition] == nil else { continue }
            grants[partition] = Grant(id: id, serial: serial)
            change.started[partition] = grants[partition]
            unannounced.insert(partition)
        }
        return change
    }

    mutating func takeNotice() -> GroupConsumer.Event? {
        if !revoked.isEmpty {
            defer { revoked = [] }
            releasing.formUnion(revoked)
            return .revoked(revoked.sorted())
        }
        defer { unannounced = [] }
        return unannounced.isEmpty ? nil : .assigned(unannounced.sorted())
    }

    /// Gives up ``releasing``; a partition that was assigned again meanwhile starts anew.
    mutating func release() -> Change {
        for partition in releasing { grants[partition] = nil }
        releasing = []
        return assign(assignment)
    }

    /// Gives up all partitions, and returns those that the application believes it owns.
    mutating func removeAll() -> [GroupPartition] {
        let known = Set(grants.keys).subtracting(unannounced).subtracting(releasing)
        grants = [:]
        assignment = [:]
        unannounced = []
        revoked = []
        releasing = []
        return known.sorted()
    }
}
