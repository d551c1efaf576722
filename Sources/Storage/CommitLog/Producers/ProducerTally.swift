// SPDX-License-Identifier: Apache-2.0

/// The number of idempotent producers in all logs of a server, and its limit.
///
/// A producer counts once for each log. No log forgets a producer that may still repeat a batch, so
/// the limit holds only if the server issues no producer ids while the tally is full.
package struct ProducerTally: Sendable, Equatable {
    /// The memory of a producer in one log, with spare capacity and the copy for a checkpoint.
    package static let producerSize = 400

    package var countMax: Int
    /// The milliseconds for which an idle producer is kept in any case.
    package var idleMin: Int64
    package internal(set) var count = 0

    package init(countMax: Int = .max, idleMin: Int64 = .max) {
        self.countMax = countMax
        self.idleMin = idleMin
    }

    /// Whether logs forget the producers that have been idle for ``idleMin``.
    package var isCrowded: Bool { count > countMax / 4 * 3 }
    package var isFull: Bool { count >= countMax }
}
