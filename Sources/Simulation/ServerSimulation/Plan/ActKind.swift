// SPDX-License-Identifier: Apache-2.0

/// A fault, or an action of an operator.
enum ActKind: CaseIterable, Sendable {
    // Faults of machines.
    case kill, powerCut, crashInFileCall, powerCutAfterRemoval, blackout, stall
    case slowDisk, fullDisk, failingDisk, clockJump
    /// Drawn apart from the others: see ``RepairPlan``.
    case damage
    // Faults of the network.
    case newAddress, partition, cutLink, resetLink, loseMessages, delayMessages
    // Changes of topics.
    case create, configure, configureAtOnce, setDefaults, recreate, addPartitions
    // Changes of servers.
    case move, balance, drain, maintenance, join, wipe, loseServers, rollingRestart

    /// The usual time between two acts of the kind, in milliseconds, in a seed that has it.
    var interval: Int64 {
        switch self {
        case .configure, .move, .damage: 2500
        case .create, .configureAtOnce, .recreate, .resetLink, .stall: 5000
        case .kill, .powerCut, .crashInFileCall, .powerCutAfterRemoval, .partition, .cutLink: 8000
        case .setDefaults, .addPartitions, .balance, .slowDisk, .loseMessages, .delayMessages: 8000
        case .fullDisk, .clockJump, .drain, .maintenance, .join, .wipe: 12_000
        case .blackout, .failingDisk, .newAddress, .loseServers, .rollingRestart: 20_000
        }
    }
}
