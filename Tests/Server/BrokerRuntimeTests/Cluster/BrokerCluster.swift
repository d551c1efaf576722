// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Completions
import Faults
import GroupCore
import Logging
import RaftCore
import Records
import Replication
import SimulatedDisk
import Synchronization
import TestSupport
import Testing
import Threading

@testable import BrokerRuntime

/// Several brokers in one process that form a cluster, with a disk each and a network in memory.
final class BrokerCluster: Sendable {
    /// The network of one server: delivers everything at once, unless a server is down.
    private final class Link: ClusterLink {
        let own: UInt32
        let cluster: BrokerCluster

        init(_ own: UInt32, _ cluster: BrokerCluster) {
            self.own = own
            self.cluster = cluster
        }

        func setPeers(_ peers: [PeerServer]) {
            for peer in peers { cluster.connect(own, peer.number) }
        }

        func send(_ message: NodeMessage) {
            cluster.broker(UInt32(message.to), for: own)?.receive(message)
        }

        func tell(_ server: UInt32, kind: UInt16, payload: [UInt8]) {
            cluster.broker(server, for: own)?.receive(kind: kind, payload: payload, from: own)
        }

        func call(
            _ server: UInt32, kind: UInt16, payload: [UInt8], timeout: Duration
        ) async throws(Fault) -> [UInt8] {
            guard let broker = cluster.broker(server, for: own) else {
                throw Fault(.unreachable, "server \(server) is down")
            }
            if kind == PeerCallKind.change.rawValue, let waiter = cluster.loseChange(of: server) {
                try await waiter.wait()
            }
            let isKnown = cluster.state.withLock { $0.forgottenCall } != kind
            let answer = await broker.answer(kind: isKnown ? kind : .max, payload: payload)
            cluster.state.withLock { $0.afterCall }?(server, kind)
            guard !cluster.losesAnswer(toCallWith: payload) else {
                throw Fault(.unreachable, "the connection to server \(server) was lost")
            }
            if let wrong = cluster.state.withLock({ $0.falseAnswers[kind] }) { return wrong }
            return try answer.get()
        }
    }

    private struct State {
        var brokers: [UInt32: Broker] = [:]
        /// Pairs of servers that know of each other.
        var pairs: Set<Set<UInt32>> = []
        /// Servers whose messages are lost, both ways.
        var cutOff: Set<UInt32> = []
        /// Pairs of servers without a connection.
        var cutLinks: Set<Set<UInt32>> = []
        /// The feature level that servers know which start.
        var featureLevel = ClusterState.knownLevel
        /// Gets the server that has answered a call, and the call's kind.
        var afterCall: (@Sendable (UInt32, UInt16) -> Void)?
        /// The callers that wait for changes by each hanging server.
        var lostChanges: [UInt32: [Waiter]] = [:]
        /// The id of the last producer, beyond those that the brokers give out.
        var lastProducer: Int64 = 1 << 40
        /// A text in the call whose answer is lost.
        var lostCall: String?
        /// A kind of call that no server knows, as before the release that began with it.
        var forgottenCall: UInt16?
        /// The answers that replace those of all servers, by kind of call.
        var falseAnswers: [UInt16: [UInt8]] = [:]
    }

    let disks: [SimulatedFileSystem]
    /// The rack of each server; empty for none.
    private let racks: [String]
    private let change: @Sendable (inout BrokerSettings) -> Void
    /// Milliseconds by which the wall clocks of servers are ahead.
    private let clockLeads: Mutex<[UInt32: Int64]>
    private let state = Mutex(State())

    /// Starts a cluster: the first server founds it, the others are admitted.
    ///
    /// - Parameters:
    ///   - more: The number of servers that can be started later.
    ///   - disk: The first server's disk, which may have the data of a server without a cluster.
    ///   - clockLeads: Milliseconds by which the wall clocks of servers are ahead.
    ///   - featureLevel: The feature level that the servers know at first.
    ///   - change: Changes the settings of every server.
    init(
        _ count: Int, more: Int = 0, on disk: SimulatedFileSystem = SimulatedFileSystem(seed: 1),
        clockLeads: [UInt32: Int64] = [:], featureLevel: UInt16 = ClusterState.knownLevel,
        racks: [String] = [],
        _ change: @escaping @Sendable (inout BrokerSettings) -> Void = { _ in }
    ) async throws {
        self.racks = racks
        self.change = change
        self.clockLeads = Mutex(clockLeads)
        let others = (1..<(count + more)).map { SimulatedFileSystem(seed: UInt64($0 + 1)) }
        disks = [disk] + others
        setFeatureLevel(featureLevel)
        do {
            for number in 1...UInt32(count) { try await start(number) }
        } catch {
            await close()
            throw error
        }
    }

