// SPDX-License-Identifier: Apache-2.0

internal import SerfCore
internal import SerfWire
internal import SimulationCore
internal import SwimCore

/// A failed check.
struct Violation: Error {
    let message: String

    init(_ message: String) { self.message = message }
}

/// All nodes and the network between them, under one clock.
///
/// A single loop takes the next event and passes it to one node. All random numbers come from the
/// seed, each concern has its own generator, and nothing depends on the order of a hash table, so
/// equal seeds give equal runs. ``watch`` checks each node after its steps; the caller performs the
/// planned acts and checks the cluster as a whole.
struct GossipWorld {
    let settings: SerfSettings
    /// Time limits derived from the settings, in nanoseconds.
    let bounds: GossipBounds
    var now: Int64 = 0
    var events: UInt64 = 0
    var digest: UInt64
    var queue = EventQueue<GossipEvent>()
    var nodes: [GossipNode] = []
    var network: GossipNetwork
    var streams: [SimulatedStream] = []
    var watch: GossipWatch
    var marks = GossipMarks()
    /// Whether connecting to a node that is down fails at once instead of timing out.
    var refusesDials: Bool
    /// Incremented when all faults are removed at once; scheduled repairs of earlier eras are
    /// ignored.
    var era = 0
    /// The arrival time of the last packet in flight.
    var lastArrival: Int64 = 0
    /// Old packets, for replays.
    var kept: [(from: Int, to: Int, bytes: [UInt8])] = []
    var keptMax = 0
    /// The commands in progress, by their numbers.
    var commands: [UInt64: IssuedCommand] = [:]
    var lastCommand: UInt64 = 0
    /// The time after which a node retries its seeds.
    var joinRetry: Int64
    /// Whether joining nodes request earlier events.
    var replaysEvents = false

    var chanceOfNodes: SplitMix64
    var chanceOfWorld: SplitMix64
    /// Receives a line for each event, from event ``reportFrom`` on.
    var report: (@Sendable (String) -> Void)?
    var reportFrom: UInt64 = 0
    private var effects: [SerfEffect] = []

    /// A command that was passed to a core, and its purpose.
    struct IssuedCommand {
        var node: Int
        var processEpoch: Int
        var purpose: Purpose

        enum Purpose: Equatable {
            case join
            case rejoin(ignoresOld: Bool)
            case leave
            case forceLeave
            case tags
            case event
            case query(Int)
            case respond
            case key(Int)
        }
    }

    init(
        seed: UInt64, nodeCount: Int, settings: SerfSettings, weather: GossipNetwork.Weather,
        usesIPv6: Bool = false
    ) {
        var random = SplitMix64(seed: seed)
        self.settings = settings
        bounds = GossipBounds(settings)
        digest = seed
        network = GossipNetwork(nodeCount: nodeCount, weather: weather, random: random.fork())
        chanceOfNodes = random.fork()
        chanceOfWorld = random.fork()
        refusesDials = true
        joinRetry = 3 * settings.swim.probeInterval.nanoseconds
        nodes = (0..<nodeCount).map { GossipNode(number: $0, usesIPv6: usesIPv6) }
        watch = GossipWatch(nodeCount: nodeCount, settings: settings)
    }

    var moment: Moment { Moment(nanoseconds: now) }

    func number(at endpoint: Endpoint) -> Int? {
        GossipNode.number(at: endpoint, nodeCount: nodes.count)
    }

    /// Returns the number in a name such as n12.
    func number(named name: String) -> Int? {
        guard name.hasPrefix("n"), let number = Int(name.dropFirst()), nodes.indices ~= number
        else { return nil }
        return number
    }

    // MARK: Event loop

