// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import GroupCore
import Records
import Testing

@testable import MirrorCore

@Suite("The inventory of a source")
struct MirrorInventoryTests {
    private func position(
        source: Int64?, here: Int64?, isHeld: Bool = true, origin: MirrorOrigin? = nil,
        isImported: Bool = true, hasMembers: Bool = true, commitTime: Int64 = 1
    ) -> InventoryPosition {
        let stored = here.map {
            StoredPosition(
                topic: TopicID(high: 1, low: 1), partition: 0, offset: Offset($0), isHeld: isHeld,
                origin: origin, hasMembers: isHeld && hasMembers,
                commitTime: Timestamp(rawValue: commitTime))
        }
        return InventoryPosition(
            TopicPartition(topic: "t", partition: 0), source: source,
            here: stored.map { .stored($0) } ?? .missing, isImported: isImported)
    }

    private func inventory(_ position: InventoryPosition, isSelected: Bool = true, count: Int = 1)
        -> MirrorInventory
    {
        var inventory = MirrorInventory()
        inventory.groups = (0..<count).map { number in
            var group = InventoryGroup(
                id: "g\(number)", kind: .consumer, isSelected: isSelected, mirror: "old")
            group.positions = [position]
            return group
        }
        return inventory
    }

    private let origin = MirrorOrigin(Offset(100))

    @Test("a group has moved if the source has kept its offset, and conflicts otherwise")
    func states() {
        #expect(position(source: 100, here: 100, isHeld: false).state == .follows)
        #expect(position(source: 300, here: 100, isHeld: false).state == .behind)
        #expect(position(source: 300, here: nil).state == .behind)
        #expect(position(source: 300, here: nil, isImported: false).state == .leftOut)
        #expect(position(source: 100, here: 800, origin: origin).state == .moved)
        #expect(position(source: 300, here: 300, origin: origin).state == .moved)
        #expect(position(source: nil, here: 800).state == .moved)
        #expect(position(source: 300, here: 1000, origin: origin).state == .conflict)
        #expect(position(source: 300, here: 200, origin: origin).state == .conflict)
        #expect(position(source: 100, here: 50, origin: origin).state == .conflict)
        #expect(position(source: 100, here: 800).state == .conflict)
    }

    @Test("a confirmed position counts as moved until the source commits again")
    func confirmed() {
        let confirmed = MirrorOrigin(Offset(100), isConfirmed: true)
        #expect(position(source: 100, here: 50, origin: confirmed).state == .moved)
        #expect(position(source: 101, here: 50, origin: confirmed).state == .conflict)
    }

    @Test("a group that is ahead and does not run here may be a trial run, and is refused")
    func unconfirmed() throws {
        let stopped = position(source: 100, here: 800, origin: origin, hasMembers: false)
        let fault = try #require(inventory(stopped).refusal)
        #expect(fault.message.hasSuffix("from a trial run, its consumers would skip 700 records"))
        #expect(fault.hint?.contains("--group 'g0' --keep") == true)
        let unknownThere = inventory(position(source: nil, here: 800, hasMembers: false))
        #expect(unknownThere.refusal?.message.hasSuffix("the records before offset 800") == true)
    }

    @Test(
        "a confirmation covers the group's other partitions until the source's offset changes",
        arguments: [(Int64(100), InventoryPosition.State.moved), (800, .unconfirmed)])
    func laterPartitions(source: Int64, expected: InventoryPosition.State) {
        let confirmed = MirrorOrigin(Offset(100), isConfirmed: true)
        var group = InventoryGroup(id: "g", kind: .consumer, isSelected: true, mirror: "old")
        group.positions = [
            position(source: source, here: 800, origin: confirmed, hasMembers: false),
            position(source: 100, here: 300, origin: origin, hasMembers: false),
        ]
        group.extendConfirmation()
        #expect(group.state == expected)
    }

    @Test("a stopped group has moved if an operator says so, or if it can skip nothing")
    func stoppedGroups() {
        let confirmed = MirrorOrigin(Offset(100), isConfirmed: true)
        let positions = [
            position(source: 100, here: 800, origin: confirmed, hasMembers: false),
            position(source: 100, here: 100, origin: origin, hasMembers: false),
            position(source: nil, here: 0, hasMembers: false),
            position(source: 100, here: 800, origin: origin, isImported: false, hasMembers: false),
        ]
        #expect(positions.map(\.state) == [.moved, .moved, .moved, .moved])
    }

