// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Disk
import Faults
import Foundation
import PosixDisk
import Records
import Testing

/// Files that are removed while the broker runs.
@Suite("A broker whose files are taken away", .timeLimit(.minutes(10)))
struct LostFilesTests {
    /// Runs a test on a broker on the machine's disk, with a topic `logs` of two partitions with a
    /// record each.
    private func withBroker(_ body: (Broker, String) async throws -> Void) async throws {
        let root = FileManager.default.temporaryDirectory.path + "/cordwood-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: root) }
        let broker = try BrokerFixture.open(PosixFileSystem(), at: root + "/data") {
            $0.diskCriticalBytes = 0
        }
        do {
            _ = try await broker.createTopic("logs", partitionCount: 2, settings: [:])
            for number in 0..<2 {
                _ = try await broker.partition("logs", number).append(BrokerFixture.batch(0..<1))
            }
            try await body(broker, root)
        } catch {
            await broker.close()
            throw error
        }
        await broker.close()
    }

    /// Appends until an append is refused; returns the fault.
    private func refusal(of partition: Partition) async throws -> Fault {
        while true {
            do throws(Fault) {
                _ = try await partition.append(BrokerFixture.record(1)).offset
            } catch {
                return error
            }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    @Test("refuses everything once another directory stands in the place of its own")
    func directoryIsReplaced() async throws {
        try await withBroker { broker, root in
            // This has the same effect as another volume mounted over the directory.
            try FileManager.default.moveItem(atPath: root + "/data", toPath: root + "/old")
            try FileManager.default.createDirectory(
                atPath: root + "/data", withIntermediateDirectories: false)
            for number in 0..<2 {
                let fault = try await refusal(of: broker.partition("logs", number))
                #expect(fault.code == .storageFailed)
            }
            do throws(Fault) {
                _ = try await broker.createTopic("more", partitionCount: 1, settings: [:])
                Issue.record("a topic was created in a directory that is gone")
            } catch {
                #expect(error.message.contains(root + "/data is no longer"))
            }
            await #expect(throws: Fault.self) { try await broker.deleteTopic("logs") }
            // The new directory is not the broker's, so the broker must not write to it even when
            // it stops.
            await broker.close()
            let written = try FileManager.default.contentsOfDirectory(atPath: root + "/data")
            #expect(written == [])
        }
    }

    @Test("refuses records of a partition whose folder was removed, and takes those of others")
    func folderIsRemoved() async throws {
        try await withBroker { broker, root in
            let folders = root + "/data/partitions"
            let name = try #require(
                try FileManager.default.contentsOfDirectory(atPath: folders).first {
                    $0.hasSuffix("-1")
                })
            try FileManager.default.removeItem(atPath: folders + "/" + name)
            let fault = try await refusal(of: broker.partition("logs", 1))
            #expect(fault.code == .storageFailed)
            #expect(
                fault.message.contains("logs-1") && fault.message.contains("removed or replaced"))
            _ = try await broker.partition("logs", 0).append(BrokerFixture.batch(1..<2))
        }
    }

    @Test("lives in a directory that is a symbolic link")
    func directoryIsLink() async throws {
        let root = FileManager.default.temporaryDirectory.path + "/cordwood-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: root) }
        try FileManager.default.createDirectory(
            atPath: root + "/real", withIntermediateDirectories: true)
        try FileManager.default.createSymbolicLink(
            atPath: root + "/link", withDestinationPath: root + "/real")
        for incarnation in 0..<2 {
            let broker = try BrokerFixture.open(PosixFileSystem(), at: root + "/link") {
                $0.diskCriticalBytes = 0
            }
            if incarnation == 0 {
                _ = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
            }
            let partition = try broker.partition("logs", 0)
            _ = try await partition.append(BrokerFixture.batch(incarnation..<(incarnation + 1)))
            #expect(try await BrokerFixture.numbers(partition) == Array(0...incarnation))
            await broker.close()
        }
    }
}
