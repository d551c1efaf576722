// SPDX-License-Identifier: Apache-2.0

import Records
import TestSupport
import Testing

@testable import CommitLog

/// The payload of a state entry, and a term history that has such entries.
@Suite("The bytes of an archive's state")
struct StateGoldenTests {
    private func state(_ sequence: UInt64) -> ArchiveState {
        var manifest = ObjectReference(
            serial: .init(term: Term(5), sequence: sequence), cluster: 7, random: 0xabcd)
        manifest.describe([1, 2, 3])
        var state = ArchiveState(
            manifest: manifest, start: Offset(3),
            end: LogPosition(index: LogIndex(11), offset: Offset(40)),
            tailEnd: LogPosition(index: LogIndex(14), offset: Offset(45)))
        (state.tailSize, state.maxTimestamp) = (700, Timestamp(milliseconds: 900))
        state.prefixes = [
            .init(end: Offset(40), newestTime: Timestamp(milliseconds: 901), size: 6000)
        ]
        return state
    }

    private func check(_ name: String, _ bytes: [UInt8], recode: ([UInt8]) -> [UInt8]?) throws {
        let golden = try GoldenFiles("Files/states").text(name, orRewrite: bytes)
        #expect(GoldenFiles.text(bytes) == golden)
        #expect(GoldenPayload(golden).mismatches(of: bytes, recode: recode) == [])
        #expect(bytes.indices.allSatisfy { recode(Array(bytes[..<$0])) == nil })
        #expect(recode(bytes + [0]) == nil)
        for bit in 0..<bytes.count * 8 {
            var other = bytes
            other[bit / 8] ^= 1 << (bit % 8)
            #expect(recode(other) ?? other == other)
        }
    }

    @Test("in an entry are the same as ever") func payload() throws {
        try check("payload", state(1).payload) { ArchiveState(payload: $0)?.payload }
        func entry(at offset: Int64) -> LogEntry {
            LogEntry(.state, term: Term(5), baseOffset: Offset(offset), payload: state(1).payload)
        }
        try entry(at: 45).check()
        #expect(throws: FrameHeader.Flaw.self) { try entry(at: 44).check() }
    }

    @Test("in a term history are the same as ever") func termHistory() throws {
        var history = TermHistory()
        history.note(term: Term(5), index: LogIndex(10), offset: Offset(40))
        // Only the last two stay, and an older version does not count.
        for (index, sequence) in [(15, 1), (20, 2), (30, 3), (31, 2)] as [(UInt64, UInt64)] {
            history.noteState(StateEntry(index: LogIndex(index), payload: state(sequence).payload))
        }
        #expect(history.encoded[7] == 3 && history.states.map(\.index.rawValue) == [20, 30])
        try check("lineage", history.encoded) { TermHistory($0[...])?.encoded }
    }
}
