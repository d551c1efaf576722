// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import CommitLog
import Disk
import Faults
import HostCore
import Records
import SimulatedDisk
import Testing

/// A start, ``HostCore/StoreCheck`` and its repair over the damaged files of a standalone server.
@Suite("A standalone server that has lost files")
struct StoreLossTests {
    enum Harm: CaseIterable {
        case deleted, emptied, cut, flipped, older
    }

    private static let names = [
        "store.id", "deletions", "hardstate", "meta", "groups", "partitions",
    ]

    /// The directory after its first run, and after its second one.
    private let earlier: SimulatedFileSystem
    private let latest: SimulatedFileSystem
    private let producerID: Int64

    init() async throws {
        latest = try GroupFixture.disk(seed: 1)
        var broker = try await GroupFixture.open(latest)
        let topic = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        _ = try await broker.partition("logs", 0).append(BrokerFixture.batch(0..<1))
        _ = await GroupFixture.commit(broker, "readers", topic, [0: 1])
        await broker.close()
        earlier = latest.copy(seed: 2)
        broker = try await GroupFixture.open(latest)
        _ = try await broker.createTopic("gone", partitionCount: 1, settings: [:])
        try await broker.deleteTopic("gone")
        producerID = try await broker.allocateProducerID()
        _ = try await broker.createTopic("later", partitionCount: 1, settings: [:])
        _ = try await broker.partition("later", 0).append(BrokerFixture.batch(0..<1))
        _ = try await broker.partition("logs", 0).append(BrokerFixture.batch(1..<2))
        _ = await GroupFixture.commit(broker, "readers", topic, [0: 2])
        await broker.close()
    }

    /// The files at or below a path, and the directories, the innermost first.
    private func tree(_ path: String, on disk: SimulatedFileSystem) throws -> (
        files: [String], folders: [String]
    ) {
        guard let status = try disk.status(of: path) else { return ([], []) }
        guard status.kind == .directory else { return ([path], []) }
        let inner = try disk.list(path).map { try tree(path + "/" + $0, on: disk) }
        return (inner.flatMap(\.files), inner.flatMap(\.folders) + [path])
    }

    private func apply(_ harm: Harm, to name: String, on disk: SimulatedFileSystem) throws {
        let path = "/data/" + name
        let (files, folders) = try tree(path, on: disk)
        let main = files.filter { $0 == path || $0.hasSuffix(".store") }
        switch harm {
        case .cut: for file in main { disk.mutate(file) { $0.removeLast($0.count / 2) } }
        case .flipped:
            // The second record of the journal, the first frame of a store, the last digit of an id.
            let position = ["store.id": 48, "deletions": 3][name] ?? 130
            for file in main { disk.flipBit(file, at: position) }
        case .emptied where folders.isEmpty: disk.truncate(path, to: 0)
        case .emptied: for file in files { try disk.remove(file) }
        case .deleted, .older:
            for file in files { try disk.remove(file) }
            for folder in folders { try disk.removeDirectory(folder) }
            guard harm == .older else { return }
            let old = try tree(path, on: earlier)
            for folder in old.folders.reversed() { try disk.createDirectory(folder) }
            for file in old.files {
                try disk.open(file, .create).write(earlier.contents(file) ?? [], at: 0)
            }
        }
    }

    /// Starts the server and reads everything; `nil` if it reports a loss.
    private func content(of disk: SimulatedFileSystem) async throws -> [[Int]]? {
        let broker: Broker
        do {
            broker = try BrokerFixture.open(disk)
        } catch let fault as Fault {
            #expect(fault.message.contains("/data/"), "\(fault)")
            #expect(fault.advice?.contains("cordwood debug repair") == true, "\(fault)")
            return nil
        }
        var found: [[Int]]? = []
        do {
            _ = try await broker.groups.listGroups()
            found?.append(
                await GroupFixture.committed(broker, "readers", "logs", 1).map { Int($0) })
            for topic in broker.topics {
                let partition = try broker.partition(topic.name, 0)
                let start = partition.logStartOffset.rawValue
                found?.append(try await BrokerFixture.numbers(partition, from: start))
                _ = try await partition.append(BrokerFixture.batch(9..<10))
            }
        } catch is Fault {
            found = nil
        }
        await broker.close()
        return found
    }

    private func isSound(_ disk: SimulatedFileSystem) throws -> Bool {
        let check = try StoreCheck("/data", on: disk)
        return try check.losses.isEmpty
            && check.logs().allSatisfy { try $0.verify(on: disk).isSound }
    }

    private func repair(_ disk: SimulatedFileSystem) throws {
        let check = try StoreCheck("/data", on: disk)
        let damaged = try check.logs().filter { try !$0.verify(on: disk).isSound }
        #expect(check.lossesBeyondRepair.isEmpty)
        _ = try check.repair(newID: StoreID(rawValue: 99))
        for log in damaged { _ = try log.repair(on: disk) }
    }

    /// Expects the same content, or a report with which the check agrees and after which a repair works.
    private func expectNoSilentLoss(_ harms: [(String, Harm)]) async throws {
        let (disk, comment) = (latest.copy(seed: 3), Comment(rawValue: "\(harms)"))
        for (name, harm) in harms { try apply(harm, to: name, on: disk) }
        let wasSound = try isSound(disk)
        if let found = try await content(of: disk) {
            #expect(found == [[2], [0], [0, 1]], comment)
            // Only a full read finds a damaged frame without records.
            #expect(wasSound || harms.contains { $0.1 == .flipped }, comment)
            return
        }
        #expect(!wasSound, comment)
        try repair(disk)
        #expect(try isSound(disk), comment)
        let repaired = try await content(of: disk)
        #expect(repaired != nil, comment)
        if harms.allSatisfy({ !["meta", "groups", "partitions"].contains($0.0) }) {
            #expect(repaired == [[2], [0], [0, 1]], comment)
        }
    }

    @Test("reports the loss of any one, and works after a repair", arguments: names)
    func single(name: String) async throws {
        for harm in Harm.allCases { try await expectNoSilentLoss([(name, harm)]) }
    }

    @Test(
        "reports it also if the journal, or the id that its records belong to, is lost too",
        arguments: ["meta", "groups", "partitions"], ["hardstate", "store.id"])
    func pair(name: String, witness: String) async throws {
        for harm in [Harm.deleted, .older] {
            for second in [Harm.deleted, .flipped, .older] {
                try await expectNoSilentLoss([(name, harm), (witness, second)])
            }
        }
    }

    @Test(
        "applies the events after one that a repair has given up, and issues no producer id twice")
    func lostEvent() async throws {
        let store = "/data/meta/00000000000000000000.store"
        var batches: [Int] = []
        try SegmentDump.dump(path: store, on: latest) { item in
            if case .frame(_, let position, _?) = item { batches.append(Int(position)) }
        }
        // The reservation of producer ids precedes the last topic.
        latest.flipBit(store, at: batches[batches.count - 2] + 100)
        try repair(latest)
        let broker = try BrokerFixture.open(latest)
        #expect(broker.topics.map(\.name) == ["later", "logs"])
        #expect(try await broker.allocateProducerID() > producerID)
        await broker.close()
    }

    @Test(
        "neither founds a cluster nor counts as unused",
        arguments: [["groups"], ["meta", "groups", "partitions"]])
    func founding(names: [String]) throws {
        for name in names { try apply(.deleted, to: name, on: latest) }
        let store = try ServerStore("/data", on: latest)
        #expect(!store.isUnused(bookTopic: "default"))
        #expect(throws: Fault.self) { try store.found() }
    }
}
