// SPDX-License-Identifier: Apache-2.0

import HostCore
import Records
import TestSupport
import Testing

@testable import MirrorCore

@Suite("Copying from sources that send less than they have, or stale metadata")
struct MirrorFetcherTests {
    private let source = FuzzedSource(random: TestSeed.generator(), oddPercent: 0)

    /// Runs a server for some seconds, and returns the distinct ends of its logs.
    private func ends(of server: FakeServer, step: Int64 = 50) -> Set<Int64> {
        for _ in 0..<250 { server.turn(after: step) }
        return Set(server.logs.values.map(\.end.rawValue))
    }

    /// The ends that a mirror reaches if the source ends at 21.
    private func ends(silent: Range<Int64>, step: Int64 = 50) -> Set<Int64> {
        let server = FakeServer(source)
        defer { server.stop() }
        source.end = 21
        source.silentOffsets = silent
        return ends(of: server, step: step)
    }

    @Test("last offsets without a batch are skipped", arguments: [3, 9] as [Int64])
    func emptyTail(start: Int64) { #expect(ends(silent: start..<21) == [21]) }

    @Test("offsets are not skipped if a later offset has a batch")
    func stalled() { #expect(ends(silent: 9..<15) == [9]) }

    @Test("offsets in the source's object storage are not skipped")
    func tiered() {
        source.localStart = 21
        #expect(ends(silent: 9..<21) == [9])
    }

    @Test("offsets are not skipped on the word of slow responses")
    func slow() { #expect(ends(silent: 9..<21, step: 3000) == [9]) }

    @Test("beside producers, each append has one step of bytes, and all partitions are copied")
    func paced() {
        let server = FakeServer(source)
        defer { server.stop() }
        server.backgroundPace = .yielding(stepSize: 1)
        source.end = 21
        #expect(ends(of: server) == [21])
        #expect(server.appendedCounts.max() == 1)
    }

    @Test("a former leader epoch in the metadata of an old source does not stop the copy")
    func staleEpoch() {
        let server = FakeServer(source)
        defer { server.stop() }
        source.end = 9
        #expect(ends(of: server) == [9])
        source.staleEpoch = 4
        source.end = 21
        // A damaged batch makes one partition check its source again.
        source.nextBatches = [TestBatch(base: 9, magic: 1)]
        #expect(ends(of: server) == [21])
    }
}