    /// The running broker of a server.
    func broker(_ number: UInt32) throws -> Broker {
        try #require(state.withLock { $0.brokers[number] })
    }

    /// The running brokers.
    var running: [Broker] {
        state.withLock { $0.brokers.sorted { $0.key < $1.key }.map(\.value) }
    }

    /// The broker that coordinates a group, once there is one.
    func coordinator(of group: String) async throws -> Broker {
        var found: Broker?
        try await eventually("\(group) has a coordinator") {
            found = await presentCoordinator(of: group)
            return found != nil
        }
        return try #require(found)
    }

    private func presentCoordinator(of group: String) async -> Broker? {
        for broker in running {
            let request = OffsetFetch(groupID: group, topics: [])
            if await broker.groups.offsetFetch(request).error == nil { return broker }
        }
        return nil
    }

    /// Repeats a request to a group's present coordinator until it is granted, as clients do.
    func ask(
        _ what: String, of group: String, _ request: (Broker) async throws -> Bool
    ) async throws {
        try await eventually(what) {
            guard let broker = await presentCoordinator(of: group) else { return false }
            return try await request(broker)
        }
    }

    /// Waits until each partition of a topic has a number of replicas that vote.
    func waitForReplicas(of topic: String, _ count: Int) async throws {
        for partition in 0..<(try running[0].topic(topic).partitionCount) {
            try await eventually("\(topic)-\(partition) has \(count) voters") {
                try await voterCount(of: topic, partition) == count
            }
        }
    }

    /// The number of voters that the leader of a partition knows.
    private func voterCount(of topic: String, _ number: Int) async throws -> Int {
        let broker = try broker(try await leader(of: topic, number))
        return try await broker.voterCount(of: broker.partition(topic, number).group)
    }

    private func broker(_ number: UInt32, for other: UInt32) -> Broker? {
        state.withLock { state in
            let isCut =
                state.cutOff.contains(number) || state.cutOff.contains(other)
                || state.cutLinks.contains([number, other])
            return isCut || state.brokers[other] == nil ? nil : state.brokers[number]
        }
    }

    /// Makes the wall clock of a server jump.
    func setClockLead(of number: UInt32, _ milliseconds: Int64) {
        clockLeads.withLock { $0[number] = milliseconds }
    }

    /// Lets servers know a feature level from their next start on, as another release does.
    func setFeatureLevel(_ level: UInt16) { state.withLock { $0.featureLevel = level } }

    /// Loses all messages to and from a server, whose connections stay open.
    func cutOff(_ number: UInt32) { state.withLock { _ = $0.cutOff.insert(number) } }

    /// Closes the connection between two servers for good.
    func cutLink(_ one: Broker, _ other: Broker) {
        state.withLock { _ = $0.cutLinks.insert([one.serverNumber, other.serverNumber]) }
        one.disconnected(from: other.serverNumber)
        other.disconnected(from: one.serverNumber)
    }

    /// Sets what happens after each call that a server has answered.
    func afterCall(_ body: @escaping @Sendable (_ server: UInt32, _ kind: UInt16) -> Void) {
        state.withLock { $0.afterCall = body }
    }

    /// Leaves all changes that a server is asked for from now on without an answer.
    func hang(_ number: UInt32) { state.withLock { $0.lostChanges[number] = [] } }

    /// The number of changes that a hanging server was asked for.
    func lostChangeCount(of number: UInt32) -> Int {
        state.withLock { $0.lostChanges[number]?.count ?? 0 }
    }

    private func loseChange(of number: UInt32) -> Waiter? {
        state.withLock { state in
            guard state.lostChanges[number] != nil else { return nil }
            let waiter = Waiter()
            state.lostChanges[number]?.append(waiter)
            return waiter
        }
    }

    /// Makes all servers ignorant of a kind of call.
    func forgetCalls(of kind: PeerCallKind) {
        state.withLock { $0.forgottenCall = kind.rawValue }
    }

