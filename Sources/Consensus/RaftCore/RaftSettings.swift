// SPDX-License-Identifier: Apache-2.0

/// The settings of a replica; times are in ticks, whose length the shell defines.
public struct RaftSettings: Sendable, Equatable {
    /// Ticks between heartbeats: 1 or more.
    public var heartbeatTicks = 2
    /// The minimum election timeout; the maximum is twice as long.
    public var electionTicks = 12
    /// The ticks for which a known leader, or a leader's majority, may be silent beyond the election
    /// timeout; a transfer of leadership may take as much longer.
    package var graceTicks = 0
    /// The syncs that an entry may wait for on a sound disk, including its own.
    ///
    /// The default allows for a running checkpoint of the log.
    package var syncsInARow = 8
    /// The reluctance to lead, from 0 (none) to 3; a higher value lengthens the election timeout.
    ///
    /// Applies only to the first round of an election; after that all replicas are equal.
    public var reluctance = 0
    /// Rotates the order in which voters succeed a lost leader; equal on all replicas of a group.
    ///
    /// Different values spread the groups of a lost node over the others.
    public var rotation: UInt64 = 0
    /// Whether followers learn at once that an entry is committed, instead of with the next entry or
    /// heartbeat.
    public var announcesCommits = false
    /// The maximum bytes of entries in one message; a larger single entry is still sent.
    public var messageBytesMax = 1 << 20
    /// The maximum number of entries in one message: 1 or more.
    public var messageEntriesMax = 1024
    /// The maximum number of messages in flight to one follower: 1 or more.
    public var inflightMessagesMax = 64
    /// The maximum bytes in flight to one follower; one message is always allowed.
    public var inflightBytesMax = 16 << 20
    /// The maximum bytes of uncommitted entries, beyond which a leader refuses proposals.
    public var uncommittedBytesMax = 64 << 20
    /// The bytes that a voter and a learner may lack before their entries are read from the log.
    ///
    /// The shell can limit such reads, so that copies do not take the place of new entries.
    public var (voterLagMax, learnerLagMax) = (16 << 20, 1 << 20)
    /// The most entry sizes to keep in memory for members that lag, beyond the required ones.
    public var tailEntriesMax = 4096
    /// The maximum number of reads that wait for confirmation.
    public var readsMax = 10_000
    /// Idle ticks after which a group stops its clock; `nil` to keep the clock running.
    public var quietTicks: Int?
    /// Whether a power cut may lose entries that the shell reported durable; after such a loss a
    /// replica neither votes nor campaigns until it has caught up with an elected leader.
    public var isRelaxed = false

    /// The default settings.
    public init() {}
}