    /// Processes the next event; returns acts and checks to the caller instead.
    ///
    /// - Returns: The event for the caller, if any; `isOver` if no event is left.
    mutating func step() throws(Violation) -> (event: GossipEvent?, isOver: Bool) {
        guard let (time, event) = queue.popFirst() else { return (nil, true) }
        precondition(time >= now, "time goes back from \(now) to \(time)")
        now = time
        events += 1
        digest.mix(UInt64(bitPattern: time))
        switch event {
        case .tick(let node, let processEpoch): try tick(node, processEpoch)
        case .packet(let from, let to, let bytes): try deliver(bytes, from, to)
        case .request(let stream, let body): try deliverRequest(stream, body)
        case .answer(let stream, let body): try deliverAnswer(stream, body)
        case .streamEnd(let stream, let failure): try deliverEnd(stream, failure)
        case .start(let node, let era): if era == self.era { try start(node) }
        case .join(let node, let processEpoch): try joinSeeds(node, processEpoch)
        case .thaw(let node, let processEpoch): try thaw(node, processEpoch)
        case .respond(let node, let processEpoch, let token, let payload):
            guard nodes[node].processEpoch == processEpoch, nodes[node].isAwake else { break }
            try command(.respond(token, payload), for: .respond, node)
        case .mend(let links, let era): mend(links, era)
        case .clear(let slowness, let loss, let era): clear(slowness, loss, era)
        case .act, .look: return (event, false)
        }
        return (nil, false)
    }

    /// Processes all events up to a given time, for callers without a plan.
    mutating func run(until time: Int64) throws(Violation) {
        while let next = queue.nextTime, next <= time { _ = try step() }
        now = max(now, time)
    }

    private mutating func tick(_ node: Int, _ processEpoch: Int) throws(Violation) {
        guard nodes[node].processEpoch == processEpoch, nodes[node].tickAt == now,
            nodes[node].isAwake
        else {
            return
        }
        nodes[node].tickAt = .max
        try act(node, .tick)
    }

    private mutating func deliver(_ bytes: [UInt8], _ from: Int, _ to: Int) throws(Violation) {
        let sender =
            from < 0
            ? Endpoint(address: .v4(0x0aff_0001), port: 999) : nodes[from].endpoint
        guard nodes[to].isUp else { return }
        guard nodes[to].isAwake else {
            return nodes[to].keep(.packet(bytes, from: sender))
        }
        note {
            let source = from < 0 ? "rubbish" : nodes[from].name
            return "\(nodes[to].name) hears \(source): \(tell(bytes))"
        }
        try act(to, .packet(bytes, from: sender))
    }

    /// Passes an input to a core, performs its effects, and checks the node.
    mutating func act(_ node: Int, _ input: Serf.Input) throws(Violation) {
        var effects: [SerfEffect] = []
        swap(&effects, &self.effects)
        defer {
            effects.removeAll(keepingCapacity: true)
            swap(&effects, &self.effects)
        }
        let moment = moment
        nodes[node].core?.receive(input, at: moment, into: &effects)
        watch.exchanged = input.exchanged
        for effect in effects { try perform(effect, node) }
        watch.exchanged = nil
        guard let core = nodes[node].core else { return }
        try watch.look(at: core, nodes[node], now)
        try planTick(node)
    }

    private mutating func planTick(_ node: Int) throws(Violation) {
        guard let deadline = nodes[node].core?.nextDeadline else { return }
        let time = max(now, deadline.nanoseconds)
        if time == now {
            nodes[node].ticksAtOnce += 1
            guard nodes[node].ticksAtOnce < 1000 else {
                throw Violation("\(nodes[node].name) wants to be told the time for ever at \(now)")
            }
        } else {
            nodes[node].ticksAtOnce = 0
        }
        guard time != nodes[node].tickAt else { return }
        nodes[node].tickAt = time
        queue.plan(.tick(node: node, processEpoch: nodes[node].processEpoch), at: time)
    }

    // MARK: Effects

    private mutating func perform(_ effect: SerfEffect, _ node: Int) throws(Violation) {
        digest.mix(effect.digest)
        switch effect {
        case .swim(let effect): try perform(effect, node)
        case .event(let event): try happened(event, node)
        case .queryProgress(let id, let progress):
            note { "\(nodes[node].name) has of query \(id.rawValue): \(progress)" }
            try watch.queries.progress(id.rawValue, progress, from: nodes[node].name)
        case .ended(let id, let result): try ended(id, result, node)
        case .keyringChanged(let keyring): nodes[node].keyring = keyring
        case .stop(let reason):
            note { "\(nodes[node].name) stops: \(reason)" }
            if case .left = reason { marks.insert(.left) }
            stop(node)
        case .observe(let observation): observed(observation, node)
        }
    }