    /// Replaces all answers to a kind of call.
    func answerCalls(of kind: PeerCallKind, with payload: [UInt8]) {
        state.withLock { $0.falseAnswers[kind.rawValue] = payload }
    }

    /// Loses the answer to the next call that contains a text.
    func loseAnswer(toCallWith text: String) { state.withLock { $0.lostCall = text } }

    /// Whether the answer to a call is lost; only the first time.
    func losesAnswer(toCallWith payload: [UInt8]) -> Bool {
        state.withLock { state in
            guard let text = state.lostCall,
                String(decoding: payload, as: UTF8.self).contains(text)
            else { return false }
            state.lostCall = nil
            return true
        }
    }

    /// Connects two servers, once both run.
    private func connect(_ one: UInt32, _ other: UInt32) {
        let both = state.withLock { state -> (Broker, Broker)? in
            guard let first = state.brokers[one], let second = state.brokers[other],
                state.pairs.insert([one, other]).inserted
            else { return nil }
            return (first, second)
        }
        guard let both else { return }
        both.0.connected(to: other)
        both.1.connected(to: one)
    }

    private func start(of number: UInt32, incarnation: UInt64) -> ServerStart {
        ServerStart(
            incarnation: incarnation, mark: 1, peersAddress: "server-\(number)", grpcAddress: "",
            kafkaAddress: "", rack: racks.isEmpty ? "" : racks[Int(number) - 1], release: "test",
            featureLevel: state.withLock { $0.featureLevel })
    }

    /// Has server 1 admit another one, and returns the cluster's state.
    private func admit(
        _ store: StoreID, named name: String, _ start: ServerStart
    ) async throws -> ClusterState {
        let request = Broker.Admission(store: store, name: name, start: start)
        let answer = try await broker(1).answer(
            kind: Broker.Admission.kind, payload: request.payload
        ).get()
        return try #require(Broker.Admission.state(of: answer))
    }

    /// Adds a server that does not run, although server 1 counts it as connected.
    func addDummy(_ number: UInt32, named name: String) async throws {
        let store = StoreID(rawValue: UInt128(number))
        let state = try await admit(store, named: name, self.start(of: number, incarnation: 1))
        #expect(state.servers.last?.number == number)
        try broker(1).connected(to: number)
    }

