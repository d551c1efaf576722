// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// Loads the state of a share partition from the group's coordinator, for a new leader.
///
/// ```
/// catch up with the metadata ─▶ find the start offset ─▶ load the state, fencing earlier leaders
///   ─▶ find the offset from which the log may have been truncated
/// ```
///
/// The metadata comes first: with stale settings, a leader would start at a wrong offset or drop
/// dead letters. A search of a log may wait behind slow searches for other partitions, so the loader
/// searches only for offsets that ``LeaderLogState`` lacks.
struct ShareStateLoader {
    /// A share partition's stored state, and the offset up to which that state is valid.
    struct LoadedState {
        var state: ShareState
        /// The offset from which the log may have been truncated since the state was stored.
        var truncationOffset: Int64
    }

    let key: ShareKey
    let term: Term
    unowned let context: ShareContext

    func run(then completion: @escaping Completion<LoadedState>) {
        Steps(context.host.catchUpWithMetadata)
            .then { _, next throws(Fault) in try findStartOffset(then: next) }
            .then(load)
            .then(findTruncationOffset)
            .run(then: completion)
    }

    /// Finds the share partition's initial offset, which is used only if the coordinator has no
    /// stored state.
    private func findStartOffset(then completion: @escaping Completion<Offset>) throws(Fault) {
        context.refreshSettings()
        let settings = context.settings(of: key.group)
        let log = try context.host.logState(of: key.partition)
        switch settings.start {
        case .latest: completion(.success(log.end(for: settings.isolation)))
        case .earliest: completion(.success(log.bounds.lowerBound))
        case .age(let age):
            let time = context.host.time.wallTime.advanced(by: -age)
            context.host.findOffset(
                in: key.partition,
                { snapshot, sizeMax throws(UnifiedLogError) in
                    let log = snapshot.limited(to: settings.isolation)
                    let first = try log.firstRecord(atOrAfter: time, inflatedSizeMax: sizeMax)
                    return first?.offset ?? log.highWatermark
                }, then: completion)
        }
    }

    /// Loads the share partition's state from the coordinator.
    ///
    /// From then on, the coordinator rejects the state writes of earlier leaders.
    private func load(
        start: Offset, then completion: @escaping Completion<ShareStateRequest.Answer>
    ) {
        context.host.callCoordinator(
            ShareStateCall(key: key, step: .load(term, start: start.rawValue)), then: completion)
    }

    /// Finds the offset up to which the stored state is still valid.
    ///
    /// The log may have been truncated since the state was stored. The offsets after the truncation
    /// then belong to different records.
    private func findTruncationOffset(
        _ answer: ShareStateRequest.Answer, then completion: @escaping Completion<LoadedState>
    ) throws(Fault) {
        guard let state = answer.state else { throw fault(for: answer.error) }
        let finish: Completion<Offset> = { found in
            completion(found.map { LoadedState(state: state, truncationOffset: $0.rawValue) })
        }
        let log = try context.host.logState(of: key.partition)
        // An offset of a mirror always has the source's record, even if it is not copied yet.
        guard !log.isMirror else { return finish(.success(Offset(state.end))) }
        guard let stored = state.term, stored < term else {
            return finish(.success(log.bounds.upperBound))
        }
        context.host.findOffset(
            in: key.partition,
            { log, _ throws(UnifiedLogError) in try log.endOffset(ofTerm: stored).offset },
            then: finish)
    }

    private func fault(for error: GroupError?) -> Fault {
        switch error {
        case .fencedState:
            Fault(.notLeader, "a later leader has loaded the share group \(key.group)")
        case .groupIDNotFound: Fault(.groupNotFound, "\(key.group) is not a share group")
        case .unknownMemberID:
            Fault(.groupNotFound, "no member of \(key.group) is subscribed to the topic")
        case .groupMaxSizeReached:
            Fault(
                .overloaded, "the groups have used up memory.groups",
                hint: "Delete unused groups, or raise memory.groups.")
        default: Fault(.unreachable, "the coordinator of \(key.group) is not available")
        }
    }
}
