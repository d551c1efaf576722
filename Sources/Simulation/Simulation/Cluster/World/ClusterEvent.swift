// SPDX-License-Identifier: Apache-2.0

public import SimulationCore

/// A scheduled event in a simulated cluster.
enum ClusterEvent<Packet> {
    /// A tick of a node's clock; ignored if the node has restarted since.
    case tick(slot: Int, processEpoch: Int)
    case deliver(from: Int, to: Int, Packet)
    case disk(slot: Int, processEpoch: Int, DiskOperation, fails: Bool)
    /// A node processes its waiting proposals.
    case propose(slot: Int, processEpoch: Int)
    /// A client's request arrives at a node.
    case request(slot: Int, operation: Int, attempt: Int)
    case answer(operation: Int, attempt: Int, OperationAnswer)
    case polled(operation: Int, attempt: Int, PollAnswer)
    case client(Int)
    case timeout(operation: Int)
    case fault(Int)
    case heal
    case start(slot: Int)
    case resume(slot: Int)
    case exit(slot: Int, processEpoch: Int)
    case diskHasRoom(slot: Int, processEpoch: Int)
    /// Checks whether the run has converged.
    case look
}

/// A code path of the simulator that the seeds should cover.
public enum ClusterMark: UInt8, Sendable, CaseIterable {
    case restarted
    case unsyncedEntriesLost
    case wholeClusterCut
    case diskWiped
    case storageFailed
    case damagedAtStart
    case paused
    case linkCut
    case linkClogged
    case messageReplayed
    case stalledSync
    case diskFull
    case startMoved
    case logReset
    case memberAdded
    case memberRemoved
    case memberReplaced
    case voterPromoted
    case appendAcknowledged
    case appendUnknown
    case appendRefused
    case endRead
    case polled
    case pollOutOfRange
    case rumourHeard
    case convergedWithMinorityDown
    case joinedLate
    case crashedInCall
    case handedOn
    case recordsDeleted
}

/// A set of the simulator's marks.
public typealias ClusterMarks = MarkSet<ClusterMark>
