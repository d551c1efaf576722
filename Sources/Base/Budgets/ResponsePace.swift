// SPDX-License-Identifier: Apache-2.0

/// Sizes the responses to one reader: smaller for a slow one, and for all while memory is short.
package struct ResponsePace: Sendable {
    /// The size that a response may always have, in bytes.
    package static let sizeMin = 64 << 10
    /// The time for which a response should hold memory, in nanoseconds.
    private static let target: Int64 = 1_000_000_000

    private var sizeMax = 1 << 30

    package init() {}

    /// The size of the next response; a first batch may exceed it.
    package func size(in budget: MemoryBudget) -> Int {
        max(Self.sizeMin, min(sizeMax, budget.room / 4))
    }

    /// Notes how long the socket took to accept a response.
    package mutating func note(_ bytes: Int, sentIn nanoseconds: Int64) {
        if nanoseconds > Self.target {
            sizeMax = max(Self.sizeMin, bytes * Int(Self.target / 1000) / Int(nanoseconds / 1000))
        } else if bytes >= sizeMax / 2 {
            sizeMax = min(1 << 30, 2 * sizeMax)
        }
    }
}
