// SPDX-License-Identifier: Apache-2.0

/// Descriptions of a group for clients and tools.
extension ConsumerGroup {
    var state: GroupState {
        if members.isEmpty { return .empty }
        if isShare { return .stable }
        if isAssigning { return .assigning }
        return members.all.allSatisfy { $0.isReconciled(to: target.epoch) } ? .stable : .reconciling
    }

    var listing: ListGroups.Group {
        ListGroups.Group(
            groupID: id, protocolType: protocolType, state: state,
            memberCount: members.all.count, type: .consumer, isShare: isShare)
    }

    var description: DescribeConsumerGroups.Group {
        var group = DescribeConsumerGroups.Group(groupID: id, error: nil)
        group.state = state
        group.groupEpoch = epoch
        group.assignmentEpoch = target.epoch
        group.assignor = target.assignorName
        group.members = members.all.map { member in
            let stored = member.stored
            return DescribeConsumerGroups.Member(
                memberID: member.id, instanceID: stored.instanceID, rackID: stored.rackID,
                memberEpoch: stored.describedEpoch, clientID: stored.clientID,
                clientHost: stored.clientHost, topics: stored.subscription.topics,
                pattern: stored.subscription.pattern,
                assignment: target.topics.assignments(of: member.assigned),
                target: target.topics.assignments(of: stored.target), type: member.type)
        }
        return group
    }

    var overview: GroupOverview {
        let described = members.all.map { member in
            let stored = member.stored
            return GroupOverview.Member(
                memberID: member.id, instanceID: stored.instanceID, clientID: stored.clientID,
                clientHost: stored.clientHost,
                partitions: target.topics.name(isShare ? stored.target : member.assigned),
                type: member.type, epoch: stored.describedEpoch,
                target: target.topics.name(stored.target), topics: stored.subscription.topics,
                pattern: stored.subscription.pattern)
        }
        return GroupOverview(
            groupID: id, state: state, protocolType: protocolType,
            protocolName: target.assignorName, generation: epoch, members: described,
            commits: [], type: .consumer, assignmentEpoch: target.epoch, isShare: isShare)
    }
}

extension ConsumerMemberMetadata {
    fileprivate var describedEpoch: Int32 { hasLeft ? ConsumerHeartbeat.staticLeaveEpoch : epoch }
}