    @Test("a group without members runs here if it commits between two inventories")
    func localCommits() {
        func found(at time: Int64) -> MirrorInventory {
            inventory(
                position(
                    source: 100, here: 800, origin: origin, hasMembers: false, commitTime: time))
        }
        for (time, isRefused) in [(Int64(1), true), (2, false)] {
            var later = found(at: time)
            later.noteCommits(since: found(at: 1))
            #expect((later.refusal != nil) == isRefused)
        }
    }

    @Test("a refusal names the group, the harm and the remedy")
    func refusal() throws {
        let fault = try #require(
            inventory(position(source: 300, here: 1000, origin: origin)).refusal)
        #expect(
            fault.message
                == "group \"g0\" has offset 300 in t-0 at the source, and 1000 here, so its consumers would skip 700 records"
        )
        #expect(fault.hint?.contains("mirror sync old --group 'g0' --overwrite") == true)
        #expect(inventory(position(source: 300, here: 100, isHeld: false)).refusal != nil)
    }

    @Test("a group that has moved or is left out is named, but prevents no promotion")
    func warnings() {
        let moved = inventory(position(source: 100, here: 800, origin: origin))
        let omitted = inventory(
            position(source: 100, here: nil, isImported: false), isSelected: false)
        for found in [moved, omitted] { #expect(found.refusal == nil && found.warnings.count == 1) }
        #expect(inventory(position(source: 100, here: 100, isHeld: false)).warnings == [])
    }

    @Test("groups that have moved state the harm of a trial run, and hide no other warning")
    func movedGroups() {
        var found = inventory(position(source: 100, here: 800, origin: origin), count: 30)
        #expect(found.warnings[0].hasSuffix("trial run, its consumers skip 700 records"))
        found.groups[29].positions = [position(source: 100, here: nil, isImported: false)]
        #expect(found.warnings[0].hasPrefix("group \"g29\""))
    }

    @Test("the finished jobs of a share group are named, also if the source cannot count them")
    func finishedJobs() {
        func remarks(_ counts: [Int64?]) -> [String] {
            var group = InventoryGroup(id: "g", kind: .share, isSelected: true, mirror: "old")
            group.noteFinished(counts)
            return group.remarks
        }
        #expect(remarks([0, -3]) == [])
        #expect(remarks([5, 7]).first?.hasPrefix("has finished 12 offsets") == true)
        #expect(remarks([0, nil]).first?.hasPrefix("may have finished") == true)
    }

    @Test("a group that needs records from before the mirror's start time prevents a promotion")
    func cutOff() {
        var early = position(source: 10, here: 10, isHeld: false)
        early.note(omitted: 0..<10)
        #expect(early.state == .follows)
        early.note(omitted: 20..<50)
        var found = inventory(early)
        #expect(found.refusal == nil && found.warnings.first?.contains("offsets 20 to 49") == true)
        found.groups[0].hasStartTime = true
        #expect(found.refusal != nil)
    }

    @Test("a commit at the source between two inventories prevents a promotion")
    func commits() {
        let later = inventory(position(source: 216, here: 216, isHeld: false))
        for earlier in [
            inventory(position(source: 111, here: 111, isHeld: false)), MirrorInventory(),
        ] {
            var compared = later
            compared.noteCommits(since: earlier)
            #expect(compared.refusal?.message.contains("still commits in t-0") == true)
        }
        var idle = later
        idle.noteCommits(since: later)
        #expect(idle.refusal == nil)
    }

    @Test("refusals and warnings count the groups that they do not name")
    func limits() {
        let found = inventory(position(source: 300, here: 1000), count: 30)
        #expect(found.refusal?.message.hasSuffix("lists 25 more") == true)
        #expect(found.warnings.count == 21 && found.warnings[20].hasPrefix("10 more"))
    }

    @Test("a source with a schema registry is named while this cluster has no schemas")
    func schemas() {
        #expect(InventoryItem.schemas(sourceTopics: ["t"], here: RegistryState()) == [])
        let items = InventoryItem.schemas(sourceTopics: ["_schemas"], here: RegistryState())
        #expect(items.first?.consequence?.contains("schema import") == true)
    }
}