    /// Starts a server, which is admitted the first time.
    func start(_ number: UInt32) async throws {
        let store = try ServerStore("/data", on: disks[Int(number) - 1])
        let start = self.start(
            of: number, incarnation: (store.membership?.start.incarnation ?? 0) + 1)
        if store.membership == nil {
            if number == 1 {
                try store.found()
            } else {
                let cluster = try await admit(store.id, named: "s\(number)", start)
                let server = try #require(cluster.servers.first { $0.store == store.id })
                #expect(server.number == number)
                try store.join(try #require(cluster.clusterID), as: server.number)
            }
        }
        try store.beginStart()
        var settings = BrokerSettings()
        settings.nodeID = "s\(number)"
        settings.diskReserveBytes = 0
        settings.scrubBytesPerSecond = 0
        change(&settings)
        var logger = Logger(label: "test")
        logger.logLevel = .critical
        var clock = BrokerClock.system
        clock.wall = { [self] in
            BrokerClock.system.wall().advanced(by: clockLeads.withLock { $0[number] ?? 0 })
        }
        let broker = try Broker.open(
            store, settings: settings, logger: logger, clock: clock, link: Link(number, self))
        broker.release()
        let others = state.withLock { state in
            state.brokers[number] = broker
            return state.brokers.keys.filter { $0 != number }
        }
        for other in others { connect(number, other) }
        try await broker.join(start)
    }

    /// Ends a server as a crash does: its connections close, and unsynced writes are lost.
    func crash(_ number: UInt32) async throws {
        let (broker, others) = state.withLock { state in
            state.pairs = state.pairs.filter { !$0.contains(number) }
            return (state.brokers.removeValue(forKey: number), Array(state.brokers.values))
        }
        for other in others { other.disconnected(from: number) }
        disks[Int(number) - 1].stop()
        await broker?.close()
        disks[Int(number) - 1].crash()
    }

    /// Returns once three servers vote on the controller, so that any one of them may fail.
    func waitForVotes() async throws {
        for number in state.withLock({ $0.brokers.keys.sorted() }) {
            try await eventually("server \(number) knows three voters") {
                try await broker(number).voterCount(of: .metadata) == 3
            }
        }
    }

    /// Returns once each server has begun two more rounds of upkeep, so that the first one is over.
    func waitForUpkeep() async throws {
        let due = BrokerClock.system.monotonic() + 2000
        for broker in running {
            try await eventually("server \(broker.serverNumber) has kept up") {
                try await broker.inspectControl { $0.now.milliseconds } > due
            }
        }
    }

    /// The running server that has a partition.
    func server(of partition: Partition) throws -> UInt32 {
        let owner = running.first { $0.replicas.partition(of: partition.group) === partition }
        guard let owner else { throw Fault(.notLeader, "\(partition.name) was closed") }
        return owner.serverNumber
    }

    /// Passes a partition on the server that leads it to a request, and repeats that until it
    /// succeeds, as clients do: another server may lead meanwhile.
    @discardableResult
    func atLeader<Value>(
        of topic: String, _ number: Int = 0, _ request: (Partition) async throws -> Value
    ) async throws -> Value {
        var value: Value?
        try await eventually("the leader of \(topic)-\(number) carries out a request") {
            let leader = try await leader(of: topic, number)
            value = try await request(broker(leader).partition(topic, number))
            return true
        }
        return try #require(value)
    }

    /// Appends batches of one record at the leader.
    func append(_ numbers: Range<Int>, to topic: String, _ partition: Int = 0) async throws {
        for number in numbers {
            try await append(batch: number..<(number + 1), to: topic, partition)
        }
    }

    /// Appends a batch at the leader, once, even if an acknowledgement is lost.
    ///
    /// - Returns: The leader that has acknowledged the batch, and its offset.
    @discardableResult
    func append(
        batch numbers: Range<Int>, to topic: String, _ partition: Int = 0
    ) async throws -> (leader: UInt32, offset: Offset) {
        let producer = state.withLock { state in
            state.lastProducer += 1
            return state.lastProducer
        }
        return try await atLeader(of: topic, partition) { partition in
            let batch = BrokerFixture.batch(numbers)
            BatchHeader.number(
                batch.mutableBytes, producerID: producer, epoch: 0, baseSequence: 0)
            return (try server(of: partition), try await partition.append(batch).baseOffset)
        }
    }

    /// Makes a request at a server that does not lead a partition, and returns its fault.
    func faultOfFollower(
        of topic: String, _ request: (Partition) async throws -> Void
    ) async throws -> Fault {
        var fault: Fault?
        try await eventually("a server that does not lead \(topic) refuses") {
            let leader = try await leader(of: topic)
            let follower = try #require(running.first { $0.serverNumber != leader })
            do {
                // It may have been elected meanwhile.
                try await request(follower.partition(topic, 0))
            } catch {
                fault = error as? Fault
            }
            return fault != nil
        }
        return try #require(fault)
    }

    func close() async {
        let waiters = state.withLock { state in
            defer { state.lostChanges = [:] }
            return state.lostChanges.values.joined()
        }
        for waiter in waiters { waiter.wake(.failure(.stopping)) }
        for broker in state.withLock({ $0.brokers }).values { await broker.close() }
        // Their links refer to the cluster, which would keep all its disks until the tests end.
        state.withLock { $0.brokers = [:] }
    }

    /// The server that leads a partition.
    func leader(of topic: String, _ number: Int = 0) async throws -> UInt32 {
        var leader: UInt32?
        try await eventually("\(topic)-\(number) has a leader") {
            leader =
                state.withLock { $0.brokers }.first { _, broker in
                    // A server that does not know the topic yet does not lead it.
                    (try? broker.partition(topic, number))?.isLeading == true
                }?.key
            return leader != nil
        }
        return try #require(leader)
    }
}

/// Runs a test with a cluster, which is closed however the test ends.
func withCluster(
    _ count: Int, featureLevel: UInt16 = ClusterState.knownLevel, racks: [String] = [],
    changing change: @escaping @Sendable (inout BrokerSettings) -> Void = { _ in },
    _ body: (BrokerCluster) async throws -> Void
) async throws {
    let cluster = try await BrokerCluster(count, featureLevel: featureLevel, racks: racks, change)
    do {
        try await body(cluster)
    } catch {
        await cluster.close()
        throw error
    }
    await cluster.close()
}
