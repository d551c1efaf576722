// SPDX-License-Identifier: Apache-2.0

public import SerfWire

/// The layer above a ``Memberlist``, which adds messages and receives notifications.
///
/// Each call is synchronous and part of a transition: the table has already changed, and the
/// delegate must not call the memberlist.
public protocol MemberlistDelegate {
    /// Returns the state to send with the records of a push/pull; at most 20 MiB.
    func pushPullState(isJoin: Bool) -> [UInt8]
    /// Merges the state of a peer, never empty, after its records.
    mutating func merge(
        pushPullState: [UInt8], isJoin: Bool, at now: Moment, into effects: inout [SwimEffect])
    /// Returns why to refuse everything in a push/pull, or `nil`.
    ///
    /// Called for each push/pull, join or not. To refuse a single record, use ``refusal(of:)``: a
    /// refused push/pull cuts this node off from the peer.
    func refusal(ofMerging nodes: [NodeState]) -> String?
    /// Returns why to refuse a node or its change, or `nil`. Never called for this node.
    func refusal(of alive: Alive) -> String?
    /// Returns the payload of this node's acks.
    mutating func ackPayload() -> [UInt8]
    /// Reports a direct ack to a ping, over UDP and within the probe timeout.
    mutating func acknowledged(_ node: SwimNode, roundTrip: Duration, payload: [UInt8])
    /// Returns messages to gossip, from their memberlist type byte (8) on.
    ///
    /// Called when a packet has room for `budget` more bytes. Each message takes its own size and
    /// `overhead` bytes; messages that do not fit wait for another packet.
    mutating func broadcasts(overhead: Int, budget: Int) -> [[UInt8]]
    /// Whether messages wait to be gossiped.
    var hasBroadcasts: Bool { get }
    /// Reports a live node that was unknown, dead or left.
    mutating func joined(_ node: SwimNode, at now: Moment)
    /// Reports a node with new metadata.
    mutating func updated(_ node: SwimNode, at now: Moment)
    /// Reports a node that is gone; its state is dead or left.
    mutating func left(_ node: SwimNode, at now: Moment)
    /// Whether a node at another address is a later run of a suspect or dead one, and takes its name.
    func isSuccessor(_ other: Alive, of known: SwimNode) -> Bool
    /// Reports a node that claims the name of another address, possibly of this node.
    mutating func conflicted(known: SwimNode, other: Alive, at now: Moment)
    /// Receives a message for this layer, without the leading type byte 8.
    mutating func received(
        userMessage: [UInt8], at now: Moment, into effects: inout [SwimEffect])
}

extension MemberlistDelegate {
    /// Always `false`.
    public func isSuccessor(_ other: Alive, of known: SwimNode) -> Bool { false }
}

/// A delegate without a layer above: no user messages, and all nodes are admitted.
public struct Alone: MemberlistDelegate, Sendable {
    /// Creates the delegate.
    public init() {}

    /// Always empty.
    public func pushPullState(isJoin: Bool) -> [UInt8] { [] }
    /// Does nothing.
    public mutating func merge(
        pushPullState: [UInt8], isJoin: Bool, at now: Moment, into effects: inout [SwimEffect]
    ) {}
    /// Always `nil`.
    public func refusal(ofMerging nodes: [NodeState]) -> String? { nil }
    /// Always `nil`.
    public func refusal(of alive: Alive) -> String? { nil }
    /// Always empty.
    public mutating func ackPayload() -> [UInt8] { [] }
    /// Does nothing.
    public mutating func acknowledged(_ node: SwimNode, roundTrip: Duration, payload: [UInt8]) {}
    /// Always empty.
    public mutating func broadcasts(overhead: Int, budget: Int) -> [[UInt8]] { [] }
    /// Always `false`.
    public var hasBroadcasts: Bool { false }
    /// Does nothing.
    public mutating func joined(_ node: SwimNode, at now: Moment) {}
    /// Does nothing.
    public mutating func updated(_ node: SwimNode, at now: Moment) {}
    /// Does nothing.
    public mutating func left(_ node: SwimNode, at now: Moment) {}
    /// Does nothing.
    public mutating func conflicted(known: SwimNode, other: Alive, at now: Moment) {}
    /// Does nothing.
    public mutating func received(
        userMessage: [UInt8], at now: Moment, into effects: inout [SwimEffect]
    ) {}
}
