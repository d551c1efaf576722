// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Disk
import Faults
import HostCore
import SimulatedDisk
import Testing

@Suite("The disk space reserved for a server's startup")
struct StartReserveTests {
    private let disk = SimulatedFileSystem(modelsPowerCuts: false)
    private let directory: DataDirectory
    private static let wholeSize: UInt64 = 1 << 20

    init() throws {
        try disk.createDirectory("/data")
        directory = try DataDirectory("/data", on: disk, newID: StoreID(rawValue: 7))
        _ = try directory.openJournal()
        try disk.open(directory.startReserve.path, .create)
            .write([UInt8](repeating: 1, count: Int(Self.wholeSize)), at: 0)
        takeAllSpace()
    }

    private func takeAllSpace() { disk.faults.capacity = disk.usedSpace }

    private var size: UInt64? { get throws { try disk.status(of: "/data/reserve.start")?.size } }

    private func write(_ count: Int, keeping keptSize: UInt64) throws(FileError) {
        let file = try disk.open("/data/large", .create)
        try directory.startReserve.makingRoom(keeping: keptSize) { () throws(FileError) in
            try file.write([UInt8](repeating: 1, count: count), at: 0)
        }
    }

    @Test("lasts for several startups, even if the disk fills up again after each write")
    func severalStarts() throws {
        for level in UInt16(4)..<9 {
            takeAllSpace()
            try directory.write(featureLevel: level)
            takeAllSpace()
            _ = try directory.openJournal()
        }
        let rest = try #require(try size)
        #expect(rest < Self.wholeSize)
        #expect(try directory.readFeatureLevel() == 8)
    }

    @Test("keeps its size while the file `reserve` has enough space")
    func reserveFirst() throws {
        disk.faults.capacity += 4096
        try disk.open("/data/reserve", .create).write([UInt8](repeating: 1, count: 4096), at: 0)
        try directory.write(featureLevel: 4)
        #expect(try disk.status(of: "/data/reserve") == nil)
        #expect(try size == Self.wholeSize)
    }

    @Test("shrinks no further than it is told for a write that never fits", arguments: [0, 5000])
    func floor(keptSize: Int) throws {
        let error = #expect(throws: FileError.self) {
            try write(2 << 20, keeping: UInt64(keptSize))
        }
        #expect(error?.reason == .noSpace)
        #expect(try size == (keptSize == 0 ? nil : UInt64(keptSize)))
    }

    @Test("keeps its size after other errors")
    func otherError() throws {
        #expect(throws: Fault.self) {
            try directory.startReserve.makingRoom { () throws(Fault) -> Void in
                throw Fault(.dataLoss, "damaged")
            }
        }
        #expect(try size == Self.wholeSize)
    }
}
