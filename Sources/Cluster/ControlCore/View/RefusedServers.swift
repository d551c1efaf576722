// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Faults

/// The new servers whose admission was refused for a reason that does not pass by itself, and members
/// that were refused because they run on old copies of their data directories.
package struct RefusedServers: Sendable {
    private struct Entry {
        var refusal: ServerReport.Refusal
        var time: Int64
    }

    /// Milliseconds for which a refusal is reported: a server whose name is taken cannot ask again,
    /// since it has lost its gossip as well.
    private static let retentionTime: Int64 = 600_000
    /// Limit of refusals, since strangers may ask.
    private static let countMax = 16

    private var entries: [StoreID: Entry] = [:]
    /// The times of the latest refusals of members.
    private var copies: [UInt32: Int64] = [:]

    /// Notes the refusal of a store, or forgets it after an admission.
    mutating func note(_ store: StoreID, _ name: String, refusal: Fault?, at now: Int64) {
        entries = entries.filter { now - $0.value.time < Self.retentionTime && $0.key != store }
        guard let refusal, entries.count < Self.countMax else { return }
        entries[store] = Entry(refusal: .init(name: name, reason: refusal.message), time: now)
    }

    mutating func noteOldCopy(of server: UInt32, at now: Int64) { copies[server] = now }

    mutating func forgetOldCopy(of server: UInt32) { copies[server] = nil }

    /// The members whose refusals still count, ascending.
    package func oldCopies(at now: Int64) -> [UInt32] {
        copies.filter { now - $0.value < Self.retentionTime }.keys.sorted()
    }

    /// The refusals that still count, by name.
    ///
    /// - Parameter members: The stores of the cluster. Another server may have admitted one later.
    package func present(at now: Int64, besides members: [StoreID]) -> [ServerReport.Refusal] {
        entries.filter { now - $0.value.time < Self.retentionTime && !members.contains($0.key) }
            .sorted { ($0.value.refusal.name, $0.key) < ($1.value.refusal.name, $1.key) }
            .map(\.value.refusal)
    }
}
