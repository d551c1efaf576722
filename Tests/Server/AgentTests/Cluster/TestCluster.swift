// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import CommitLog
import Faults
import Logging
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import Agent

/// Servers of a cluster in this process, with real connections on loopback and disks in memory.
///
/// Servers are numbered from 1. Each keeps its disk and its addresses when it ends, so that it can
/// start again.
actor TestCluster {
    private struct Location {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        let log = LogLines(level: .debug)
        var running: RunningNode?
        var gossip: ListenAddress?
        var peers: ListenAddress?
    }

    private var locations: [Int: Location] = [:]
    private let change: @Sendable (inout Settings) -> Void

    private init(_ change: @escaping @Sendable (inout Settings) -> Void) { self.change = change }

    /// Runs a test with a cluster of some servers, and ends them afterwards.
    ///
    /// - Parameter change: Changes the settings of every server.
    @discardableResult
    static func run<Value: Sendable>(
        _ count: Int, _ change: @escaping @Sendable (inout Settings) -> Void = { _ in },
        _ body: (TestCluster) async throws -> Value
    ) async throws -> Value {
        let cluster = TestCluster(change)
        do {
            for number in 1...count { try await cluster.start(number) }
            try await cluster.wait("all servers are connected") { cluster in
                for number in 1...count {
                    let servers = try await cluster.node(number).broker.servers
                    if servers.count(where: \.isConnected) < count { return false }
                }
                return true
            }
            let value = try await body(cluster)
            await cluster.end()
            return value
        } catch {
            await cluster.end()
            throw error
        }
    }

    // MARK: Servers

    /// Starts a server; the first time, server 1 founds the cluster and any other is admitted.
    ///
    /// - Parameter isMoved: Whether a server that starts again gets another address for the others.
    @discardableResult
    func start(_ number: Int, isMoved: Bool = false) async throws -> Node {
        let location = locations[number] ?? Location()
        locations[number] = location
        // A server that starts again needs a seed to be seen by gossip at once.
        let seeds = locations.values.compactMap(\.running)
        let change = change
        let running = try await RunningNode(
            "server-\(number)", seeds: seeds, on: location.disk, logger: location.log.logger
        ) { settings in
            if let gossip = location.gossip { settings.gossip.bind = gossip }
            let host = settings.gossip.bind?.host ?? "127.0.0.1"
            settings.listen.peersAddress =
                isMoved ? nil : location.peers
            if settings.listen.peersAddress == nil {
                settings.listen.peersAddress = ListenAddress(host: host, port: 0)
            }
            change(&settings)
        }
        locations[number]?.running = running
        locations[number]?.gossip = running.node.gossipAddress
        locations[number]?.peers = running.node.peersAddress
        #expect(running.node.broker.serverNumber == UInt32(number))
        return running.node
    }

    /// Ends a server as the death of its process does: the others lose their connections to it.
    func crash(_ number: Int) async {
        let running = locations[number]?.running
        locations[number]?.running = nil
        await running?.cut()
    }

    /// Shuts a server down as SIGTERM does.
    func stop(_ number: Int) async throws {
        let running = locations[number]?.running
        locations[number]?.running = nil
        try await running?.stop()
    }

    private func end() async {
        let running = locations.values.compactMap(\.running)
        locations = [:]
        await withTaskGroup { group in
            for node in running { group.addTask { await node.cut() } }
        }
    }

    /// A running server.
    func node(_ number: Int) throws -> Node { try #require(locations[number]?.running?.node) }

    /// The numbers of the running servers, ascending.
    var running: [Int] { locations.filter { $0.value.running != nil }.keys.sorted() }

    // MARK: Waiting

    /// Waits until a condition holds; a failure shows the newest lines of all logs.
    func wait(_ what: String, until holds: (TestCluster) async throws -> Bool) async throws {
        try await eventually(what, seen: await logs) { try await holds(self) }
    }

    private var logs: String {
        locations.sorted { $0.key < $1.key }.map { number, location in
            "the log of server \(number): \(location.log.tail(40))"
        }.joined(separator: "; ")
    }

    /// The server that leads a partition, once there is one.
    func leader(of topic: String, _ partition: Int = 0) async throws -> Int {
        var leader: Int?
        try await wait("\(topic)-\(partition) has a leader") { cluster in
            leader = await cluster.presentLeader(of: topic, partition)
            return leader != nil
        }
        return try #require(leader)
    }

    private func presentLeader(of topic: String, _ partition: Int) -> Int? {
        running.first { number in
            // A server that does not know the topic yet does not lead it.
            (try? node(number).broker.partition(topic, partition))?.isLeading == true
        }
    }

    /// Waits until a server shows all records of a partition up to an offset.
    func wait(for number: Int, toShow offset: Int64, of topic: String) async throws {
        try await wait("server \(number) shows \(topic) up to \(offset)") { cluster in
            let broker = try await cluster.node(number).broker
            return (try? broker.partition(topic, 0))?.highWatermark == Offset(offset)
        }
    }

    // MARK: Records

    /// Appends a record at the leader, as a client does: again if another server leads by then.
    ///
    /// A record that is repeated may be stored twice.
    func append(_ text: String, to topic: String) async throws {
        try await wait("\(topic) takes a record") { cluster in
            guard let leader = await cluster.presentLeader(of: topic, 0) else { return false }
            let partition = try await cluster.node(leader).broker.partition(topic, 0)
            do throws(Fault) {
                _ = try await partition.append(Record(value: Array(text.utf8))).offset
                return true
            } catch  where error.code == .notLeader {
                return false
            }
        }
    }

    /// The records of a partition that a server shows.
    func texts(of topic: String, on number: Int) async throws -> [String] {
        let partition = try node(number).broker.partition(topic, 0)
        var texts: [String] = []
        var offset = Offset.zero
        while offset < partition.highWatermark {
            let batches = try await partition.read(from: offset, bytesMax: 1 << 20)
            try batches.forEachBatch { bytes in
                for record in try RecordBatch.decode(bytes) where record.offset >= offset {
                    texts.append(String(decoding: record.value ?? [], as: UTF8.self))
                }
            }
            offset = batches.nextOffset
        }
        return texts
    }
}
