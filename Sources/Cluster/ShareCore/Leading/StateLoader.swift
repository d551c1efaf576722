// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// Loads the state of a share partition for the leader of a term.
///
/// ```
/// catch up with the metadata ─▶ find the start ─▶ fence and load ─▶ find the end of the stored term
/// ```
///
/// The metadata comes first: with stale settings, a leader would start at a wrong offset or drop
/// dead letters.
struct StateLoader {
    let key: ShareKey
    let term: Term
    unowned let context: ShareContext
    /// Gets the state, and the offset from which the log may have been truncated since it was stored.
    let completion: Completion<(state: ShareState, cut: Int64)>

    func begin() { context.host.catchUp(then: next(findStart)) }

    private func findStart() {
        context.followSettings()
        let (settings, now) = (context.settings(of: key.group), context.host.time.wallTime)
        context.host.find(
            in: key.partition,
            { snapshot, sizeMax throws(WholeLogError) in
                let log = snapshot.limited(to: settings.isolation)
                switch settings.start {
                case .latest: return log.highWatermark
                case .earliest: return log.logStartOffset
                case .age(let age):
                    let first = try log.firstRecord(
                        atOrAfter: now.advanced(by: -age), inflatedSizeMax: sizeMax)
                    return first?.offset ?? log.highWatermark
                }
            }, then: next(load))
    }

    private func load(start: Offset) {
        context.host.call(
            ShareStateCall(key: key, step: .load(term, start: start.rawValue)), then: next(cut))
    }

    /// Finds where the stored state stops being valid: a truncated log reuses offsets in a later term.
    private func cut(_ answer: ShareStateRequest.Answer) {
        guard let state = answer.state else {
            return completion(.failure(fault(for: answer.error)))
        }
        context.host.find(
            in: key.partition,
            { [term] log, _ throws(WholeLogError) in
                guard let stored = state.term, stored < term else { return log.highWatermark }
                return try log.endOffset(ofTerm: stored).offset
            }, then: next { completion(.success((state, $0.rawValue))) })
    }

    private func fault(for error: GroupError?) -> Fault {
        switch error {
        case .fencedState:
            Fault(.notLeader, "a later leader has loaded the share group \(key.group)")
        case .groupIDNotFound: Fault(.groupNotFound, "\(key.group) is not a share group")
        case .unknownMemberID:
            Fault(.groupNotFound, "no member of \(key.group) is subscribed to the topic")
        case .groupMaxSizeReached: Fault(.overloaded, "the groups have used up memory.groups")
        default: Fault(.unreachable, "the coordinator of \(key.group) is not available")
        }
    }

    private func next<Value>(_ step: @escaping (Value) -> Void) -> Completion<Value> {
        { result in
            switch result {
            case .success(let value): step(value)
            case .failure(let fault): completion(.failure(fault))
            }
        }
    }
}
