// SPDX-License-Identifier: Apache-2.0

internal import Faults

// Decisions on the folders that the cluster owns.
extension RemoteState {
    /// Whether sweeps delete nothing yet, so that a mistaken adoption can be undone.
    package var isHolding: Bool { lastNumber < ownership.holdEnd }

    mutating func decide(_ change: OwnershipChange) throws(Fault) {
        switch change {
        case .renew(let old, let new, let hold):
            guard token == old else { return }
            token = new
            begin(hold)
        case .abandon(let old):
            guard token == old else { return }
            (token, points, isDisputed, ownsAncestors) = (nil, [], false, false)
            (ownership.takenBy, ownership.releases, losses) = (nil, [], [])
        case .dropPoints(let number): points.removeAll { $0.name.number <= number }
        case .taken(let cluster): (isDisputed, ownership.takenBy) = (true, cluster)
        case .settle(let number, let hold):
            // The other cluster may have deleted the objects of the points so far.
            if isDisputed { points = [] }
            (lastNumber, isDisputed, ownership.takenBy) = (max(lastNumber, number), false, nil)
            begin(hold)
        case .takeAncestors(let hold):
            ownsAncestors = true
            begin(hold)
        case .leaveAncestors: ownsAncestors = false
        case .release(let cluster, let hold, let deletesFolder):
            let others = ownership.releases.filter { $0.cluster != cluster }
            guard others.count < Ownership.releasesMax else {
                throw Fault(
                    .overloaded, "\(others.count) releases of clusters are pending",
                    hint: "Wait until one of them has taken effect.")
            }
            let release = Ownership.Release(
                cluster: cluster, dueNumber: number(after: hold), deletesFolder: deletesFolder)
            ownership.releases = others + [release]
        case .endRelease(let cluster): ownership.releases.removeAll { $0.cluster == cluster }
        }
    }

    /// Gives up the points of a new cluster whose restore from a point begins.
    mutating func noteOrigin(_ point: PointName) {
        (ownership.origin, points) = (.init(point: point, lastEmptyNumber: lastNumber), [])
    }

    private mutating func begin(_ hold: UInt32) {
        ownership.holdEnd = max(ownership.holdEnd, number(after: hold))
    }

    private func number(after hold: UInt32) -> UInt64 {
        lastNumber + min(UInt64(hold), .max - lastNumber)
    }
}
