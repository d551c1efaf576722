// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import HostCore
internal import Records

/// The replicas of one log, as their servers have described them.
struct LogCopies {
    /// The servers with a replica, ascending.
    let servers: [UInt32]
    var holdings: [UInt32: ArchiveHolding] = [:]

    /// The replica that leads; of two that think so, the one with the later manifest.
    var leader: (server: UInt32, holding: ArchiveHolding)? {
        let none = ObjectReference.Serial(term: .zero, sequence: 0)
        return responses.filter(\.holding.leads).max {
            $0.holding.state?.manifest.serial ?? none < $1.holding.state?.manifest.serial ?? none
        }
    }

    private var responses: [(server: UInt32, holding: ArchiveHolding)] {
        servers.compactMap { server in holdings[server].map { (server, $0) } }
    }

    /// The loss that an inventory of the leader's state shows; `nil` if the archive is intact.
    func loss(in inventory: ArchiveInventory) -> ArchiveLoss? {
        guard let flaw = inventory.flaw, let leader else { return nil }
        var loss = ArchiveLoss(log: inventory.log, reason: String(flaw.prefix(400)))
        loss.damaged = Array(inventory.damaged.prefix(ArchiveLoss.damagedMax))

        let lost = inventory.segmentGaps.map(\.offsets).filter { !$0.isEmpty }
        func count(at holding: ArchiveHolding) -> Int {
            lost.reduce(0) {
                $0 + max(0, $1.upperBound.distance(from: max($1.lowerBound, holding.localStart)))
            }
        }
        let best = responses.reduce(leader) {
            count(at: $1.holding) > count(at: $0.holding) ? $1 : $0
        }
        if count(at: best.holding) > 0 { loss.keeper = best.server }

        let unreadable = lost.filter { $0.lowerBound < best.holding.localStart }
        if let first = unreadable.first, let last = unreadable.last {
            let end = min(last.upperBound, best.holding.localStart)
            loss.unreadable = first.lowerBound.rawValue..<max(first.lowerBound, end).rawValue
            loss.silentServers = servers.filter { holdings[$0] == nil }
        }
        return loss
    }
}
