// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import HostCore
internal import Records

extension MirrorPosition {
    /// The first offset that the local log needs from the source.
    ///
    /// This offset is beyond the log's end while the log is still skipping offsets that the source
    /// has deleted.
    var nextSourceOffset: Offset { max(end, mark?.padEnd ?? .zero) }

    /// The offset below which the log has no open transaction.
    var decidedEnd: Offset { hasOpenTransaction ? lastStableOffset : end }

    /// The log start offset, or the offset at which copying has begun if that is higher.
    var firstCopiedOffset: Offset {
        guard let mark, mark.phase == .copying, mark.missed.isEmpty else { return start }
        return max(start, min(mark.padEnd, highWatermark))
    }

    /// The source's leader epoch of the log's last offset; `nil` if it is not known.
    var lastSourceEpoch: Int32? {
        let epoch = mark?.lastEpoch(before: end)
        return epoch == MirrorMark.noEpoch ? nil : epoch
    }

    /// The time at which the log last had all records of the source; `nil` if the log stores no
    /// such time.
    var caughtUpTime: Timestamp? { mark.flatMap { $0.caughtUp > .none ? $0.caughtUp : nil } }

    /// Whether the local log is new, or is still skipping ahead to the source's first offset.
    var hasCopiedNothing: Bool {
        guard let mark else { return end == .zero }
        return end < mark.padEnd && mark.missed.isEmpty
    }
}
