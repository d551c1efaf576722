// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore

/// The time limit of a unary call.
package enum CallTimeout: Sendable {
    /// The configured request timeout.
    case request
    /// At least ten minutes, for a call that waits for a mirror's source or for many changes.
    case mirrorOperation
    /// At least ten minutes, for a call that checks objects and may have to read a whole segment.
    case objectCheck

    private static let longTimeoutMin = Duration.seconds(600)

    /// Returns the options of one attempt, with this limit.
    func applied(to options: CallOptions, requestTimeout: Duration) -> CallOptions {
        guard self != .request else { return options }
        var options = options
        options.timeout = max(requestTimeout, Self.longTimeoutMin)
        // The long timeout is not for a server that is gone.
        if self == .mirrorOperation { options.waitForReady = false }
        return options
    }
}
