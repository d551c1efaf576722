// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// The logs that were not checked for lost objects since the bucket last lost the cluster's
/// identity.
///
/// A bucket that loses the identity has probably lost records too. The status reports a problem
/// until each log is checked.
struct UncheckedLogs {
    /// A server's observations of the identity; a change is a sign of loss.
    struct Sign: Equatable {
        /// The random number that identifies the cluster's bucket; `nil` without a bucket.
        var token: UInt64?
        /// The number of checks that have found the identity missing.
        var absences = 0
    }

    private(set) var logs: Set<LogID> = []
    private(set) var lastSign = Sign()

    /// Returns whether the identity was missing, replaced or given up since the last call.
    ///
    /// The set is not stored, so a server that starts does not know which checks had ended. The
    /// first token therefore counts as replaced while sweeps are on hold, as they are after every
    /// replacement.
    mutating func observe(token: UInt64?, absences: Int, isHolding: Bool) -> Bool {
        let earlier = lastSign
        lastSign = Sign(token: token, absences: absences)
        let isReplaced = earlier.token != token && (earlier.token != nil || isHolding)
        return isReplaced || earlier.absences != absences
    }

    mutating func suspect(_ all: [LogID]) { logs = Set(all) }

    /// Removes logs whose check began after `sign`, unless a later sign has outdated the check.
    mutating func remove(_ checked: [LogID], checkedAfter sign: Sign) {
        if sign == lastSign { logs.subtract(checked) }
    }
}
