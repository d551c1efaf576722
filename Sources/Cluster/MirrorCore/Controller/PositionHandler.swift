// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// Reads the positions of groups from this server's coordinators, and passes them to new copies.
struct PositionHandler {
    let context: MirrorContext

    func register(in handlers: inout PeerHandlers) {
        handlers.add(MirrorPositionsCall.self) { call, _, completion throws(Fault) in
            try describe(call, then: completion)
        }
        handlers.add(InheritPositionsCall.self) { call, _, completion throws(Fault) in
            try inherit(call, then: completion)
        }
    }

    /// Lists a coordinator's groups, after confirming that it and this server's metadata are current.
    private func listGroups(
        at coordinator: @escaping MirrorHost.Coordinator, of groupsPartition: Int
    ) -> Steps<[ListGroups.Group]> {
        Steps(context.catchUpWithMetadata)
            .then { _, next in
                context.confirmLeadership(ofGroupsPartition: groupsPartition, then: next)
            }
            .then { (_, next: @escaping Completion<[ListGroups.Group]>) in
                coordinator(.listGroups(ListGroups())) { response in
                    guard case .listGroups(let listed) = response, listed.error == nil else {
                        return next(.failure(MirrorContext.noCoordinator))
                    }
                    next(.success(listed.groups))
                }
            }
    }

    // MARK: Reading

    private func describe(
        _ call: MirrorPositionsCall,
        then completion: @escaping Completion<MirrorPositionsCall.Response>
    ) throws(Fault) {
        let coordinator = try context.localCoordinator(ofGroupsPartition: call.groupsPartition)
        let topics = Set(call.topics)
        listGroups(at: coordinator, of: call.groupsPartition)
            .then { (listed, next: @escaping Completion<[StoredGroup]>) in
                let kinds = Dictionary(listed.map { (Array($0.groupID.utf8), $0.isShare) }) {
                    first, _ in first
                }
                gather(call.groups) { (group, done: @escaping Completion<StoredGroup>) in
                    let isShare = kinds[Array(group.utf8)]
                    Self.readPositions(
                        of: group, isShare: isShare == true, in: topics, at: coordinator
                    ) {
                        done($0.map { StoredGroup(isShare: isShare, positions: $0) })
                    }
                } then: { results in
                    next(values(of: results))
                }
            }
            .map { groups in
                MirrorPositionsCall.Response(groups: groups, statesUse: call.asksForUse)
            }
            .run(then: completion)
    }

    /// Reads a group's positions in some topics.
    static func readPositions(
        of group: String, isShare: Bool, in topics: Set<TopicID>,
        at coordinator: MirrorHost.Coordinator,
        then completion: @escaping Completion<[StoredPosition]>
    ) {
        var request = OffsetFetch(groupID: group, topics: nil)
        request.isShare = isShare
        request.marksTopicsInUse = true
        coordinator(.offsetFetch(request)) { response in
            guard case .offsetFetch(let answer) = response, answer.error == nil else {
                return completion(.failure(MirrorContext.noCoordinator))
            }
            var positions: [StoredPosition] = []
            for topic in answer.topics {
                for row in topic.rows {
                    guard let committed = row.committed else { continue }
                    let id = TopicID(number: committed.topicID)
                    guard topics.contains(id) else { continue }
                    positions.append(
                        StoredPosition(
                            topic: id, partition: row.partition, offset: committed.offset,
                            isHeld: committed.importRound == nil || topic.isInUse,
                            origin: committed.origin, hasMembers: topic.isInUse,
                            commitTime: committed.commitTime))
                }
            }
            completion(.success(positions))
        }
    }

    // MARK: Inheriting

    private func inherit(
        _ call: InheritPositionsCall, then completion: @escaping Completion<NoContent>
    )
        throws(Fault)
    {
        let coordinator = try context.localCoordinator(ofGroupsPartition: call.groupsPartition)
        listGroups(at: coordinator, of: call.groupsPartition)
            .then { (groups, next: @escaping Completion<NoContent>) throws(Fault) in
                guard
                    let copy = context.state.deletedCopies.first(where: { $0.id == call.deleted }),
                    let heir = context.state.topic(copy.name), heir.id != copy.id
                else { throw Fault(.topicNotFound, "the deleted topic has no new copy") }
                gather(groups) { group, done in
                    Self.pass(
                        positionsOf: group.groupID, from: copy, to: heir, at: coordinator,
                        then: done)
                } then: { results in
                    next(values(of: results).map { _ in NoContent() })
                }
            }
            .run(then: completion)
    }

    private static func pass(
        positionsOf group: String, from copy: DeletedCopy, to heir: ClusterState.Topic,
        at coordinator: MirrorHost.Coordinator, then completion: @escaping Completion<Void>
    ) {
        let entry = OffsetCommit.Entry(
            topic: heir.name, topicID: heir.id.number, partition: 0, offset: .zero)
        var request = OffsetCommit(groupID: group, entries: [entry])
        request.amendment = .inherit(
            from: copy.id.number, diverged: Set(copy.divergedPartitions.map { Int32(clamping: $0) })
        )
        coordinator(.offsetCommit(request)) { response in
            guard case .offsetCommit(let answer) = response, answer.errors == [nil] else {
                return completion(.failure(MirrorContext.noCoordinator))
            }
            completion(.success(()))
        }
    }
}
