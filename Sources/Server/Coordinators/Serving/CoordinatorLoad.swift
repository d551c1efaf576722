// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import TransactionCore

/// How full the tables of a coordinator are.
package struct CoordinatorLoad: Sendable, Equatable {
    package var groupCount = 0
    /// An estimate of the groups' memory, in bytes.
    package var groupBytes = 0
    package var refusesNewGroups = false
    /// All transactional ids, and those that could be evicted for new ones at the last count.
    package var idCount = 0
    package var evictableCount = 0
    private var nextCount = Int64.min

    /// The milliseconds between two counts, which visit all ids.
    private static let countInterval: Int64 = 5000

    /// Takes the figures of the cores at a time of the monotonic clock.
    mutating func follow(_ groups: GroupCore, _ transactions: TransactionCore, at now: Int64) {
        (groupCount, groupBytes) = (groups.groupCount, groups.footprint)
        (refusesNewGroups, idCount) = (groups.refusesNewGroups, transactions.idCount)
        guard now >= nextCount else { return }
        nextCount = now + Self.countInterval
        evictableCount = transactions.evictableCount(at: now)
    }
}
