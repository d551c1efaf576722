// SPDX-License-Identifier: Apache-2.0

/// Exponential backoff: the pause before a retry, which doubles after each failure up to a limit.
///
/// `Pause` is a `Duration`, or a number of milliseconds. The caller adds jitter if it needs any.
package struct Backoff<Pause: AdditiveArithmetic & Comparable & Sendable>: Equatable, Sendable {
    private let first: Pause
    private let limit: Pause

    /// The pause before the next retry.
    package private(set) var pause: Pause

    /// - Parameters:
    ///   - first: The pause after the first failure.
    ///   - limit: The longest of the later pauses.
    package init(first: Pause, limit: Pause) {
        self.first = first
        self.limit = limit
        pause = first
    }

    /// Returns the pause before the next retry, and doubles it for the retry after that.
    package mutating func next() -> Pause {
        defer { increase() }
        return pause
    }

    /// Doubles the pause, up to the limit.
    package mutating func increase() { pause = min(pause + pause, limit) }

    /// Returns to the first pause, after a success.
    package mutating func reset() { pause = first }
}
