// SPDX-License-Identifier: Apache-2.0

internal import SerfCore
internal import SerfWire
internal import SwimCore

/// A simulated machine: the Serf core and the state that its shell keeps.
struct GossipNode {
    /// Input that waits in the socket buffers while the process is frozen.
    enum Waiting {
        case packet([UInt8], from: Endpoint)
        case request(stream: Int, [UInt8])
        case answer(stream: Int, [UInt8])
        case streamEnd(stream: Int, StreamFailure)
    }

    /// The maximum number of packets and of stream events in the socket buffers.
    static let waitingPacketsMax = 256
    static let waitingStreamsMax = 64

    let number: Int
    let name: String
    let endpoint: Endpoint
    /// The running core; `nil` if the process is down.
    var core: Serf?
    /// Incremented with each start and each end of the process.
    var processEpoch = 0
    var hasStarted = false
    /// Whether the node stays down until the end of the run.
    var isOut = false
    var isFrozen = false
    var waiting: [Waiting] = []
    var waitingPackets = 0
    var waitingStreams = 0
    /// The time of the core's next tick.
    ///
    /// Ticks scheduled for another time are ignored.
    var tickAt = Int64.max
    /// The number of ticks at the same moment, limited to detect an endless loop.
    var ticksAtOnce = 0
    /// The streams that the node has opened and accepted, by their ids.
    var opened: [UInt64: Int] = [:]
    var accepted: [UInt64: Int] = [:]
    var acceptedCount: UInt64 = 0
    /// Whether a seed has replied since the last start.
    var hasJoined = false
    /// The nodes to contact at startup.
    var seeds: [Int] = []
    var tags: [String: String] = [:]
    var keyring: Keyring?
    /// Whether the node was ever asked to leave, by itself or another; it may then be listed as
    /// left.
    var wasAskedToLeave = false

    var isUp: Bool { core != nil }
    /// Whether the node receives and replies.
    var isAwake: Bool { core != nil && !isFrozen }

    init(number: Int, usesIPv6: Bool) {
        self.number = number
        name = "n\(number)"
        let address: IPAddress =
            usesIPv6
            ? .v6(0xfd00_0000_0000_0001, UInt64(number) + 1)
            : .v4(0x0a00_0001 + UInt32(number))
        endpoint = Endpoint(address: address, port: 7946)
    }

    /// Returns the number of the node with an address, if any.
    static func number(at endpoint: Endpoint, nodeCount: Int) -> Int? {
        let number: UInt64
        switch endpoint.address {
        case .v4(let bits):
            guard bits >= 0x0a00_0001 else { return nil }
            number = UInt64(bits - 0x0a00_0001)
        case .v6(0xfd00_0000_0000_0001, let low) where low > 0: number = low - 1
        case .v6: return nil
        }
        guard endpoint.port == 7946, number < UInt64(nodeCount) else { return nil }
        return Int(number)
    }

    /// Adds input to the socket buffers; drops it if they are full.
    mutating func keep(_ thing: Waiting) {
        if case .packet = thing {
            guard waitingPackets < Self.waitingPacketsMax else { return }
            waitingPackets += 1
        } else {
            guard waitingStreams < Self.waitingStreamsMax else { return }
            waitingStreams += 1
        }
        waiting.append(thing)
    }

    /// Ends the process and discards its memory.
    mutating func stop() {
        core = nil
        processEpoch += 1
        isFrozen = false
        waiting = []
        waitingPackets = 0
        waitingStreams = 0
        tickAt = .max
        ticksAtOnce = 0
        opened = [:]
        accepted = [:]
        acceptedCount = 0
        hasJoined = false
    }
}

extension Serf {
    /// The number of messages of all kinds that wait to be gossiped.
    var queuedMessages: Int {
        let depths = queueDepths
        return depths.swim + depths.intents + depths.queries + depths.events
    }
}
