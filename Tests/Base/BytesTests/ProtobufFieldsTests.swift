// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@Suite("Fields of protobuf messages")
struct ProtobufFieldsTests {
    /// The fields 1, 2, 3 and 16, one of each wire type.
    private static let message: [UInt8] = [
        0x08, 0x96, 0x01, 0x12, 2, 7, 8, 0x19, 1, 2, 0, 0, 0, 0, 0, 0, 0x85, 0x01, 3, 0, 0, 1,
    ]

    @Test("each wire type is read") func whole() {
        let fields = Array(ProtobufFields(Self.message[...]))
        #expect(fields.map(\.number) == [1, 2, 3, 16])
        #expect(
            fields.map(\.value) == [
                .integer(150), .bytes([7, 8]), .integer(0x0201), .integer(0x0100_0003),
            ])
    }

    @Test("a truncated field, or a group, ends the fields") func invalid() {
        for count in 0..<Self.message.count {
            let whole = [3, 7, 16].count { $0 <= count }
            #expect(Array(ProtobufFields(Self.message.prefix(count))).count == whole)
        }
        #expect(Array(ProtobufFields([0x0b, 0x08, 1])).isEmpty)
    }
}
