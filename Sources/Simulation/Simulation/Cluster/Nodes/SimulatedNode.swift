// SPDX-License-Identifier: Apache-2.0

internal import Positions
internal import RaftCore
internal import SimulationCore

/// One node of a simulated cluster.
///
/// The simulator makes all calls, performs the node's outputs, and inspects its disk. A stopped
/// node keeps its disk.
protocol SimulatedNode {
    /// A message between nodes.
    associatedtype Packet

    /// Whether the group agrees on its log start by entries; if not, each node moves its own.
    static var sharesStart: Bool { get }
    /// The id of the replica, which changes when its disk is replaced.
    var id: ReplicaID { get }
    var isUp: Bool { get }
    /// Whether the disk has failed and the process is about to exit.
    var hasFailed: Bool { get }
    /// Set if the process was killed during a call.
    var mustStop: Crash? { get }
    var state: NodeState { get }
    var configuration: Configuration { get }
    /// The last entry that would survive a power cut, with all entries before it.
    var durableIndex: LogIndex { get }
    /// The last entry in the log.
    var writtenIndex: LogIndex { get }
    /// The number of callers that wait for an append.
    var waitingCount: Int { get }
    /// Whether durable entries are unreadable.
    var isDamaged: Bool { get }
    var marks: Marks { get }

    /// Creates a node with an empty disk.
    init(_ setup: NodeSetup)

    // Inputs. Each appends the resulting actions to `outputs`, in order.

    mutating func start(_ outputs: inout [NodeOutput<Packet>]) throws(Violation)
    mutating func tick(_ outputs: inout [NodeOutput<Packet>]) throws(Violation)
    mutating func receive(_ packet: Packet, _ outputs: inout [NodeOutput<Packet>])
        throws(Violation)
    /// Reports that an operation requested by ``NodeOutput/disk(_:)`` has completed or failed.
    mutating func complete(
        _ operation: DiskOperation, fails: Bool, _ outputs: inout [NodeOutput<Packet>]
    ) throws(Violation)
    mutating func propose(_ proposals: [Proposal], _ outputs: inout [NodeOutput<Packet>])
        throws(Violation)
    mutating func receive(_ command: NodeCommand, _ outputs: inout [NodeOutput<Packet>])
        throws(Violation)
    /// Ends the process; a power cut may lose unsynced writes.
    mutating func stop(_ crash: Crash, _ random: inout SplitMix64)
    /// Injects a fault into the disk.
    mutating func harm(_ harm: DiskHarm, _ random: inout SplitMix64)

    // Inspection of the node's state.

    /// Returns the entry at an index, which must be in the log.
    func content(at index: LogIndex) throws(Violation) -> EntryContent
    /// Returns the position at which the log begins.
    func logStart() throws(Violation) -> LogStart
    /// Returns committed records from an offset on, as a consumer sees them.
    func poll(from offset: Int64, recordsMax: Int) throws(Violation) -> PollAnswer
    /// Returns the offset after the last record at or before an index.
    func endOffset(at index: LogIndex) throws(Violation) -> Int64
    /// Describes a message for a report.
    func describe(_ packet: Packet) -> String
    /// The last entry of each follower that the leader considers durable; empty if not leading.
    var believedMatches: [(id: ReplicaID, match: LogIndex)] { get }
    func checkInvariants()
}

/// The parameters of a node.
struct NodeSetup {
    var id: ReplicaID
    var settings: RaftSettings
    /// The initial members of a new group; empty for a node that joins later.
    var members: Configuration
    var seed: UInt64
    /// The segment size of the log.
    var segmentSizeMax = 1 << 16
    /// The size of the log from which on old segments are removed.
    var retentionSize: UInt64?
    /// Whether to output a trace line for each input of the core.
    var isTraced = false
    /// Whether the journal records how much of the log is durable.
    var vouches = true
}

/// The externally visible state of a node.
struct NodeState: Equatable {
    var role: RoleReport.Role
    var term: Term
    var vote: ReplicaID?
    var leader: ReplicaID?
    var commit: LogIndex
    var lastIndex: LogIndex
    var startIndex: LogIndex
    var isReady: Bool
    var isQuiet: Bool
    /// The first offset that readers see, if the group agrees on it.
    var readableFrom: Int64?
}

