// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Faults

/// The new servers whose admission was refused permanently, and the members that were refused
/// because they run on old copies of their data directories.
package struct RefusedServers: Sendable {
    private struct Entry {
        var refusal: ServerReport.Refusal
        var time: Int64
    }

    /// Milliseconds for which a refusal is reported.
    ///
    /// A server whose name is taken cannot renew its refusal, since gossip has excluded it too.
    private static let retentionTime: Int64 = 600_000
    /// The maximum number of refusals, since any host may ask for admission.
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

    /// The members that were refused recently, ascending.
    package func oldCopies(at now: Int64) -> [UInt32] {
        copies.filter { now - $0.value < Self.retentionTime }.keys.sorted()
    }

    /// The recent refusals of new servers, sorted by name.
    ///
    /// - Parameter members: The stores of the cluster, which are left out: another server may have
    ///   admitted a refused store later.
    package func present(at now: Int64, besides members: [StoreID]) -> [ServerReport.Refusal] {
        entries.filter { now - $0.value.time < Self.retentionTime && !members.contains($0.key) }
            .sorted { ($0.value.refusal.name, $0.key) < ($1.value.refusal.name, $1.key) }
            .map(\.value.refusal)
    }
}
