// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Disk
import Faults
import HostCore
import RaftCore
import Records
import Replication
import SimulatedDisk
import Testing

@Suite("A data directory")
struct DataDirectoryTests {
    private let disk = SimulatedFileSystem()
    private static let id = "6f0c6097eb69edca9268ee477d110cf6"

    private func open(newID: UInt128 = 7) throws -> DataDirectory {
        _ = try DataDirectory.lock("/data", on: disk)
        return try DataDirectory("/data", on: disk, newID: StoreID(rawValue: newID))
    }

    private func write(_ text: String, to name: String) throws {
        try disk.createDirectory("/data")
        try disk.open("/data/" + name, .create).write(Array(text.utf8), at: 0)
    }

    private var storeIDText: String? {
        disk.contents("/data/store.id").map { String(decoding: $0, as: UTF8.self) }
    }

    @Test("the file store.id keeps its old format at feature levels that older releases support")
    func firstForm() throws {
        let first = "cordwood-store-1\n00000000000000000000000000000007\n"
        let directory = try open()
        #expect(storeIDText == first)
        try directory.write(featureLevel: 3)
        disk.crash()
        #expect(storeIDText == first)
        #expect(try open(newID: 8).storeID == StoreID(rawValue: 7))
        #expect(try open().readFeatureLevel() == 3)
    }

    @Test(
        "opening a data directory syncs the folders that a killed server has left unsynced",
        arguments: 1...8 as ClosedRange<UInt64>)
    func unsyncedFolder(seed: UInt64) throws {
        let disk = SimulatedFileSystem(seed: seed)
        for isFirst in [true, false] {
            _ = try DataDirectory.lock("/data", on: disk)
            _ = try DataDirectory("/data", on: disk, newID: StoreID(rawValue: 7))
            guard isFirst else { break }
            try disk.createDirectory("/data/partitions/new")
            disk.crashKeepingCache()
        }
        disk.crash()
        #expect(try disk.list("/data/partitions") == ["new"])
    }

    @Test(
        "a directory that a killed start has created outlasts a power cut after the next start",
        arguments: 1...8 as ClosedRange<UInt64>, ["/data", "/var/lib/data"])
    func unsyncedDirectory(seed: UInt64, path: String) throws {
        let disk = SimulatedFileSystem(seed: seed)
        try disk.createDirectory(path)
        disk.crashKeepingCache()
        _ = try DataDirectory.lock(path, on: disk)
        _ = try DataDirectory(path, on: disk, newID: StoreID(rawValue: 7))
        disk.crash()
        #expect(try disk.status(of: path + "/store.id") != nil)
    }

    @Test("removing a replica also deletes its subfolders and the old files kept during a rebuild")
    func removal() throws {
        let directory = try open()
        let folder = ReplicaFolder(topic: TopicID(high: 1, low: 2), partition: 0)
        for path in [folder.name + "/reset.new", folder.name + ".damaged/log"] {
            try disk.createDirectory("/data/partitions/" + path)
            try write("bytes", to: "partitions/\(path)/checkpoint")
        }
        #expect(try directory.partitions().known == [folder])
        #expect(try directory.partitions().strays == [])
        try directory.remove(folder)
        #expect(try disk.list("/data/partitions") == [])
    }

