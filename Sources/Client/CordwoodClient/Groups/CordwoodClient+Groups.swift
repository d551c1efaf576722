// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
internal import Records

extension CordwoodClient {
    /// Lists the consumer groups and share groups, by name.
    ///
    /// - Parameter states: Only groups in one of these states; all when empty.
    /// - Throws: ``CordwoodError/Code/invalidArgument`` for a state that the server does not know.
    public func listGroups(
        states: [ConsumerGroup.State] = []
    ) async throws(CordwoodError) -> [ConsumerGroup] {
        var groups: [ConsumerGroup] = []
        try await forEachGroup(states: states, describing: false) { group, _ in groups.append(group)
        }
        return groups
    }

    /// Describes all consumer groups, by name, except those that are deleted meanwhile.
    ///
    /// One call returns several thousand groups. Servers of earlier releases take one call a group.
    public func describeGroups() async throws(CordwoodError) -> [GroupDescription] {
        var listed: [(name: String, description: GroupDescription?)] = []
        try await forEachGroup { listed.append(($0.name, $1)) }
        var descriptions: [GroupDescription] = []
        for (name, description) in listed {
            if let description {
                descriptions.append(description)
                continue
            }
            do throws(CordwoodError) {
                descriptions.append(try await describeGroup(name))
            } catch {
                guard error.code == .groupNotFound else { throw error }
            }
        }
        return descriptions
    }

    /// Calls `body` with each group, by name, and holds only one page of groups at a time.
    ///
    /// A description is `nil` if the caller may not see it, or the server is of an earlier release.
    package func forEachGroup(
        states: [ConsumerGroup.State] = [], describing: Bool = true,
        _ body: (ConsumerGroup, GroupDescription?) -> Void
    ) async throws(CordwoodError) {
        var request = Cordwood_V1_ListGroupsRequest()
        request.states = states.map(\.rawValue)
        request.describe = describing
        repeat {
            let answer = try await read(request)
            var described = answer.descriptions[...]
            for group in answer.groups {
                let isDescribed = described.first?.group.name.utf8.elementsEqual(group.name.utf8)
                body(
                    ConsumerGroup(group),
                    isDescribed == true ? GroupDescription(described.removeFirst()) : nil)
            }
            // Page tokens must increase, or a faulty server could keep this loop running for ever.
            // Two spellings of one name are equal as strings, and are ordered by their bytes.
            let last = request.pageToken
            let next = answer.nextPageToken
            let isLater =
                last == next ? last.utf8.lexicographicallyPrecedes(next.utf8) : last < next
            guard next.isEmpty || isLater else {
                throw CordwoodError(
                    .unexpectedAnswer, "the server's pages of groups are not in order")
            }
            request.pageToken = next
        } while !request.pageToken.isEmpty
    }

    /// Returns a group with its members, their assignments and the group's lag.
    ///
    /// - Throws: ``CordwoodError/Code/groupNotFound``.
    public func describeGroup(_ name: String) async throws(CordwoodError) -> GroupDescription {
        var request = Cordwood_V1_DescribeGroupRequest()
        request.group = name
        let answer = try await read(request)
        return GroupDescription(answer)
    }

    /// Resets a group's committed offsets.
    ///
    /// The group's members must be stopped, since running members would keep their positions.
    ///
    /// - Parameters:
    ///   - group: The group. An unknown group is created as a consumer group if `topics` is not empty.
    ///   - topics: The partitions to reset; all with committed offsets when empty.
    ///   - target: The position to reset to.
    ///   - dryRun: Only report the changes, without committing them.
    /// - Returns: One change per partition, by topic and number.
    /// - Throws: ``CordwoodError/Code/groupNotFound``, ``CordwoodError/Code/groupNotEmpty``,
    ///   ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/partitionNotFound``,
    ///   ``CordwoodError/Code/invalidArgument``.
    @discardableResult
    public func resetOffsets(
        of group: String, topics: [TopicPartitions] = [], to target: OffsetTarget,
        dryRun: Bool = false
    ) async throws(CordwoodError) -> [OffsetReset] {
        var request = Cordwood_V1_ResetOffsetsRequest()
        request.group = group
        request.topics = try messages(of: topics)
        guard topics.isEmpty || !request.topics.isEmpty else { return [] }
        request.to = target.message
        request.dryRun = dryRun
        let answer = try await call(request)
        return answer.resets.map(OffsetReset.init)
    }

    /// Deletes committed offsets of topics that no member of the group subscribes to.
    ///
    /// - Parameters:
    ///   - group: The group.
    ///   - topics: The partitions whose offsets to delete.
    /// - Returns: The partitions whose offsets were deleted, by topic and number.
    /// - Throws: ``CordwoodError/Code/groupNotFound``, ``CordwoodError/Code/groupNotEmpty``,
    ///   ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/partitionNotFound``.
    @discardableResult
    public func deleteOffsets(
        of group: String, topics: [TopicPartitions]
    ) async throws(CordwoodError) -> [GroupPartition] {
        var request = Cordwood_V1_DeleteOffsetsRequest()
        request.group = group
        request.topics = try messages(of: topics)
        guard !request.topics.isEmpty else { return [] }
        let answer = try await call(request)
        return answer.deleted.map(GroupPartition.init)
    }

    /// Deletes a group without members, together with its committed offsets.
    ///
    /// - Throws: ``CordwoodError/Code/groupNotFound``, ``CordwoodError/Code/groupNotEmpty``.
    public func deleteGroup(_ name: String) async throws(CordwoodError) {
        var request = Cordwood_V1_DeleteGroupRequest()
        request.group = name
        try await call(request)
    }

