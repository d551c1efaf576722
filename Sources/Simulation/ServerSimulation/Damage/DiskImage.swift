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
    /// Whether the server was the only voter of a group, and so would ask nobody before it leads again.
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
                        hasOnlyVoter: process.shards.replicas.contains {
                            $0.raft.configuration.voters == [$0.id]
                        }))
            }
            keepTaking(in: world, random)
        }
    }
}
