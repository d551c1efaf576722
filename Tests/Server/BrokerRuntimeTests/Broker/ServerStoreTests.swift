// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Disk
import Faults
import Records
import Replication
import SimulatedDisk
import Testing

@testable import BrokerRuntime
@testable import ControlCore

@Suite("A store's place in its cluster")
struct ServerStoreTests {
    private let disk = SimulatedFileSystem()

    private var membership: StoreMembership {
        get throws { try #require(try ServerStore("/data", on: disk).membership) }
    }

    /// Starts the store's server, which may have itself recorded.
    private func start(asks: Bool) throws -> StartID {
        let store = try ServerStore("/data", on: disk)
        try store.beginStart()
        let membership = try #require(store.membership)
        if asks {
            try PeerTracker(context(of: store))
                .storeStartID(before: event(of: membership.start, server: membership.server))
        }
        return membership.start
    }

    /// Shows server 3 a state of its cluster with one of its starts.
    private func noteRecorded(_ start: StartID) throws {
        let store = try ServerStore("/data", on: disk)
        var state = ClusterState()
        state.apply(.server(.found(store: StoreID(rawValue: 7), name: "a")))
        state.apply(.server(.admit(store: StoreID(rawValue: 8), name: "b", silent: nil)))
        state.apply(.server(.admit(store: store.id, name: "c", silent: nil)))
        state.apply(event(of: start, server: 3))
        let context = context(of: store)
        context.publishViewChange(.state(state))
        try PeerTracker(context).connectToMembers()
    }

    private func context(of store: ServerStore) -> ControlContext {
        let identity = NodeIdentity(store: store.id, membership: store.membership)
        return ControlContext(
            ControlSettings(name: "c", identity: identity, layout: .clustered),
            directory: store.directory, now: BrokerClock.system.time, seed: 1)
    }

    private func event(of start: StartID, server: UInt32) -> ClusterEvent {
        let start = ServerStart(
            incarnation: start.incarnation, mark: start.mark, peersAddress: "c:1", grpcAddress: "",
            kafkaAddress: "", rack: "", release: "test", featureLevel: 0)
        return .server(.start(server, start))
    }

    private func write(_ lines: [String]) throws {
        let file = try disk.open("/data/cluster.id", .create)
        try file.write(Array(lines.joined(separator: "\n").utf8), at: 0)
        try file.sync()
    }

    @Test("keeps the starts that may be recorded, through crashes")
    func starts() throws {
        let cluster = StoreID(rawValue: 7)
        try ServerStore("/data", on: disk).join(cluster, as: 3)
        #expect(try membership.lineage.starts == [.admission])
        let first = try start(asks: true)
        #expect(first.incarnation == 1)
        for _ in 1...3 { _ = try start(asks: false) }
        let second = try start(asks: true)
        disk.crash()
        #expect(try membership.lineage.starts == [.admission, first, second])
        #expect(try membership.start == second && second.incarnation == 5)
        #expect(try membership.cluster == cluster && membership.server == 3)

        try noteRecorded(second)
        disk.crash()
        #expect(try membership.lineage.starts == [second])
        let third = try start(asks: false)
        #expect(third.incarnation == 6 && third.mark != second.mark)
        #expect(try membership.lineage.starts == [second])
    }

    @Test("is written on a full disk, in the room of the reserve")
    func fullDisk() throws {
        try ServerStore("/data", on: disk).found()
        let reserve = DataDirectory.reservePath(in: "/data")
        try disk.open(reserve, .create).write([UInt8](repeating: 0, count: 4096), at: 0)
        disk.faults.capacity = disk.usedSpace
        #expect(try start(asks: true).incarnation == 1)
        #expect(try disk.status(of: reserve) == nil)
        disk.faults.capacity = disk.usedSpace
        let fault = #expect(throws: Fault.self) { try start(asks: true) }
        #expect(fault?.code == .diskFull)
        #expect(try membership.start.incarnation == 1)
    }

    @Test("is read from files without a lineage")
    func earlier() throws {
        try ServerStore("/data", on: disk).found()
        try disk.remove("/data/cluster.id")
        let cluster = "6f0c6097eb69edca9268ee477d110cf6"
        try write(["cordwood-cluster-1", cluster, "2", "7", "1825c64c6502d2cf", ""])
        let last = StartID(incarnation: 7, mark: 0x1825_c64c_6502_d2cf)
        let known = try membership
        #expect(known.cluster.text == cluster && known.server == 2 && known.start == last)
        #expect(known.lineage.starts == [last])
        let next = try start(asks: true)
        #expect(next.incarnation == 8)
        #expect(try membership.lineage.starts == [last, next])
    }

    @Test(
        "is not guessed from a damaged file",
        arguments: [
            ["cordwood-cluster-2", "2", "7", "1"],
            ["cordwood-cluster-2", "2", "7", "1", "x"],
            ["cordwood-cluster-2", "2", "7", "1", "7 1", "6 1"],
            ["cordwood-cluster-1", "2", "7", "1", "7 1"],
            ["cordwood-cluster-3", "2", "7", "1", "7 1"],
        ])
    func damaged(lines: [String]) throws {
        try ServerStore("/data", on: disk).found()
        try disk.remove("/data/cluster.id")
        try write([lines[0], String(repeating: "0", count: 32)] + lines[1...])
        #expect(throws: Fault.self) { try ServerStore("/data", on: disk) }
    }
}
