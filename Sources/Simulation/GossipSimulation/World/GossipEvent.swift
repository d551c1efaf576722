// SPDX-License-Identifier: Apache-2.0

internal import SerfCore
public import SimulationCore
internal import SwimCore

/// A scheduled event in a simulated cluster.
enum GossipEvent {
    /// A core's deadline is due; ignored if the node has restarted since.
    case tick(node: Int, processEpoch: Int)
    /// A packet arrives; `from` is -1 for random bytes without a sender.
    case packet(from: Int, to: Int, [UInt8])
    case request(stream: Int, [UInt8])
    case answer(stream: Int, [UInt8])
    case streamEnd(stream: Int, StreamFailure)
    /// A process starts; ignored if all faults were removed at once since this was planned.
    case start(node: Int, era: Int)
    /// A node retries its seeds.
    case join(node: Int, processEpoch: Int)
    case thaw(node: Int, processEpoch: Int)
    /// A node replies to a query.
    case respond(node: Int, processEpoch: Int, QueryToken, [UInt8])
    /// Cut links are restored; ignored if all faults were removed at once since.
    case mend([Link], era: Int)
    /// A period of slow or lost packets ends.
    case clear(slowness: Int64, loss: Int, era: Int)
    /// A planned act is due.
    case act(Int)
    /// The state of the cluster is checked.
    case look

    struct Link: Equatable {
        var from: Int
        var to: Int
    }
}

/// A code path of the simulator that the seeds should cover.
public enum GossipMark: UInt8, Sendable, CaseIterable {
    case restarted
    case restartedKnowingOthers
    case restartedSilently
    case frozen
    case thawedLate
    case linkCut
    case partitioned
    case streamsBroken
    case packetReplayed
    case rubbishReceived
    case left
    case crashedLeaving
    case forcedToLeave
    case pruned
    case reaped
    case suspected
    case confirmed
    case refuted
    case failedFalsely
    case failedTruly
    case probedByStream
    case healthChanged
    case reconnected
    case leaveRefuted
    case eventDelivered
    case queryAcknowledged
    case queryAnswered
    case relayed
    case tagsChanged
    case keysRotated
    case broughtTogether
}

/// A set of the simulator's marks.
public typealias GossipMarks = MarkSet<GossipMark>
