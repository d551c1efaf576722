// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("The replay of the metadata log")
struct ClusterReplayTests {
    /// The records of a log, as its leader writes them.
    private struct MetadataLog {
        private(set) var records: [(key: [UInt8], value: [UInt8])] = []
        var leader: ClusterReplay

        init(growthMin: Int = 0) { leader = ClusterReplay(growthMin: growthMin) }

        @discardableResult
        mutating func write(key: [UInt8], value: [UInt8]) throws -> ClusterReplay.Applied? {
            records.append((key, value))
            return try leader.apply(key: key, value: value, at: Int64(records.count - 1))
        }

        @discardableResult
        mutating func write(
            _ event: ClusterEvent, _ request: ClusterEvent.RequestID? = nil
        ) throws -> ClusterReplay.Applied? {
            try write(key: request?.bytes ?? [], value: event.encoded)
        }

        @discardableResult
        mutating func writeSnapshot() throws -> ClusterReplay.Applied? {
            let snapshot = try #require(leader.makeSnapshot(sizeMax: .max))
            return try write(key: snapshot.key, value: snapshot.value)
        }

        /// Lets a server read the records from an offset on.
        func read(by server: inout ClusterReplay, from start: Int64) throws {
            for offset in max(start, server.next)..<Int64(records.count) {
                let (key, value) = records[Int(offset)]
                _ = try server.apply(key: key, value: value, at: offset)
            }
        }
    }

    private static let founding = ClusterEvent.server(
        .found(store: StoreID(rawValue: 101), name: "a"))
    private static let taking = ClusterEvent.server(.takeProducerIDs(1, count: 10))

    @Test("wants a snapshot once the log has grown enough since the last one")
    func growth() throws {
        var log = MetadataLog(growthMin: 10_000)
        try log.write(Self.founding)
        for _ in 0..<3 {
            var count = 0
            while !log.leader.wantsSnapshot {
                try log.write(Self.taking)
                count += 1
            }
            #expect((30...70).contains(count))
            #expect(try log.writeSnapshot() == nil)
            #expect(log.leader.snapshot == log.leader.next - 1)
        }
    }

    @Test("wants no snapshot before the log is four times as large as the last one")
    func growthOfLargeStates() throws {
        var log = MetadataLog()
        try log.write(Self.founding)
        for number in 0..<500 {
            try log.write(Self.taking, ClusterEvent.RequestID(rawValue: UInt128(number)))
        }
        try log.writeSnapshot()
        let size = try #require(log.records.last).value.count
        var written = 0
        while !log.leader.wantsSnapshot {
            try log.write(Self.taking)
            written += 200
        }
        #expect((3 * size...5 * size).contains(written))
    }

    @Test("makes no snapshot above the limit, and tries again when the log is twice as long")
    func tooLarge() throws {
        var log = MetadataLog()
        try log.write(Self.founding)
        #expect(log.leader.makeSnapshot(sizeMax: 10) == nil)
        log.leader.postponeSnapshot()
        var count = 1
        while !log.leader.wantsSnapshot {
            try log.write(Self.taking)
            count += 1
        }
        #expect((2...4).contains(count))
    }

    @Test("gives a repeated request its first answer, also if its event is gone")
    func repetition() throws {
        var log = MetadataLog()
        try log.write(Self.founding)
        let request = ClusterEvent.RequestID(rawValue: 7)
        #expect(try log.write(Self.taking, request)?.outcome == .producerIDs(0..<10))
        try log.writeSnapshot()
        var server = ClusterReplay(growthMin: 0)
        try log.read(by: &server, from: 2)
        #expect(server.state == log.leader.state)
        let applied = try server.apply(key: request.bytes, value: Self.taking.encoded, at: 3)
        #expect(applied?.outcome == .producerIDs(0..<10))
    }

    @Test(
        "leads to the same state from the first event and from any snapshot",
        arguments: 1...8 as ClosedRange<UInt64>)
    func compaction(seed: UInt64) throws {
        var source = EventSource(seed: seed)
        var log = MetadataLog()
        // The events alone, without any snapshot.
        var plain = ClusterState()
        func write() throws {
            let event = source.event(in: plain)
            let request = source.request()
            let outcome = plain.apply(event, request: request)
            #expect(try log.write(event, request)?.outcome.encoded == outcome.encoded)
        }
        /// A state without its revision, which counts snapshots as well.
        func content(_ state: ClusterState) -> ArraySlice<UInt8> {
            ClusterEvent.state(state).encoded.dropFirst(10)
        }
        // A server that is away from time to time, and one that never is.
        var (absent, present) = (ClusterReplay(growthMin: 0), ClusterReplay(growthMin: 0))
        var (ignored, jumps) = (0, 0)
        for _ in 0..<400 {
            try write()
            if source.number(1...12) == 1 {
                let snapshot = try #require(log.leader.makeSnapshot(sizeMax: .max))
                let isLate = source.number(1...3) == 1
                if isLate { try write() }
                let before = log.leader.snapshot
                try log.write(key: snapshot.key, value: snapshot.value)
                #expect((log.leader.snapshot == before) == isLate)
                if isLate { ignored += 1 }
            }
            guard source.number(1...20) == 1, let snapshot = log.leader.snapshot else { continue }
            try #require(content(log.leader.state) == content(plain))
            try log.read(by: &present, from: 0)
            try #require(present.state == log.leader.state)
            // Files may begin before the last snapshot, maybe with one that is to be ignored.
            let start = source.number(max(0, snapshot - 20)...snapshot)
            if start > absent.next { jumps += 1 }
            try log.read(by: &absent, from: start)
            try #require(absent.state == log.leader.state)
            var new = ClusterReplay(growthMin: 0)
            try log.read(by: &new, from: start)
            try #require(new.state == log.leader.state)
        }
        #expect(ignored > 0 && jumps > 0)
    }

    @Test("keeps the old state until a snapshot comes, and tells of the snapshot then")
    func missingEvents() throws {
        var log = MetadataLog()
        try log.write(Self.founding)
        var server = log.leader
        for _ in 0..<3 { try log.write(Self.taking) }
        let record = log.records[3]
        #expect(try server.apply(key: record.key, value: record.value, at: 3) == nil)
        #expect(server.lacksEvents && server.state.producerIDsEnd == 0)
        #expect(try log.writeSnapshot() == nil, "nothing is new to the leader")
        let snapshot = log.records[4]
        let applied = try server.apply(key: snapshot.key, value: snapshot.value, at: 4)
        #expect(applied?.outcome == .done)
        #expect(!server.lacksEvents && server.state == log.leader.state)
    }
}