    @Test(
        "a cluster member refuses to open its Raft state file if the file is truncated",
        arguments: [128, 4089, 4096, 65_535])
    func cutJournal(size: Int) throws {
        let directory = try open()
        _ = try directory.openJournal()
        var membership = StoreMembership(cluster: StoreID(rawValue: 1), server: 2)
        membership.lineage.add(StartID(incarnation: 1, mark: 1))
        try directory.write(membership)
        _ = try directory.openJournal()
        disk.truncate("/data/hardstate", to: size)
        let fault = try #require(throws: Fault.self) {
            _ = try directory.openJournal()
        }
        #expect(DamagedStore(directory).isCause(of: fault))
    }

    @Test("a cluster member that has lost store.id treats its data directory as damaged")
    func lostID() throws {
        let directory = try open()
        let incarnation = NodeIdentity(store: directory.storeID).replica.incarnation
        try directory.openJournal().append([
            HardStateRecord(group: .metadata, incarnation: incarnation, state: HardState())
        ])
        try directory.write(StoreMembership(cluster: StoreID(rawValue: 1), server: 2))
        _ = try directory.openJournal()
        try disk.remove("/data/store.id")
        let other = try open(newID: 8)
        let fault = try #require(throws: Fault.self) { _ = try other.openJournal() }
        #expect(DamagedStore(other).isCause(of: fault))
    }

    @Test(
        "a server still detects damage after a crash while its damaged files are being moved aside")
    func replacement() throws {
        for calls in 1... {
            let disk = SimulatedFileSystem(seed: UInt64(calls))
            func open() throws -> DataDirectory {
                _ = try DataDirectory.lock("/data", on: disk)
                return try DataDirectory("/data", on: disk, newID: StoreID(rawValue: 7))
            }
            let directory = try open()
            var membership = StoreMembership(cluster: StoreID(rawValue: 1), server: 2)
            membership.lineage.add(StartID(incarnation: 1, mark: 1))
            try directory.write(membership)
            disk.crashAfter(calls: calls)
            let isComplete = (try? DamagedStore(directory).replace()) != nil
            disk.crash()
            disk.crashAfter(calls: nil)
            let again = try open()
            let fault = try #require(throws: Fault.self) {
                _ = try again.openJournal()
            }
            #expect(DamagedStore(again).isCause(of: fault))
            guard isComplete else { continue }
            #expect(again.storeID == DamagedStore(directory).successor.storeID)
            #expect(
                try disk.list(DamagedStore(directory).damagedFilesPath) == ["meta", "partitions"])
            return
        }
    }

    @Test("raising the feature level to 4 durably rewrites the file store.id in its new format")
    func secondForm() throws {
        try write("cordwood-store-1\n\(Self.id)\n", to: "store.id")
        try open().write(featureLevel: 4)
        disk.crash()
        #expect(storeIDText == "cordwood-store-2\n\(Self.id)\n4\n")
        #expect(try open().storeID.text == Self.id)
        #expect(try open().readFeatureLevel() == 4)
    }

    @Test("a data directory with an unknown feature level is refused and left unchanged")
    func higherLevel() throws {
        let level = ClusterState.knownLevel + 1
        try write("cordwood-store-2\n\(Self.id)\n\(level)\n", to: "store.id")
        let calls = disk.mutatingCalls
        let fault = #expect(throws: Fault.self) {
            try DataDirectory("/data", on: disk, newID: StoreID(rawValue: 7))
        }
        #expect(fault?.code == .unsupportedFormat)
        #expect(fault?.message.contains("feature level \(level)") == true)
        #expect(disk.mutatingCalls == calls)
    }

    @Test(
        "a data directory with a damaged store.id is refused, and the file is not overwritten",
        arguments: [
            "", "cordwood-store-1\n", "cordwood-store-1\nxyz\n", "cordwood-store-1\n\(id)\n4\n",
            "cordwood-store-2\n\(id)\n", "cordwood-store-2\n\(id)\n70000\n",
            "cordwood-store-3\n\(id)\n4\n",
        ])
    func damagedMark(text: String) throws {
        try write(text, to: "store.id")
        let fault = #expect(throws: Fault.self) { try open() }
        #expect(fault?.code == .dataDirectoryUnusable)
        #expect(storeIDText == text)
    }

    @Test("the files cluster.lost and cluster.promise survive a crash")
    func clusterFiles() throws {
        let directory = try open()
        #expect(try directory.readLostServers() == [] && directory.readPromise() == nil)
        try directory.writeLostServers([5, 2])
        try directory.write(promise: StoreID(rawValue: 9))
        disk.crash()
        #expect(try open().readLostServers() == [2, 5])
        #expect(try open().readPromise() == StoreID(rawValue: 9))
    }

    @Test("a data directory tells replica folders from stray files, and deletes a folder durably")
    func folders() throws {
        let directory = try open()
        let folders = [1, 4].map {
            ReplicaFolder(topic: TopicID(high: 1, low: 2), partition: 3, assignment: $0)
        }
        try directory.createFolders(folders)
        try write("x", to: "partitions/notes.txt")
        try write("x", to: "partitions/\(folders[0].name)/file")
        #expect(try Set(directory.partitions().known) == Set(folders))
        #expect(try directory.partitions().strays == ["notes.txt"])
        for _ in 0..<2 { try directory.remove(folders[0]) }
        disk.crash()
        #expect(try open().partitions().known == [folders[1]])
    }

    @Test(
        "a server writes nothing to its data directory once store.id is missing or has another id",
        arguments: [false, true])
    func replaced(byStore: Bool) throws {
        let disk = SimulatedFileSystem()
        let directory = try DataDirectory("/own", on: disk, newID: StoreID(rawValue: 10))
        try TopicDeletionCount().write(in: directory)
        for name in ["store.id", "deletions"] { try disk.remove("/own/" + name) }
        if byStore { _ = try DataDirectory("/own", on: disk, newID: StoreID(rawValue: 77)) }
        let names = try disk.list("/own")
        #expect(throws: Fault.self) { try TopicDeletionCount().write(in: directory) }
        #expect(throws: Fault.self) { try directory.write(featureLevel: 4) }
        #expect(try disk.list("/own") == names)
    }

    @Test("reading cluster.id raises the startup counter to the highest counter in the file")
    func lowerIncarnation() throws {
        let directory = try open()
        var membership = StoreMembership(cluster: StoreID(rawValue: 1), server: 2)
        membership.lineage.add(StartID(incarnation: 4, mark: 1))
        membership.start = StartID(incarnation: 0, mark: 1)
        try directory.write(membership)
        #expect(try directory.readMembership()?.start == StartID(incarnation: 4, mark: 1))
    }

    @Test("does not take an unreadable count of deletions for zero")
    func unreadableDeletions() throws {
        let directory = try open()
        try write("cordwood-deletions-1\n3\n9\n", to: "deletions")
        disk.faults.open = .always
        let fault = #expect(throws: Fault.self) { try TopicDeletionCount(in: directory) }
        #expect(fault?.code == .overloaded)
        disk.faults.open = .never
        #expect(try TopicDeletionCount(in: directory).termFloor == 9)
    }
}
