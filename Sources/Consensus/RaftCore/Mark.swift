// SPDX-License-Identifier: Apache-2.0

/// A code path in the core that tests must cover.
///
/// The simulator reports the marks that no seed has reached, which are untested code paths.
public enum Mark: UInt8, Sendable, CaseIterable {
    case preVoteRefusedForLease
    case voteRefusedForLog
    case voteHeldForDisk
    case electionLost
    case electionInJointConfiguration
    case leaderElectedInJointConfiguration
    case steppedDownWithoutQuorum
    case steppedDownForStalledDisk
    case conflictTruncated
    case conflictInsideMessage
    case configurationTakenBack
    case staleCompletionIgnored
    case staleRejectIgnored
    case windowFull
    case windowReopenedByHeartbeat
    case sentFromLog
    case snapshotSent
    case snapshotInstalled
    case snapshotIgnored
    case snapshotInJointConfiguration
    case transferDone
    case transferGivenUp
    case timeoutNowReceived
    case jointLeftByNewLeader
    case leaderRemoved
    case removedReplicaTold
    case readWaitedForNoOp
    case readConfirmed
    case readFailed
    case fellQuiet
    case wokenByMessage
    case wokenByLostNode
    case committedWithoutOwnDisk
    case entriesRefused
    case repairRequested
    case repaired
    case abstained
    case caughtUpAfterLoss
    case learnerVoted
    case reluctanceWaited
    case earlyPreVoteGranted
    case heirPassedOver
    case heirYielded
}

/// A set of code paths taken.
public struct Marks: Sendable, Equatable {
    package internal(set) var bits: UInt64 = 0

    /// No marks.
    public init() {}

    /// Whether the set contains a mark.
    public func contains(_ mark: Mark) -> Bool { bits & (1 << UInt64(mark.rawValue)) != 0 }

    /// Adds all marks of another set.
    public mutating func formUnion(_ other: Marks) { bits |= other.bits }

    mutating func insert(_ mark: Mark) { bits |= 1 << UInt64(mark.rawValue) }
}
