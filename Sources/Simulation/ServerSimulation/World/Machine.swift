// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// A computer with a disk and a configuration, on which a server may run.
final class Machine {
    enum Crash { case kill, powerCut }

    /// Damage to files that has not been seen healed.
    struct Damage {
        /// The commit index of each replica before the damage.
        var commits: [RaftGroupID: LogIndex] = [:]
        /// Whether the server may refuse to start or be told to stop, so that it needs an empty disk.
        var mayBeRefused = false
    }

    let index: Int
    let rack: String
    var disk: SimulatedFileSystem
    var process: ServerProcess?
    /// Whether a server should run here: it is started again after each end.
    var isWanted = false
    var isStandalone = false
    /// Whether the server founds a cluster instead of joining one.
    var founds = false
    /// Whether the disk counts as lost or is a copy: no client reaches its server, and it is not checked.
    var isLost = false
    /// Whether the server's settings name the run's bucket, if that has one.
    var usesBucket = true
    var clusterName = "main"
    /// Changes when the machine gets another address.
    var port = 1
    var topicDefaults = TopicDefaults()
    var featureLevelMax = UInt16.max
    /// The store on the disk, once it has asked for a place in the cluster.
    var store: StoreID?
    /// Milliseconds by which the wall clock is ahead.
    var skew: Int64 = 0
    /// The factor by which syncs take longer than usual.
    var slowness: Int64 = 1
    /// The milliseconds that each piece of background work takes on a disk that is slow for good.
    var lastingDiskTime: Int64?
    /// Whether the server has noticed a hang, and sends no messages between replicas.
    var isStandingAside = false
    /// Whether the machine's links lose messages that are larger than an Ethernet frame.
    var hasSmallMTU = false
    /// The number of log shards at the last start.
    var shardCount: Int?
    var powerCutCount = 0
    var isDiskFull = false
    /// Whether a write or a sync may have failed since the last restart by an operator.
    var isDiskFailing = false
    var damage: Damage?
    /// Whether files were damaged at any time.
    var wasDamaged = false
    /// Earlier moments of the disk, in a run with damage.
    var images: [DiskImage] = []
    /// Whether the cluster has refused its latest request for admission for good.
    var isRefused = false
    /// The crash that follows when the disk stops.
    var plannedCrash: Crash?
    var losesPowerAfterRemoval = false

    init(_ index: Int, rack: String, seed: UInt64) {
        self.index = index
        self.rack = rack
        disk = SimulatedFileSystem(seed: seed)
    }

    var isDamaged: Bool { damage != nil }
    var name: String { "m\(index)" }
    var address: String { "\(name):\(port)" }

    /// Leaves only a number of bytes free; `nil` makes room again.
    func setFreeSpace(_ bytes: Int?) {
        isDiskFull = bytes != nil
        disk.faults.capacity = bytes.map { disk.usedSpace + UInt64($0) } ?? FaultPlan().capacity
    }

    /// Puts an empty disk in.
    func replaceDisk(seed: UInt64) {
        disk = SimulatedFileSystem(seed: seed)
        (store, plannedCrash) = (nil, nil)
        (founds, isLost, isDiskFull, isRefused) = (false, false, false, false)
    }
}