    private mutating func perform(_ effect: SwimEffect, _ node: Int) throws(Violation) {
        switch effect {
        case .send(let bytes, let endpoint):
            try watch.traffic.sent(node, bytes.count, now)
            guard let to = number(at: endpoint) else { break }
            send(bytes, from: node, to: to)
        case .open(let id, let endpoint, let request, let timeout):
            try dial(node, id, endpoint, request, timeout)
        case .reply(let id, let body): try answer(node, id, body)
        case .close(let id): close(node, id)
        case .observe(let observation): observed(observation, node)
        }
    }

    private mutating func send(_ bytes: [UInt8], from: Int, to: Int) {
        if keptMax > 0, kept.count < keptMax || chanceOfWorld.happens(permille: 20) {
            let old = (from: from, to: to, bytes: bytes)
            if kept.count < keptMax {
                kept.append(old)
            } else {
                kept[chanceOfWorld.pick(0...(keptMax - 1))] = old
            }
        }
        let (first, second) = network.arrivals(from: from, to: to, now: now)
        if let first {
            queue.plan(.packet(from: from, to: to, network.arriving(bytes)), at: first)
            lastArrival = max(lastArrival, first)
        }
        if let second {
            queue.plan(.packet(from: from, to: to, bytes), at: second)
            lastArrival = max(lastArrival, second)
        }
    }

    private mutating func happened(_ event: SerfEvent, _ node: Int) throws(Violation) {
        note { "\(nodes[node].name) sees \(tell(event))" }
        let hears = nodes.map(\.isAwake)
        try watch.happened(event, at: nodes[node], now, marks: &marks, isAwake: hears)
        guard case .query(let query) = event else { return }
        let delay = network.latency()
        queue.plan(
            .respond(
                node: node, processEpoch: nodes[node].processEpoch, query.token,
                Array("\(nodes[node].name) to ".utf8) + query.payload), at: now + delay)
    }

    private mutating func observed(_ observation: SerfObservation, _ node: Int) {
        note { "\(nodes[node].name) notices \(observation)" }
        switch observation {
        case .leaveRefuted: marks.insert(.leaveRefuted)
        case .reconnecting: marks.insert(.reconnected)
        case .relayed: marks.insert(.relayed)
        default: break
        }
    }

    private mutating func observed(_ observation: SwimObservation, _ node: Int) {
        if report != nil, !observation.isCommon {
            note { "\(nodes[node].name) notices \(observation)" }
        }
        switch observation {
        case .suspected(let name, _):
            marks.insert(.suspected)
            watch.suspected(name, by: node, now)
        case .suspicionConfirmed: marks.insert(.confirmed)
        case .refuted:
            marks.insert(.refuted)
            watch.refutations += 1
        case .probeSent(let name): watch.probed(name, now)
        case .probeFailed: watch.failedProbes += 1
        case .probeByStream: marks.insert(.probedByStream)
        case .healthChanged(let score):
            marks.insert(.healthChanged)
            watch.healthMost = max(watch.healthMost, score)
        case .malformed, .refused, .conflict, .queueOverflow, .overloaded, .pushPullFailed: break
        }
    }

    // MARK: Event reports

    func failure(
        _ violation: Violation, seed: UInt64, faultCount: Int = 0, leftOut: [Int] = []
    ) -> RunFailure {
        RunFailure(
            seed: seed, seconds: Double(now / 1_000_000) / 1000, event: events,
            message: violation.message, faultCount: faultCount, leftOut: leftOut)
    }

    /// Writes a line if a report was requested.
    func note(_ line: () -> String) {
        guard let report, events >= reportFrom else { return }
        report("\(events) \(Double(now / 1_000) / 1_000_000)s \(line())")
    }
}

extension Serf.Input {
    /// The body of the stream in the input, if any.
    fileprivate var exchanged: [UInt8]? {
        switch self {
        case .request(_, let body, _), .answer(_, let body): body
        default: nil
        }
    }
}

extension SwimObservation {
    /// Whether the observation is too frequent to report.
    fileprivate var isCommon: Bool {
        if case .probeSent = self { true } else { false }
    }
}
