// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Faults

/// The servers that this server has recently refused.
///
/// Two kinds are listed: new servers whose admission was refused permanently, and members that run
/// on old copies of their data directories.
package struct RefusedServers: Sendable {
    /// The refusal of one new server, and when it happened.
    private struct TimedRefusal {
        var refusal: ServerReport.Refusal
        var time: Int64
    }

    /// Milliseconds for which a refusal is reported.
    ///
    /// The time is long because some refusals are never repeated. A server whose name is taken is
    /// also excluded from gossip, and so cannot ask for admission again.
    private static let reportLifetime: Int64 = 600_000
    /// The maximum number of remembered refusals.
    ///
    /// The limit is needed because any host may ask to join.
    private static let refusalsMax = 16

    private var newServers: [StoreID: TimedRefusal] = [:]
    /// For each member that runs on an old copy of its data directory, when it was last refused.
    private var oldCopyTimes: [UInt32: Int64] = [:]

    /// Stores why a new server was refused; a `refusal` of `nil` forgets the server's earlier
    /// refusal.
    mutating func setRefusal(
        _ refusal: Fault?, of store: StoreID, named name: String, at now: Int64
    ) {
        newServers = newServers.filter {
            now - $0.value.time < Self.reportLifetime && $0.key != store
        }
        guard let refusal, newServers.count < Self.refusalsMax else { return }
        newServers[store] = TimedRefusal(
            refusal: .init(name: name, reason: refusal.message), time: now)
    }

    /// Records that a member was refused because it runs on an old copy of its data directory.
    mutating func recordOldCopy(of server: UInt32, at now: Int64) { oldCopyTimes[server] = now }

    /// Forgets the refusal of a member that has connected successfully.
    mutating func forgetOldCopy(of server: UInt32) { oldCopyTimes[server] = nil }

    /// The members that were recently refused for running on an old copy of their data directory,
    /// ascending.
    package func oldCopies(at now: Int64) -> [UInt32] {
        oldCopyTimes.filter { now - $0.value < Self.reportLifetime }.keys.sorted()
    }

    /// The recent refusals of new servers, sorted by name.
    ///
    /// - Parameter members: The data directory ids of the cluster's members, which are left out:
    ///   another server may have admitted a server that was refused here.
    package func recentRefusals(at now: Int64, besides members: [StoreID]) -> [ServerReport.Refusal]
    {
        newServers.filter { now - $0.value.time < Self.reportLifetime && !members.contains($0.key) }
            .sorted { ($0.value.refusal.name, $0.key) < ($1.value.refusal.name, $1.key) }
            .map(\.value.refusal)
    }
}
