// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@Suite("The bytes of fields")
struct ByteCodableTests {
    private enum Kind: UInt8, ByteCodable {
        case create = 7
    }

    private func expect<Value: ByteCodable & Equatable>(
        _ value: Value, _ bytes: [UInt8], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        #expect(value.encoded == bytes, sourceLocation: sourceLocation)
        #expect(Value(decoding: bytes) == value, sourceLocation: sourceLocation)
        #expect(Value(decoding: bytes + [0]) == nil, sourceLocation: sourceLocation)
        for size in bytes.indices {
            #expect(Value(decoding: Array(bytes[..<size])) == nil, sourceLocation: sourceLocation)
        }
    }

    @Test("standard types have these bytes, and refuse fewer or more")
    func standardTypes() {
        expect(UInt16(258), [1, 2])
        expect(Int32(-2), [255, 255, 255, 254])
        expect(true, [1])
        expect(false, [0])
        expect("é", [0, 2, 0xc3, 0xa9])
        expect(UInt8?.some(5), [1, 5])
        expect(UInt8?.none, [0])
        expect([UInt16(3), 4], [0, 0, 0, 2, 0, 3, 0, 4])
        expect(UInt8(3)..<5, [3, 5])
        expect(Kind.create, [7])
    }

    @Test("invalid UTF-8, reversed bounds and unknown raw values are refused")
    func invalidValues() {
        #expect(String(decoding: [0, 1, 0xff]) == nil)
        #expect(Range<UInt8>(decoding: [5, 3]) == nil)
        #expect(Kind(decoding: [8]) == nil)
    }

    @Test("a count or a size beyond the remaining bytes is refused")
    func excessiveCounts() {
        let bytes: [UInt8] = [255, 255, 255, 255, 1]
        #expect([UInt64](decoding: bytes) == nil)
        var reader = ByteReader(bytes)
        #expect(throws: ByteReader.Malformed.self) { try reader.readSized() }
    }

    @Test("a list can have a narrower count, or none")
    func lists() throws {
        var bytes: [UInt8] = []
        bytes.write([UInt16(1)], countedBy: UInt8.self)
        bytes.write(sized: [2])
        bytes.write(toEnd: [UInt8(3), 4])
        #expect(bytes == [1, 0, 1, 0, 0, 0, 1, 2, 3, 4])
        var reader = ByteReader(bytes)
        #expect(try reader.read(countedBy: UInt8.self) == [UInt16(1)])
        #expect(try reader.readSized() == [2])
        #expect(try reader.readToEnd() == [UInt8(3), 4])
    }

    @Test("a trailing field may be absent, but not truncated")
    func trailingFields() throws {
        var bytes: [UInt8] = []
        bytes.write(trailing: UInt16?.some(1))
        bytes.write(trailing: UInt16?.none)
        var reader = ByteReader(bytes)
        #expect(try reader.readTrailing(UInt16.self) == 1)
        #expect(try reader.readTrailing(UInt16.self) == nil)
        reader = ByteReader([1])
        #expect(throws: ByteReader.Malformed.self) { try reader.readTrailing(UInt16.self) }
    }

    @Test("only the strict reads refuse a flag of 2 or a negative number")
    func strictReads() {
        #expect(Bool(decoding: [2]) == true)
        #expect(Int16?(decoding: [2, 255, 255]) == .some(-1))
        var reader = ByteReader([2, 2, 255, 255])
        #expect(throws: ByteReader.Malformed.self) { try reader.readStrictBool() }
        #expect(throws: ByteReader.Malformed.self) { try reader.readStrictOptional() as Int16? }
        #expect(reader.remainingCount == 2)
        #expect(throws: ByteReader.Malformed.self) { try reader.readNonNegative(Int16.self) }
    }

    @Test("looking at the next field consumes nothing")
    func lookingAhead() throws {
        var reader = ByteReader([7, 8])
        #expect(reader.isNext(Kind.self))
        try reader.expect(Kind.create)
        #expect(!reader.isNext(Kind.self))
        #expect(throws: ByteReader.Malformed.self) { try reader.expect(UInt8(9)) }
    }
}
