// SPDX-License-Identifier: Apache-2.0

public import Faults

/// The interface through which operators control a server's gossip.
///
/// The members themselves are in the ``ServerRegistry``. Every throwing call throws
/// ``Faults/ErrorCode/gossipNotRunning`` where gossip is off, has left or has failed.
public protocol ServerGossip: Sendable {
    /// The present status of gossip.
    var status: GossipStatus { get }

    /// Lifeguard's local health score, from 0 for healthy to 7.
    func healthScore() async -> Int

    /// Joins the members at some addresses.
    ///
    /// - Throws: ``Faults/ErrorCode/joinFailed`` if none answered,
    ///   ``Faults/ErrorCode/invalidArgument`` for an invalid address.
    func join(_ addresses: [String], replayEvents: Bool) async throws(Fault) -> JoinOutcome

    /// Leaves the cluster until this process is restarted.
    func leave() async throws(Fault)

    /// Marks a failed member as left.
    ///
    /// - Parameter prune: Whether to remove it from the list of members too.
    /// - Throws: ``Faults/ErrorCode/memberNotFound``.
    func forceLeave(_ name: String, prune: Bool) async throws(Fault)

    /// Sends a user event to all members.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for an event that is too large.
    func send(event name: String, payload: [UInt8], mayCoalesce: Bool) async throws(Fault)

    /// Sends a query to members; the stream yields their answers until the query times out.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for a query that cannot be sent.
    func query(_ query: MemberQuery) async throws(Fault) -> AsyncStream<MemberQuery.News>

    /// Asks every member to acknowledge.
    ///
    /// - Parameter timeout: How long to wait; `nil` derives it from the number of members.
    /// - Returns: The names of the members believed to be alive, and a stream of those that
    ///   acknowledge.
    func checkReachability(
        timeout: Duration?
    ) async throws(Fault) -> (asked: [String], acknowledgements: AsyncStream<String>)

    /// Changes the keys of all members.
    ///
    /// - Throws: ``Faults/ErrorCode/gossipNotEncrypted``, and
    ///   ``Faults/ErrorCode/invalidArgument`` for an invalid key.
    func changeKey(_ action: KeyAction, _ key: [UInt8]) async throws(Fault) -> KeyOutcome

    /// Asks all members for their keys.
    ///
    /// - Throws: ``Faults/ErrorCode/gossipNotEncrypted``.
    func listKeys() async throws(Fault) -> KeyOutcome

    /// The estimated round-trip time between two members, from their network coordinates.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound`` for a member that is unknown or has no known
    ///   coordinate.
    func roundTrip(from: String, to: String) async throws(Fault) -> Duration
}

/// The status of a server's gossip.
public struct GossipStatus: Sendable, Equatable {
    /// The states of gossip.
    public enum State: String, Sendable, Equatable {
        /// Gossip is starting.
        case starting
        /// The server takes part in gossip.
        case running
        /// The server has left the cluster on request.
        case left
        /// Gossip has ended by itself; ``GossipStatus/detail`` has the reason.
        case failed
        /// Gossip is turned off in the settings.
        case off
    }

    /// The state of gossip.
    public var state: State
    /// The reason why gossip does not run; empty while it runs.
    public var detail: String
    /// The server's name among the members.
    public var name: String
    /// The address that other members use, as `host:port`; empty if gossip is off.
    public var address: String
    /// Whether gossip messages are encrypted.
    public var isEncrypted: Bool
    /// The name of the server's cluster.
    public var cluster: String
    /// Whether no seeds are set although other machines can be members: with an empty data
    /// directory the server would found a cluster of its own.
    public var lacksSeeds = false

    /// A status with these values.
    public init(
        state: State, detail: String = "", name: String, address: String = "",
        isEncrypted: Bool = false, cluster: String
    ) {
        self.state = state
        self.detail = detail
        self.name = name
        self.address = address
        self.isEncrypted = isEncrypted
        self.cluster = cluster
    }

    /// The fault for calls while gossip does not run.
    public var fault: Fault {
        switch state {
        case .off:
            Fault(
                .gossipNotRunning, "gossip is disabled on this server",
                hint: "Set gossip.bind to an address and restart the server.")
        case .left:
            Fault(
                .gossipNotRunning, "this server has left the cluster",
                hint: "Restart the server to rejoin.")
        case .starting:
            Fault(.gossipNotRunning, "gossip is starting", hint: "Try again in a moment.")
        case .running, .failed:
            Fault(
                .gossipNotRunning,
                "gossip is not running" + (detail.isEmpty ? "" : ": \(detail)"))
        }
    }
}

/// The gossip of a server where it is turned off.
public struct AbsentGossip: ServerGossip {
    public let status: GossipStatus

    /// Gossip that is off.
    public init(name: String, cluster: String) {
        status = GossipStatus(state: .off, name: name, cluster: cluster)
    }

    public func healthScore() async -> Int { 0 }

    public func join(
        _ addresses: [String], replayEvents: Bool
    ) async throws(Fault) -> JoinOutcome { throw status.fault }

    public func leave() async throws(Fault) { throw status.fault }

    public func forceLeave(_ name: String, prune: Bool) async throws(Fault) { throw status.fault }

    public func send(
        event name: String, payload: [UInt8], mayCoalesce: Bool
    ) async throws(Fault) { throw status.fault }

    public func query(
        _ query: MemberQuery
    ) async throws(Fault) -> AsyncStream<MemberQuery.News> { throw status.fault }

    public func checkReachability(
        timeout: Duration?
    ) async throws(Fault) -> (asked: [String], acknowledgements: AsyncStream<String>) {
        throw status.fault
    }

    public func changeKey(
        _ action: KeyAction, _ key: [UInt8]
    ) async throws(Fault) -> KeyOutcome { throw status.fault }

    public func listKeys() async throws(Fault) -> KeyOutcome { throw status.fault }

    public func roundTrip(from: String, to: String) async throws(Fault) -> Duration {
        throw status.fault
    }
}
