// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import HostCore
internal import Records

/// The offsets and archive states that the replicas of one log have reported.
struct LogReplicas {
    /// The servers with a replica, ascending.
    let servers: [UInt32]
    /// The offsets that each responding replica has on its disk and in the bucket, by server.
    var statuses: [UInt32: ReplicaArchiveStatus] = [:]

    /// The leading replica; if two replicas claim to lead, the replica with the later manifest.
    var leader: (server: UInt32, status: ReplicaArchiveStatus)? {
        responses.filter(\.status.leads).max { first, second in
            guard let later = second.status.state?.manifest.serial else { return false }
            guard let earlier = first.status.state?.manifest.serial else { return true }
            return earlier < later
        }
    }

    private var responses: [(server: UInt32, status: ReplicaArchiveStatus)] {
        servers.compactMap { server in statuses[server].map { (server, $0) } }
    }

    /// Describes the lost objects that an inspection found; `nil` if the archive is intact.
    ///
    /// If a replica's disk still has some records of the lost objects, the description names that
    /// replica.
    func loss(in inventory: ArchiveInventory) -> ArchiveLoss? {
        guard let flaw = inventory.firstProblem, let leader else { return nil }
        var loss = ArchiveLoss(log: inventory.log, reason: String(flaw.prefix(400)))
        loss.damaged = Array(inventory.damaged.prefix(ArchiveLoss.damagedMax))

        var lost = inventory.segmentGaps.map(\.offsets).filter { !$0.isEmpty }
        for (server, status) in [leader] + responses {
            let kept = lost.first { $0.overlaps(status.offsets) }?.clamped(to: status.offsets)
            loss.keeper = loss.keeper ?? kept.map { .init(server: server, offsets: $0.rawValues) }
            lost = lost.flatMap { $0.subtracting(status.offsets) }
        }
        if let first = lost.first, let last = lost.last {
            loss.unreadable = (first.lowerBound..<max(first.upperBound, last.upperBound)).rawValues
            loss.silentServers = servers.filter { statuses[$0] == nil }
        }
        return loss
    }
}

extension Range<Offset> {
    fileprivate var rawValues: Range<Int64> { lowerBound.rawValue..<upperBound.rawValue }

    /// The non-empty parts of this range that lie before and after `other`.
    fileprivate func subtracting(_ other: Self) -> [Self] {
        guard overlaps(other) else { return [self] }
        let common = clamped(to: other)
        return [lowerBound..<common.lowerBound, common.upperBound..<upperBound].filter {
            !$0.isEmpty
        }
    }
}
