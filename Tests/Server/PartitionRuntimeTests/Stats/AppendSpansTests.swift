// SPDX-License-Identifier: Apache-2.0

import PartitionRuntime
import Records
import SimulatedDisk
import TestSupport
import Testing
import Traces

@Suite struct AppendSpansTests {
    private static let first = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
    private static let second = "00-1af7651916cd43dd8448eb211c80319c-c7ad6b7169203331-01"

    private func withPartition(
        on disk: GatedDisk, _ body: (Partition, SpanRecorder) async throws -> Void
    ) async throws {
        let server = try TestServer(disk)
        try await server.open("orders", partitionCount: 1)
        try await body(server.partition(0), server.manager.disk.traces)
        await server.close()
    }

    @Test func anAppendHasASpanForEachOfItsParts() async throws {
        try await withPartition(on: GatedDisk()) { partition, traces in
            let request = try #require(TraceContext(Self.first))
            _ = try await partition.append(Samples.batch(0..<3))
            _ = try await partition.append(Samples.batch(3..<5), trace: request)
            let spans = traces.spans(of: request.trace)
            #expect(spans.map(\.name) == ["queue", "append", "sync"])
            for span in spans {
                #expect(span.parent == request.span)
                #expect(span.duration >= 0)
                let attributes = Dictionary(uniqueKeysWithValues: span.attributes.map { ($0, $1) })
                #expect(attributes["messaging.destination.name"] == .text("orders"))
                #expect(attributes["messaging.destination.partition.id"] == .text("0"))
                #expect(attributes["messaging.batch.message_count"] == .number(2))
                #expect(attributes["messaging.cordwood.message.offset"] == .number(3))
            }
            #expect(spans[1].start == spans[0].start + spans[0].duration)
        }
    }

    @Test func aSyncLinksToTheOtherRequestsThatItServes() async throws {
        let disk = GatedDisk()
        try await withPartition(on: disk) { partition, traces in
            let requests = try [Self.first, Self.second].map { try #require(TraceContext($0)) }
            let before = disk.syncs.count
            let pending = try await disk.syncs.holding {
                let held = try partition.append(Samples.record(0))
                // The others come while it is being synced, and share the next sync.
                try await eventually("a sync has begun") { disk.syncs.count > before }
                return try [held]
                    + requests.map { try partition.append(Samples.record(1), trace: $0) }
            }
            for record in pending { _ = try await record.offset }
            let syncs = requests.flatMap { traces.spans(of: $0.trace) }.filter { $0.name == "sync" }
            #expect(syncs.map(\.links) == [[requests[1]], []])
        }
    }

    @Test func aRequestThatIsNotTracedHasNoSpans() async throws {
        try await withPartition(on: GatedDisk()) { partition, traces in
            let request = try #require(TraceContext(Self.first)).unsampled
            _ = try await partition.append(Samples.batch(0..<1), trace: request)
            _ = try await partition.append(Samples.record(1), trace: request).offset
            #expect(traces.spans(of: request.trace).isEmpty)
        }
    }
}
