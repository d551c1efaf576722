// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Records
internal import SimulationCore

/// One random history of consumer groups in virtual time, checked against a model.
///
/// Clients start, stop, pause and crash; the network loses, delays, duplicates and reorders
/// messages; the coordinator crashes and restarts from its log. All of this is drawn from a seed.
///
/// ```
/// GroupClients ──requests──▶ network ──▶ GroupCore ──records──▶ log ──replay──▶ GroupCore
///      ▲                                    │
///      └────────────── network ◀──answers───┴──▶ GroupModel
/// ```
///
/// Faults occur for a while. In the quiet period that follows, every group must become stable.
/// Finally all clients end, and only committed offsets may remain.
public struct GroupHistory {
    enum Event {
        case request(GroupCall, GroupRequest)
        case answer(GroupCall, GroupResponse)
        /// A resting client joins again.
        case wake(client: Int, processEpoch: Int)
        /// A call's reply did not arrive in time.
        case timeout(GroupCall)
        case heartbeat(client: Int, processEpoch: Int)
        case appendEnds(processEpoch: Int)
        case tick(processEpoch: Int)
        case chaos
        case restart
        case calm
        case settled
        case over
    }

    enum Period {
        case troubled
        case quiet
        case ending
    }

    /// A log line, which is formatted only after a failure.
    struct Note {
        enum Detail {
            case text(String)
            case request(GroupRequest, client: Int)
        }

        var time: Int64
        var verb: StaticString
        var who: String
        var detail: Detail

        var text: String {
            let told =
                switch detail {
                case .text(let text): text
                case .request(let request, let client): "\(request.name) from client \(client)"
                }
            return "\(time) ms: \(verb) \(who) \(told)"
        }
    }

    /// A request that the coordinator has not answered.
    struct Open {
        var call: GroupCall
        var request: GroupRequest
        var receivedAt: Int64
        /// The model's state when the request arrived.
        var incarnation: Int
        var syncedGeneration: Int32
        var fencedID: Bool
    }

    let seed: UInt64
    let sabotage: GroupSabotage?
    let settings: GroupHistorySettings
    var generator: SplitMix64
    var queue = EventQueue<Event>()
    var now: Int64 = 1000
    /// The difference between the wall clock and the monotonic clock.
    var wallSkew: Int64 = 1_700_000_000_000
    var period = Period.troubled
    var clients: [GroupClient] = []
    var models: [GroupModel] = []
    /// The id of each group's topic; a recreated topic has a new id.
    var topicIDs: [UInt128] = []
    var coordinator: SabotagedCoordinator?
    /// Incremented with each crash of the coordinator.
    var processEpoch = 0
    var nextTick: Int64?
    var idleTicks = 0
    /// The coordinator's pending requests; never iterated in hash order.
    var open: [RequestID: Open] = [:]
    var lastRequest: UInt64 = 0
    var log = GroupHistoryLog()
    var lastValue: Int64 = 0
    var notes: [Note] = []
    var step = 0
    var digest: UInt64
    var isOver = false
    public internal(set) var counts = EventCounts<GroupHistoryEvent>()

    /// Creates a history.
    ///
    /// - Parameter sabotage: The bug to plant, if any.
    public init(seed: UInt64, sabotage: GroupSabotage? = nil) {
        self.seed = seed
        self.sabotage = sabotage
        generator = SplitMix64(seed: seed)
        settings = GroupHistorySettings(&generator)
        digest = seed
        for group in 0..<settings.groupCount {
            models.append(GroupModel(partitionCount: settings.partitionCount))
            topicIDs.append(UInt128(group + 1))
        }
        for number in 0..<(settings.groupCount * settings.clientCount) {
            clients.append(makeClient(number))
        }
    }

    /// Runs the history.
    ///
    /// - Returns: A digest of all events.
    public mutating func run() throws(HistoryFailure) -> UInt64 {
        do throws(Violation) {
            try restart()
            for client in clients.indices where chance(80) { start(client, after: draw(0...500)) }
            queue.plan(.chaos, at: now)
            queue.plan(.calm, at: now + settings.duration)
            while !isOver, let (time, event) = queue.popFirst() {
                now = max(now, time)
                step += 1
                guard step < 200_000 else { throw Violation("the history has no end") }
                try perform(event)
            }
        } catch {
            throw HistoryFailure(
                seed: seed, step: step, message: error.message, lastSteps: notes.map(\.text),
                lastEffects: [])
        }
        mix(generator.next())
        return digest
    }

    private mutating func perform(_ event: Event) throws(Violation) {
        switch event {
        case .request(let call, let request): try arrive(call, request)
        case .answer(let call, let response): try hear(call, response)
        case .wake(let client, let processEpoch): wake(client, processEpoch)
        case .timeout(let call): timeOut(call)
        case .heartbeat(let client, let processEpoch): beat(client, processEpoch)
        case .appendEnds(let processEpoch):
            if processEpoch == self.processEpoch { try endAppend() }
        case .tick(let processEpoch):
            if processEpoch == self.processEpoch { try tick() }
        case .chaos: try stir()
        case .restart: try restart()
        case .calm: try calm()
        case .settled: try checkSettled()
        case .over: try checkOver()
        }
    }

    // MARK: Random choices

    mutating func draw(_ range: ClosedRange<Int>) -> Int {
        Int.random(in: range, using: &generator)
    }

    /// Returns true with the given probability, in percent.
    mutating func chance(_ percent: Int) -> Bool { generator.happens(percent: percent) }

    // MARK: Notes, digest and counts

    mutating func note(_ verb: StaticString, _ who: String, _ detail: String = "") {
        note(Note(time: now, verb: verb, who: who, detail: .text(detail)))
    }

    mutating func note(_ note: Note) {
        notes.append(note)
        if notes.count > 120 { notes.removeFirst(60) }
    }

    mutating func mix(_ value: UInt64) {
        digest.mix(value)
        digest ^= digest >> 29
    }

    mutating func count(_ event: GroupHistoryEvent) { counts[event] += 1 }

    var time: GroupTime {
        GroupTime(milliseconds: now, wallTime: Timestamp(milliseconds: now + wallSkew))
    }

    static func name(_ group: Int) -> String { "g\(group)" }

    /// Returns the number of a group from its name.
    static func number(_ name: String) -> Int { Int(name.dropFirst()) ?? 0 }

    static let topic = "t"

    // MARK: Periods

    private mutating func calm() throws(Violation) {
        note("calm", "")
        period = .quiet
        if coordinator == nil { try restart() }
        for client in clients.indices {
            clients[client].pausedUntil = min(clients[client].pausedUntil, now)
        }
        queue.plan(.settled, at: now + settings.quietPeriod)
    }
}
