// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import SerfWire
internal import SwimCore

/// Serf's state above a memberlist: tags, intents, events, queries, keys, coordinates.
///
/// The memberlist calls this delegate during its own transitions, so the layer never calls back: it
/// records an ``Errand``, which ``Serf`` runs after the call. Each layer belongs to one ``Serf``.
struct SerfLayer: Sendable {
    /// Work for the memberlist after the current call.
    enum Errand: Sendable, Equatable {
        /// Sends a Serf message, from its type byte on, alone in a packet.
        case send([UInt8], to: Endpoint)
        /// Starts a push/pull with a failed node that may be back, or to claim this node's name.
        case exchange(with: Endpoint)
    }

    let settings: SerfSettings
    let name: String
    let endpoint: Endpoint
    var keyring: Keyring?
    /// The new keyring, if the current call changed it.
    var changedKeyring: Keyring?
    var phase = Serf.Phase.new
    var now: Moment
    var random: SplitMix64

    var memberClock = LamportClock()
    var eventClock = LamportClock()
    var queryClock = LamportClock()

    var members = MemberTable()
    var intents: IntentBuffer
    var events: EventRing
    var seenQueries: QueryRing
    /// Queries from this node that wait for answers.
    var asked: [AskedQuery] = []
    /// Received queries that the application may still answer.
    var received: ReceivedQueries
    var vivaldi: Vivaldi

    // Messages in these queues never replace each other: each intent, query and event counts.
    var intentQueue: GossipQueue
    var queryQueue: GossipQueue
    var eventQueue: GossipQueue

    /// When to look for expired members next.
    var nextReap: Moment?
    /// When to retry a failed member next.
    var nextReconnect: Moment?
    /// When to claim this node's name again, which members still give to an earlier run.
    var nextClaim: Moment?
    /// Whether the push/pull being merged belongs to a join that does not replay old events.
    var ignoresOldEvents = false

    var effects: [SerfEffect] = []
    var errands: [Errand] = []
    /// Why the node stops at the end of the current call.
    var stopReason: StopReason?

    init(
        settings: SerfSettings, name: String, endpoint: Endpoint, keyring: Keyring?, seed: UInt64,
        at now: Moment
    ) {
        self.settings = settings
        self.name = name
        self.endpoint = endpoint
        self.keyring = keyring
        self.now = now
        random = SplitMix64(seed: seed)
        intents = IntentBuffer(countMax: settings.intentCountMax)
        events = EventRing(slotCount: settings.eventBuffer)
        seenQueries = QueryRing(slotCount: settings.queryBuffer)
        received = ReceivedQueries(countMax: settings.openCountMax)
        vivaldi = Vivaldi(seed: random.next())
        let queue = GossipQueue(lengthMax: Self.messageSizeMax(settings.swim))
        (intentQueue, queryQueue, eventQueue) = (queue, queue, queue)
    }

    /// Adds an event for the application.
    ///
    /// Merges it into the previous effect if both report the same kind of change.
    mutating func tell(_ event: SerfEvent) {
        if case .event(let last)? = effects.last, let both = last.joined(with: event) {
            effects[effects.count - 1] = .event(both)
        } else {
            effects.append(.event(event))
        }
    }

    mutating func observe(_ observation: SerfObservation) {
        effects.append(.observe(observation))
    }

    // MARK: Gossip

    /// The number of times that each message is sent.
    var transmitLimit: Int {
        max(1, settings.swim.retransmitMult * Decades.above(members.count))
    }

    /// Returns the maximum size of a gossiped message in bytes, including both type bytes.
    ///
    /// Longer messages do not fit into any packet, so the queue discards them.
    private static func messageSizeMax(_ swim: SwimSettings) -> Int {
        swim.packetBytesMax - swim.packetOverhead - Packet.compoundOverhead - Packet.partOverhead
    }

    /// Queues a message for all members.
    ///
    /// - Parameter message: The message from Serf's type byte on.
    /// - Returns: The ID of the message in its queue.
    @discardableResult
    mutating func gossip(
        _ message: [UInt8], through queue: SerfQueue, isTracked: Bool = false
    ) -> BroadcastID {
        let whole = [UserMessage.type] + message
        let depthMax = max(1, settings.queueDepthMax)
        let (id, dropped) =
            switch queue {
            case .intents: intentQueue.add(whole, isTracked: isTracked, depthMax: depthMax)
            case .queries: queryQueue.add(whole, isTracked: isTracked, depthMax: depthMax)
            case .events: eventQueue.add(whole, isTracked: isTracked, depthMax: depthMax)
            }
        if dropped > 0 { observe(.queueOverflow(queue, dropped: dropped)) }
        return id
    }
}

extension GossipQueue {
    /// Queues a message, then drops the most transmitted ones beyond `depthMax`.
    fileprivate mutating func add(
        _ message: [UInt8], isTracked: Bool, depthMax: Int
    ) -> (id: BroadcastID, dropped: Int) {
        let id = queue(message, isTracked: isTracked)
        return (id, prune(to: depthMax))
    }
}

/// The memberlist's message type for Serf messages.
enum UserMessage {
    static let type: UInt8 = 8
}

extension SerfEvent {
    /// Returns both events as one if they report the same kind of member change.
    fileprivate func joined(with other: SerfEvent) -> SerfEvent? {
        switch (self, other) {
        case (.joined(let first), .joined(let second)): .joined(first + second)
        case (.left(let first), .left(let second)): .left(first + second)
        case (.failed(let first), .failed(let second)): .failed(first + second)
        case (.updated(let first), .updated(let second)): .updated(first + second)
        case (.reaped(let first), .reaped(let second)): .reaped(first + second)
        default: nil
        }
    }
}
