// SPDX-License-Identifier: Apache-2.0

import Completions
import Faults
import Records
import TestSupport
import Testing

@testable import MirrorCore

@Suite("Reading a source's topic for a comparison")
struct SourceTopicReaderTests {
    private let server = FakeServer(FuzzedSource(random: TestSeed.generator(), oddPercent: 0))

    /// Reads a partition while the clock stands still, and returns the number of Metadata requests.
    private func read(_ topic: String, partition: Int32 = 0) throws -> Int {
        let before = server.source.metadataCounts[[topic], default: 0]
        var result: Result<CommittedBatches, Fault>?
        let note: Completion<CommittedBatches> = { result = $0 }
        server.node.commands.readSource(of: topic, then: note) {
            $0.read(partition: partition, from: Offset(FuzzedSource.start), then: $1)
        }
        for _ in 0..<20 where result == nil { server.turn(after: 0) }
        _ = try #require(result).get()
        return server.source.metadataCounts[[topic], default: 0] - before
    }

    @Test("the reads of a topic share one Metadata response, which lists all partitions")
    func sharedMetadata() throws {
        defer { server.stop() }
        let counts = try (0..<100).map { try read("t1", partition: $0 % 2) }
        #expect(counts.reduce(0, +) == 1)
        #expect(try read("t2") == 1)
    }

    @Test("the metadata is read again after a second, so that a recreated topic is noticed")
    func expiry() throws {
        defer { server.stop() }
        #expect(try read("t1") == 1)
        server.turn(after: 1000)
        #expect(try read("t1") == 1)
    }

    @Test("a read that fails with the earlier metadata is repeated with new metadata")
    func newLeader() throws {
        defer { server.stop() }
        #expect(try read("t1") == 1)
        server.source.refusedComparisonCount = 1
        #expect(try read("t1") == 1)
        #expect(server.source.refusedComparisonCount == 0)
    }
}
