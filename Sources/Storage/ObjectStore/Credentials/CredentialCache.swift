// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Logging
internal import Synchronization

/// Keeps the credentials, and renews them on the thread of a call that needs them.
///
/// Only the store decides that credentials have expired: a failed renewal keeps the old ones.
final class CredentialCache: Sendable {
    private struct State {
        var credentials: Credentials?
        /// The time of the next renewal, in milliseconds since 1970.
        var due: Int64 = 0
        var hasWarned = false
    }

    /// The time between readings of a file, and the least between renewals, in milliseconds.
    private static let intervalMin: Int64 = 10_000

    private let loader: CredentialLoader
    private let logger: Logger
    private let state = Mutex(State())

    init(_ loader: CredentialLoader, logger: Logger) {
        self.loader = loader
        self.logger = logger
    }

    /// The credentials for an attempt; may block.
    func current() throws(Failure) -> Credentials {
        let now = loader.host.milliseconds()
        let (kept, isDue) = state.withLock { state in
            let isDue = state.due <= now
            // Other calls use the old credentials during the renewal.
            if isDue { state.due = now + Self.intervalMin }
            return (state.credentials, isDue)
        }
        if let kept, !isDue { return kept }
        do {
            let fresh = try loader.load()
            let due = now + max(Self.intervalMin, ((fresh.expiry ?? now) - now) / 2)
            state.withLock { $0 = State(credentials: fresh, due: due) }
            return fresh
        } catch {
            guard let kept, error.error.reason != .stopped else { throw error }
            if !state.withLock({ exchange(&$0.hasWarned, with: true) }) {
                logger.warning(
                    "cannot renew the credentials of the bucket; using the old ones",
                    metadata: ["error": "\(error.error)"])
            }
            return kept
        }
    }

    /// Forgets credentials that the store has refused.
    func discard(_ refused: Credentials) {
        state.withLock { if $0.credentials == refused { $0.credentials = nil } }
    }
}
