// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

/// The bytes follow from the tables of `docs/internals/formats.md`.
@Suite("The files of a write-ahead log have their documented bytes")
struct WALGoldenTests {
    private let disk = SimulatedFileSystem()
    private let nonce: UInt64 = 0x1122_3344_5566_7788

    private func hex(_ bytes: some Sequence<UInt8>) -> String {
        bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    }

    @Test func batch() throws {
        var header = StoreHeader(
            group: 0, salt: 6, baseOffset: Offset(5), baseIndex: LogIndex(1), previous: nil,
            created: .none)
        header.generation = 7
        let content = Array("abc".utf8)
        var table: [UInt8] = []
        WALRecord(
            folder: "a", store: WALRecord.Store(header), position: 96, length: 3,
            checksum: CRC32C.checksum(content)
        ).append(to: &table)
        try WALBatch(
            file: disk.open("/0", .create), position: 0, nonce: nonce, sequence: 9, table: table,
            previousTable: [], contents: [content]
        ).run().get()
        let expected =
            "43574231d20523b7112233445566778800000000000000090000002b00000000"
            + "0001610000000000000005000000000000000600000000000000070000000000"
            + "00006000000003364b3fb7616263"
        #expect(
            hex(disk.contents("/0") ?? []) == expected
                + String(repeating: "0", count: 8192 - expected.count))
    }

    @Test func manifest() throws {
        try WALManifest(
            revision: 2, firstSequence: 9, fileSize: 8192,
            files: [WALManifest.Entry(number: 3, nonce: nonce)]
        ).write(to: disk.open("/manifest", .create))
        let fields =
            "4357574d00000001000000000000000200000000000000090000200000000001"
            + "000000031122334455667788"
        let slot = fields + String(repeating: "0", count: 8184 - fields.count) + "1c383447"
        #expect(hex(disk.contents("/manifest") ?? []) == slot + slot)
    }
}