    /// Returns the settings of a group, including defaults, by name; the group need not exist.
    public func groupSettings(_ name: String) async throws(CordwoodError) -> [Topic.Setting] {
        var request = Cordwood_V1_GetGroupSettingsRequest()
        request.group = name
        let answer = try await read(request)
        return answer.settings.map { .init(name: $0.name, value: $0.value, isSet: $0.isSet) }
    }

    /// Changes settings of a group, which apply from each member's next heartbeat.
    ///
    /// - Parameters:
    ///   - name: The group, which need not exist.
    ///   - set: New values by name, such as `consumer.session.timeout.ms`.
    ///   - reset: The names of settings to reset to their defaults.
    /// - Returns: All settings after the change.
    /// - Throws: ``CordwoodError/Code/unknownSetting``, ``CordwoodError/Code/invalidSetting``.
    @discardableResult
    public func configureGroup(
        _ name: String, set: [String: String] = [:], reset: [String] = []
    ) async throws(CordwoodError) -> [Topic.Setting] {
        var request = Cordwood_V1_ConfigureGroupRequest()
        request.group = name
        request.set = set
        request.reset = reset
        let answer = try await call(request)
        return answer.settings.map { .init(name: $0.name, value: $0.value, isSet: $0.isSet) }
    }

    /// The partitions as protobuf messages.
    private func messages(
        of topics: [TopicPartitions]
    ) throws(CordwoodError) -> [Cordwood_V1_TopicPartitions] {
        var messages: [Cordwood_V1_TopicPartitions] = []
        for topic in topics {
            var message = Cordwood_V1_TopicPartitions()
            message.topic = topic.topic
            for partition in topic.partitions ?? [] {
                message.partitions.append(try partitionNumber(partition))
            }
            // An empty list means all partitions to the server, but none to the caller.
            if topic.partitions?.isEmpty != true { messages.append(message) }
        }
        return messages
    }
}

extension ConsumerGroup {
    init(_ message: Cordwood_V1_Group) {
        self.init(
            name: message.name, state: State(rawValue: message.state),
            protocolType: message.protocolType, memberCount: Int(message.memberCount),
            coordinator: Coordinator(
                nodeID: message.coordinator.nodeID, address: message.coordinator.address))
        if !message.type.isEmpty { type = message.type }
    }
}

extension GroupDescription {
    init(_ message: Cordwood_V1_DescribeGroupResponse) {
        self.init(
            group: ConsumerGroup(message.group), assignor: message.protocol,
            generation: Int(message.generation), members: message.members.map(GroupMember.init),
            offsets: message.offsets.map(GroupOffset.init),
            assignmentEpoch: message.hasAssignmentEpoch ? Int(message.assignmentEpoch) : nil)
    }
}

extension GroupMember {
    init(_ message: Cordwood_V1_GroupMember) {
        self.init(
            id: message.id, instanceID: message.hasInstanceID ? message.instanceID : nil,
            clientID: message.clientID, clientHost: message.clientHost,
            assignment: message.assignment.map(GroupPartition.init))
        if !message.type.isEmpty { type = message.type }
        if message.hasEpoch {
            epoch = Int(message.epoch)
            targetAssignment = message.targetAssignment.map(GroupPartition.init)
        }
    }
}

extension GroupPartition {
    fileprivate init(_ message: Cordwood_V1_TopicPartition) {
        self.init(topic: message.topic, partition: Int(message.partition))
    }
}

extension GroupOffset {
    init(_ message: Cordwood_V1_GroupOffset) {
        self.init(
            topic: message.partition.topic, partition: Int(message.partition.partition),
            committedOffset: message.hasCommittedOffset ? Offset(message.committedOffset) : nil,
            metadata: message.metadata,
            commitTime: message.hasCommitTimeMs
                ? Timestamp(milliseconds: message.commitTimeMs) : nil,
            logStartOffset: message.hasLogStartOffset ? Offset(message.logStartOffset) : nil,
            highWatermark: message.hasHighWatermark ? Offset(message.highWatermark) : nil,
            lag: message.hasLagRecords ? Int(clamping: message.lagRecords) : nil,
            lagTime: message.hasLagMs ? .milliseconds(message.lagMs) : nil,
            memberID: message.memberID.isEmpty ? nil : message.memberID)
        guard message.hasShare else { return }
        let counts = message.share
        share = ShareCounts(
            inFlight: counts.inFlight, pendingDeadLetters: counts.pendingDeadLetters,
            rejected: counts.rejected, exhausted: counts.exhausted, deadLetters: counts.deadLetters)
    }
}

extension OffsetReset {
    init(_ message: Cordwood_V1_OffsetReset) {
        self.init(
            topic: message.partition.topic, partition: Int(message.partition.partition),
            before: message.hasOldOffset ? Offset(message.oldOffset) : nil,
            after: Offset(message.newOffset))
    }
}

extension OffsetTarget {
    /// The target as a protobuf field.
    var message: Cordwood_V1_ResetOffsetsRequest.OneOf_To {
        switch self {
        case .position(.start): .earliest(.init())
        case .position(.end): .latest(.init())
        case .position(.offset(let offset)): .offset(offset.rawValue)
        case .position(.timestamp(let timestamp)): .timestampMs(timestamp.rawValue)
        case .position(.last(let count)): .last(Int64(max(0, count)))
        case .ago(let duration): .agoMs(duration.wholeMilliseconds)
        case .shift(let count): .shift(Int64(count))
        }
    }
}
