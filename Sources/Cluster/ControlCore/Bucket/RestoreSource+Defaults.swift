// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Records

extension RestoreSource {
    /// Returns the cluster state that a restore imports from the restore point.
    ///
    /// If the restore point lacks the topic defaults, topic settings may be changed so that the
    /// topics keep all records. Such a change is logged as a warning.
    func importedState(_ context: ControlContext) -> ClusterState {
        let state = point.state.replacingUnknownDefaults(
            uploaded: Set(point.partitions.filter(\.isTiered).map(\.log.topic)),
            archived: Set(point.partitions.filter { $0.state != nil }.map(\.log.topic)))
        let changed = zip(state.topics, point.state.topics).filter { $0 != $1 }.map(\.0.name)
        guard !changed.isEmpty else { return state }
        context.log(
            .warning,
            "the restore point lacks its topic defaults; topics keep all records until you set their "
                + "cleanup.policy and retention with cordwood topic config",
            ["topics": TopicName.list(changed)])
        return state
    }
}
