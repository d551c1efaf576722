// SPDX-License-Identifier: Apache-2.0

import Bytes
import CommitLog
import Faults
import NIOCore
import TestSupport
import Testing

@testable import Peers

@Suite("Frames between servers")
struct FrameReaderTests {
    private var golden: [UInt8] {
        get throws { try GoldenFiles("../Golden").bytes("content") }
    }

    @Test("are read and written as ever")
    func content() throws {
        let frames = try frames(in: golden)
        #expect(
            frames.map(\.kind) == [.refusal, .note, .call, .answer, .answer, .ping, .pong])
        let note = try Note(decoding: frames[1].payload)
        #expect(note == Note(kind: 0x0102, payload: Array("note".utf8)))
        let call = try Call(decoding: frames[2].payload)
        #expect(call == Call(id: 5, kind: 0x0304, payload: Array("call".utf8)))
        let answer = try Answer(decoding: frames[3].payload)
        #expect(answer == Answer(id: 5, result: .success(Array("answer".utf8))))
        let failure = try Answer(decoding: frames[4].payload)
        #expect(
            failure
                == Answer(
                    id: 6,
                    result: .failure(
                        Fault(.offsetOutOfRange, "gone", hint: "read on", validOffsets: 10..<20))))

        let written: [ByteBuffer] = [
            .frame(.refusal, Array("no".utf8)), .frame(.note, note.head, note.payload),
            .frame(.call, call.head, call.payload), .frame(.answer, answer.head, answer.payload),
            .frame(.answer, failure.head, failure.payload), .frame(.ping), .frame(.pong),
        ]
        #expect(try written.flatMap(\.array) == golden)
    }

    @Test("are the same in pieces of any size", arguments: [1, 2, 7, 8, 9, 10, 50])
    func pieces(size: Int) throws {
        let bytes = try golden
        var reader = FrameReader(payloadSizeMax: 100)
        var found: [Frame] = []
        for start in stride(from: 0, to: bytes.count, by: size) {
            found += try reader.frames(in: Array(bytes[start...].prefix(size)))
        }
        let whole = try frames(in: bytes)
        #expect(found.map(\.kind) == whole.map(\.kind))
        #expect(found.map(\.payload.array) == whole.map(\.payload.array))
    }

    @Test("with any bit turned are refused, or wait for more bytes")
    func flipped() throws {
        let bytes = ByteBuffer.frame(.note, [1, 2], Array(0..<50)).array
        for bit in 0..<(bytes.count * 8) {
            var changed = bytes
            changed[bit / 8] ^= 1 << UInt8(bit % 8)
            let read = Result { try frames(in: changed) }
            // A greater length is only known to be wrong once that many bytes are there.
            #expect((try? read.get())?.isEmpty ?? true)
        }
    }

    @Test("beyond the limit are refused before their payload arrives")
    func lengths() {
        var reader = FrameReader(payloadSizeMax: 100)
        let head: [UInt8] = [0, 0, 0, 101, 0, 0, 0, 0, 5]
        #expect(throws: FrameFlaw.length(101, max: 100)) { try reader.frames(in: head) }
        for protocolBytes in ["GET / HTTP/1.1\r\n", "POST /a HTTP/1.1\r\n"] {
            let flaw = #expect(throws: FrameFlaw.self) { try frames(in: Array(protocolBytes.utf8)) }
            #expect(flaw?.description == "received an HTTP request")
        }
    }

    @Test("of random bytes never trap, nor does their content")
    func random() {
        var random = SplitMix64(seed: 11)
        for _ in 0..<5000 {
            let size = Int.random(in: 0...80, using: &random)
            let bytes = (0..<size).map { _ in UInt8.random(in: 0...255, using: &random) }
            _ = try? frames(in: bytes)
            let payload = EntryBytes(copying: bytes)
            _ = try? Hello(decoding: payload)
            _ = try? Proof(decoding: payload)
            _ = try? Note(decoding: payload)
            _ = try? Call(decoding: payload)
            if let answer = try? Answer(decoding: payload) {
                let again = try? Answer(
                    decoding: EntryBytes(copying: answer.head + answer.payload))
                #expect(again == answer)
            }
        }
    }

    @Test("cut anywhere have no content that could be mistaken")
    func truncated() throws {
        for frame in try frames(in: golden) {
            let bytes = frame.payload.array
            for count in bytes.indices {
                let cut = EntryBytes(copying: Array(bytes[..<count]))
                switch frame.kind {
                case .call where count < 10:
                    #expect(throws: FrameFlaw.malformed("a call")) { try Call(decoding: cut) }
                case .note where count < 2:
                    #expect(throws: FrameFlaw.malformed("a note")) { try Note(decoding: cut) }
                case .answer where count < 9 || bytes[8] != 0:
                    #expect(throws: FrameFlaw.malformed("an answer")) { try Answer(decoding: cut) }
                default: break
                }
            }
        }
    }
}
