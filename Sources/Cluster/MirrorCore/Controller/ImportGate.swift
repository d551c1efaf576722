// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication

/// Passes imported offsets to the coordinators on this server, until their topic is being promoted.
///
/// Invariant: once a coordinator has answered an ``EndImportsCall``, no import of the topic takes effect in
/// its log. An import chooses its coordinator before it catches up with the cluster's state. So a later
/// coordinator finds the promotion, an earlier one cannot commit, and the same one is waited for.
final class ImportGate {
    private static let noCoordinator = Fault(
        .notLeader, "some groups currently have no coordinator")

    private let context: MirrorContext
    /// The number of imports without an answer, by topic.
    private var underWay: [TopicID: Int] = [:]

    init(_ context: MirrorContext) { self.context = context }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(ImportCall.self) { [unowned self] call, _, completion throws(Fault) in
            guard let coordinator = context.host.coordinator(ofPart: call.part) else {
                throw Self.noCoordinator
            }
            context.catchUp(
                then: step(of: completion) { [self] _ in
                    pass(call, to: coordinator, then: completion)
                })
        }
        handlers.add(EndImportsCall.self) { [unowned self] call, _, completion throws(Fault) in
            guard let coordinator = context.host.coordinator(ofPart: call.part) else {
                throw Self.noCoordinator
            }
            let confirmed = step(of: completion) { [self] (_: Void) in
                findOffsets(in: call.topic, at: coordinator, then: completion)
            }
            let caughtUp = step(of: completion) { [context] (_: Void) in
                guard context.hasPeers else { return confirmed(.success(())) }
                context.host.confirmLeadership(
                    of: GroupID(topic: GroupsTopic.id, partition: call.part), then: confirmed)
            }
            context.catchUp(then: caughtUp)
        }
    }

    private func pass(
        _ call: ImportCall, to coordinator: @escaping MirrorHost.Coordinator,
        then completion: @escaping Completion<ImportCall.Response>
    ) {
        let topics = Dictionary(
            context.state.topics.filter { $0.mirror?.phase == .copying }.map { ($0.id, $0) }
        ) {
            first, _ in first
        }
        var groups = call.groups.filter { context.part(of: $0.group) == call.part }
        var openCount = groups.count
        guard openCount > 0 else { return completion(.success(.init(groups: []))) }
        // All at once: the check above holds only in this turn.
        for place in groups.indices {
            groups[place].entries.removeAll { entry in
                guard let topic = topics[entry.topic],
                    (0..<topic.partitionCount).contains(Int(entry.partition))
                else { return true }
                return topic.mirror?.stop(of: Int(entry.partition))?.kind == .diverged
            }
            // The source's leader epochs mean nothing here, and would make consumers stall or rewind.
            var commit = OffsetCommit(
                groupID: groups[place].group,
                entries: groups[place].entries.map {
                    .init(
                        topic: topics[$0.topic]?.name ?? "", topicID: $0.topic.number,
                        partition: $0.partition,
                        offset: $0.offset, leaderEpoch: -1, metadata: $0.metadata)
                })
            commit.importRound = call.round
            count(groups[place], by: 1)
            coordinator(.offsetCommit(commit)) { [self] response in
                count(groups[place], by: -1)
                guard case .offsetCommit(let answer) = response else {
                    preconditionFailure("another request's answer")
                }
                for (number, error) in answer.errors.enumerated() {
                    groups[place].entries[number].error = error
                }
                openCount -= 1
                if openCount == 0 { completion(.success(.init(groups: groups))) }
            }
        }
    }

    private func count(_ group: GroupOffsets, by change: Int) {
        for entry in group.entries {
            let count = underWay[entry.topic, default: 0] + change
            underWay[entry.topic] = count == 0 ? nil : count
        }
    }

    /// Finds the highest offsets in a topic that is being promoted, once its imports are answered.
    private func findOffsets(
        in id: TopicID, at coordinator: @escaping MirrorHost.Coordinator,
        then completion: @escaping Completion<EndImportsCall.Response>
    ) {
        guard let topic = context.state.topic(id: id), let promotion = topic.mirror?.promotion
        else {
            return completion(.failure(Fault(.invalidArgument, "the topic is not being promoted")))
        }
        guard underWay[id] == nil else {
            return context.after(10) { [self] in
                findOffsets(in: id, at: coordinator, then: completion)
            }
        }
        let asked = [
            OffsetFetch.Topic(name: topic.name, partitions: Array(0..<Int32(topic.partitionCount)))
        ]
        var highest = [Int64](repeating: 0, count: topic.partitionCount)
        coordinator(.listGroups(ListGroups())) { response in
            guard case .listGroups(let listed) = response, listed.error == nil else {
                return completion(.failure(Self.noCoordinator))
            }
            gather(listed.groups) { (group, done: @escaping Completion<Void>) in
                coordinator(.offsetFetch(OffsetFetch(groupID: group.groupID, topics: asked))) {
                    response in
                    guard case .offsetFetch(let answer) = response, answer.error == nil else {
                        return done(.failure(Self.noCoordinator))
                    }
                    // A consumer that has moved while it was ahead commits an imported offset as its own.
                    for row in answer.topics.flatMap(\.rows) {
                        guard let committed = row.committed, committed.topicID == id.number,
                            committed.importRound > 0 || promotion.isForced
                        else { continue }
                        let offset = min(committed.offset.rawValue, MirroredTopic.offsetMax)
                        highest[Int(row.partition)] = max(highest[Int(row.partition)], offset)
                    }
                    done(.success(()))
                }
            } then: {
                completion(values(of: $0).map { _ in .init(offsets: highest) })
            }
        }
    }
}
