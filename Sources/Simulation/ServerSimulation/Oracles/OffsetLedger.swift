// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication

/// The acknowledged offset commits; checks the coordinators against them.
final class OffsetLedger {
    /// The last acknowledged commit of a consumer group in a topic; later ones have higher offsets.
    private struct Entry {
        var group: String
        var topic: TopicID
        var offset: Offset
        /// The log that has it, and its term there.
        var log: RaftGroupID
        var term: Term
    }

    private let timeline: Timeline
    private var entries: [Entry] = []
    /// All acknowledged commits.
    private(set) var history: [(group: String, topic: TopicID, offset: Offset, time: Int64)] = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    func noteCommit(
        _ offset: Offset, of group: String, in topic: TopicID, log: RaftGroupID, term: Term
    ) {
        guard
            !entries.contains(where: {
                $0.group == group && $0.topic == topic && $0.offset > offset
            })
        else { return }
        entries.removeAll { $0.group == group && $0.topic == topic }
        entries.append(Entry(group: group, topic: topic, offset: offset, log: log, term: term))
        history.append((group, topic, offset, timeline.now))
        timeline.report.commits += 1
    }

    /// Allows the loss of the commits in a log.
    func noteLoss(of log: RaftGroupID) {
        entries.removeAll { CoordinatorHost.log(of: $0.group, hasPeers: true) == log }
    }

    /// Checks that a coordinator has the commits from before its term, unless their topics are deleted.
    func check(_ core: GroupCore, of log: RaftGroupID, before term: Term, in state: ClusterState) {
        for entry in entries where state.topic(id: entry.topic) != nil {
            guard CoordinatorHost.log(of: entry.group, hasPeers: log != .consumerGroups) == log,
                entry.log != log || entry.term < term
            else { continue }
            var isThere = false
            core.walkOffsets { group, _, committed in
                if group == entry.group, committed.topicID == entry.topic.number {
                    isThere = committed.offset >= entry.offset
                }
            }
            timeline.mark(.offsetsLoaded)
            if !isThere {
                timeline.fail("the committed offset \(entry.offset) of \(entry.group) is lost")
            }
        }
    }
}