/// An action that a node requests from the simulator, or an event that it reports.
enum NodeOutput<Packet> {
    case send(to: UInt64, Packet, bytes: Int, promise: Promise?)
    case disk(DiskOperation)
    /// The log has changed from this entry to its end.
    case wrote(from: LogIndex, truncates: Bool)
    /// The log was reset to begin after a snapshot.
    case reset
    /// Retention has removed entries from the front of the log.
    case startMoved
    case commit(LogIndex)
    case role(RoleReport)
    case members(Configuration)
    case answer(operation: Int, OperationAnswer)
    case changeEnded(ChangeRefusal?)
    /// A guarantee in the messages that follow.
    case promise(Promise)
    /// A read is confirmed; the reply is the offset after this entry.
    case readReady(operation: Int, LogIndex)
    /// The leader answers that the records before this offset are deleted.
    case deleted(before: Int64, Term)
    /// A line of a trace.
    case traced(String)
}

/// A guarantee that other nodes rely on once a message is sent.
enum Promise {
    /// All entries up to this index are durable.
    case match(LogIndex, Term)
    /// The replica votes for no other candidate in this term.
    case vote(ReplicaID, Term)
    /// The replica would grant a vote at this moment.
    case preVote(ReplicaID, Term)
    /// The replica requests votes and has voted for itself.
    case candidacy(Term, isTransfer: Bool)
    /// The replica has reached this term.
    case term(Term)
}

/// A disk operation that takes simulated time.
struct DiskOperation: Equatable {
    enum Kind: UInt8 { case log, journal, read, install, repair }

    var kind: Kind
    var number: UInt64
}

/// A batch from a client.
struct Proposal {
    var operation: Int
    /// The value of the first record; the values of the others are consecutive.
    var value: UInt64
    var count: Int
    var bytes: Int
    /// The position in the sequence of an idempotent producer.
    var sequence: Sequence?

    struct Sequence {
        var producer: Int64
        var first: Int32
    }
}

/// A request to a node from a caller or an operator.
enum NodeCommand {
    case read(operation: Int)
    case changeMembers(voters: [ReplicaID], learners: [ReplicaID])
    case transfer(to: ReplicaID)
    case campaign
    /// Removes entries up to this index from the front of the log, if they are committed: those of
    /// the whole group if it agrees on its start, and the node leads.
    case retain(LogIndex)
    case nodeLost(UInt64)
    case wake
}

enum OperationAnswer: Equatable {
    case acknowledged(LogIndex, Term, offset: Int64)
    case read(LogIndex, end: Int64)
    case refused(leader: UInt64?)
    case unknown
}

enum PollAnswer {
    case records([(offset: Int64, value: UInt64)], next: Int64)
    case outOfRange(start: Int64)
}

enum Crash { case kill, powerCut }

enum DiskHarm {
    /// Fills the disk, or frees its space again.
    case full(Bool)
    /// Makes durable entries unreadable from the next start on.
    case damage(first: LogIndex, last: LogIndex, termsAreKnown: Bool)
    /// Ends all faults.
    case over
    /// Kills the process during a later disk operation, after the given number of operations.
    case crashAtCall(Int, Crash)
}

/// The content of a log entry.
struct EntryContent: Equatable {
    var term: Term
    var value: UInt64
    var count: Int
    var baseOffset: Int64
    var configuration: Configuration?
    /// The log start offset that the entry states.
    var start: Int64?

    /// Returns a hash of the entry and all earlier ones; equal logs have equal hashes.
    func chain(after previous: UInt64) -> UInt64 {
        var hash = Hash(previous)
        hash.combine(term.rawValue)
        hash.combine(value)
        hash.combine(UInt64(count))
        if let start { hash.combine(UInt64(start)) }
        if let configuration {
            for voter in configuration.voters { hash.combine(voter) }
            hash.combine(1)
            for voter in configuration.outgoing { hash.combine(voter) }
            hash.combine(2)
            for learner in configuration.learners { hash.combine(learner) }
        }
        return hash.value
    }
}

/// The position at which a log begins.
struct LogStart: Equatable {
    /// The last entry removed from the log.
    var index: LogIndex
    var term: Term
    var offset: Int64
}

/// A hash function with the same results in every process.
struct Hash {
    private(set) var value: UInt64

    init(_ seed: UInt64) { value = seed }

    @inline(__always)
    mutating func combine(_ number: UInt64) {
        var mixed = (value ^ number) &* 0xbf58_476d_1ce4_e5b9
        mixed ^= mixed >> 29
        value = mixed &* 0x94d0_49bb_1331_11eb &+ 0x9e37_79b9_7f4a_7c15
    }

    mutating func combine(_ id: ReplicaID) { combine(id.node << 32 | id.incarnation) }
}
