// SPDX-License-Identifier: Apache-2.0

internal import RaftCore
internal import Records

/// Decides whether a follower may take entries from which compaction has removed records.
///
/// ```
/// leader     ▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒│████      ▒ cleaned, tombstones purged
/// follower   ██ key=1 ██│  key=∅    │horizon   the follower would keep the value
/// ```
///
/// Every member has cleaned up to the horizon, so a log that ends below it is an older copy, or a new one.
/// A new one is safe if all its records came from logs with that horizon, which have no such value. Only
/// the process that began the copy can know that.
struct PurgeGuard {
    /// The fate of a cleaned entry.
    enum Verdict: Equatable {
        case take
        /// The leader has not told its horizon yet.
        case wait
        /// The log may have a value whose tombstone is purged below this horizon.
        case rebuild(horizon: Offset)
    }

    /// The horizon of the latest leader that has told one.
    private var told: (term: Term, horizon: Offset)?
    /// The lowest horizon of the logs that the records came from; `nil` without records.
    private var lowest: Offset?
    /// The term of a leader that has sent records, and has not told its horizon yet.
    private var untold: Term?

    init(hasRecords: Bool) { lowest = hasRecords ? .zero : nil }

    /// The offset below which the log has copied no superseded record.
    var copiedHorizon: Offset { untold == nil ? lowest ?? .zero : .zero }

    /// Notes a leader's horizon.
    ///
    /// It also holds for the records that this leader has sent before: it does not rise above a member's
    /// clean offset.
    mutating func note(horizon: Offset, in term: Term) {
        told = (term, max(horizon, self.horizon(in: term) ?? .zero))
        guard let earlier = untold.take() else { return }
        lowest = earlier == term ? min(lowest ?? horizon, horizon) : .zero
    }

    /// Notes that the log has taken records from a leader.
    mutating func noteRecords(in term: Term) {
        if let horizon = horizon(in: term) {
            lowest = min(lowest ?? horizon, horizon)
        } else {
            if untold ?? term != term { lowest = .zero }
            untold = term
        }
    }

    /// Judges a cleaned entry of a leader, by the first of its offsets that the log lacks.
    func verdict(onEntryAt offset: Offset, in term: Term) -> Verdict {
        guard let horizon = horizon(in: term) else { return .wait }
        return max(offset, lowest ?? horizon) >= horizon ? .take : .rebuild(horizon: horizon)
    }

    private func horizon(in term: Term) -> Offset? { told?.term == term ? told?.horizon : nil }
}
