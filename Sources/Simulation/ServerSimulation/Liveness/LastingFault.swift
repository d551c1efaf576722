// SPDX-License-Identifier: Apache-2.0

internal import SimulationCore

/// A fault that never ends, and leaves a majority of each group of three voters able to work.
enum LastingFault {
    /// Each sync takes this many milliseconds on all servers; one server may also be killed.
    case slowDisks(Int64, killed: Machine?)
    /// No sync of the machine ends.
    case hungDisk(Machine)
    /// One log shard of the machine's server, or all of them, never runs again.
    case hungShard(Machine)
    case fullDisk(Machine)
    case cutLink(Machine, Machine)
    /// The machine's links lose the messages between replicas that exceed ``smallMTU``, until the
    /// servers notice it and close them.
    case smallMTU(Machine)

    /// In bytes.
    static let smallMTU = 1500
    /// The most milliseconds until an idle server notices a hang: the pause of its disk probe, the
    /// limit for a file operation, and the interval of the watch.
    private static let hangNoticeTime: Int64 = 2000 + 5000 + 500
    /// Milliseconds for which a link that loses large packets passes small ones.
    ///
    /// The network adds up to 3 s until the servers notice a cut. That makes the 8 s of real
    /// connections: the pause between two probes, and the limit for silence.
    private static let lossNoticeTime: Int64 = 5000
    /// Milliseconds that outlast every run.
    private static let forever: Int64 = 1 << 40

    /// Draws a fault for a cluster with at least three running servers.
    init(in world: World) {
        let machines = world.running.map(\.machine).shuffled(using: &world.random)
        let syncTime: Int64 = world.random.pick([700, 3000])
        let choices: [LastingFault] = [
            .slowDisks(syncTime, killed: nil), .slowDisks(syncTime, killed: machines[0]),
            .hungDisk(machines[0]), .hungShard(machines[0]), .fullDisk(machines[0]),
            .cutLink(machines[0], machines[1]), .smallMTU(machines[0]),
        ]
        self = world.random.pick(choices)
    }

    func begin(in world: World) {
        switch self {
        case .slowDisks(let syncTime, let killed):
            for machine in world.machines { machine.lastingDiskTime = syncTime }
            if let killed { world.switchOff(killed) }
        case .hungDisk(let machine):
            machine.lastingDiskTime = Self.forever
            Self.standAside(machine, in: world)
        case .hungShard(let machine):
            machine.process?.shards.stall(for: Self.forever, &world.random)
            Self.standAside(machine, in: world)
        case .fullDisk(let machine): machine.setFreeSpace(0)
        case .cutLink(let one, let other): world.network.cut(one, other)
        case .smallMTU(let machine):
            machine.hasSmallMTU = true
            world.timeline.after(Self.lossNoticeTime) { [unowned world] in
                for other in world.machines where other !== machine {
                    world.network.cut(machine, other)
                }
            }
        }
    }

    /// Acts as the watch of a real server, which runs outside the simulated threads.
    private static func standAside(_ machine: Machine, in world: World) {
        world.timeline.after(hangNoticeTime) { machine.isStandingAside = true }
    }

    /// The machine that is no part of the healthy majority, if there is one.
    var sickMachine: Machine? {
        switch self {
        case .slowDisks(_, let killed): killed
        case .hungDisk(let machine), .hungShard(let machine), .fullDisk(let machine),
            .smallMTU(let machine):
            machine
        case .cutLink: nil
        }
    }

    /// The milliseconds that a sync takes on the healthy servers, beyond the usual time.
    var syncTime: Int64 {
        if case .slowDisks(let syncTime, _) = self { syncTime } else { 0 }
    }

    /// The fault in words, for messages.
    var text: String {
        switch self {
        case .slowDisks(let syncTime, let killed):
            "syncs of \(syncTime) ms" + (killed.map { " and without \($0.name)" } ?? "")
        case .hungDisk(let machine): "a hung disk at \(machine.name)"
        case .hungShard(let machine): "a hung log shard at \(machine.name)"
        case .fullDisk(let machine): "a full disk at \(machine.name)"
        case .cutLink(let one, let other): "a cut link between \(one.name) and \(other.name)"
        case .smallMTU(let machine): "a small MTU at \(machine.name)"
        }
    }
}
