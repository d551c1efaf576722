// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import HostCore
internal import RaftCore
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// A snapshot of a running server's disk.
struct DiskImage {
    let disk: SimulatedFileSystem
    let store: StoreID
    let start: StartID?
    /// Whether the server may have been the only voter of a group, which asks nobody before it leads again.
    let hasOnlyVoter: Bool

    /// Takes images of all disks every now and then, until the faults end.
    static func keepTaking(in world: World, _ random: SplitMix64) {
        var random = random
        world.timeline.after(world.plan.delay(random.time(1...1500), from: world.timeline.now)) {
            guard !world.isCalm else { return }
            for process in world.running where process.isReady && !process.machine.isDamaged {
                process.machine.images.append(
                    DiskImage(
                        disk: process.machine.disk.copy(seed: 0), store: process.identity.store,
                        start: process.membership?.start,
                        hasOnlyVoter: mayBeOnlyVoter(process, in: world.history.state)))
            }
            keepTaking(in: world, random)
        }
    }

    /// A replica that is closed, as after a failed sync, counts unless its settled placement rules that out.
    private static func mayBeOnlyVoter(_ process: ServerProcess, in state: ClusterState) -> Bool {
        let shards = process.shards
        guard shards.replica(of: .metadata) != nil,
            !shards.replicas.contains(where: { $0.raft.configuration.voters == [$0.id] })
        else { return true }
        return shards.placementsOfClosedReplicas(in: state).contains {
            !$0.isSettled || $0.wanted.voters == [process.number]
        }
    }
}
