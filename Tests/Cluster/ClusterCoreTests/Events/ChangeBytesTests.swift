// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import Testing

@testable import ClusterCore

/// Neighboring fields have different values, so that a swap of two fields changes the bytes.
@Suite("The bytes of changes with optional parts")
struct ChangeBytesTests {
    private let topic = TopicID(high: 0, low: 5)
    private let pointName = PointName(number: 2, random: 3)

    @Test("changes of restore points are kinds 112 to 116")
    func restorePoints() {
        expectBytes(of: ClusterEvent(.found(token: 1)), "0170 0000000000000001")
        expectBytes(of: ClusterEvent(.announce(number: 2)), "0171 0000000000000002")
        expectBytes(
            of: ClusterEvent(.keep(.init(name: pointName, time: 4, oldestTime: 5), countMax: 6)),
            "0172 0000000000000002 0000000000000003 0000000000000004 0000000000000005 00000006")
        expectBytes(of: ClusterEvent(.dispute), "0173")
        expectBytes(of: ClusterEvent(.adopt(lastNumber: 7)), "0174 0000000000000007")
    }

    @Test("the steps of a restore are kinds 117 to 119")
    func restore() {
        let seed = Restoration.Seed(
            log: LogID(topic: topic, partition: 6), server: 7, assignment: 8, term: 9)
        var restoration = Restoration(
            source: StoreID(rawValue: 4), point: pointName, importsState: true, seeds: [seed])
        let head = "0175 00000001 \(idHex(4)) 0000000000000002 0000000000000003"
        let seeds = "00000001 \(idHex(5)) 00000006 00000007 00000008 0000000000000009 00"
        expectBytes(of: ClusterEvent(.begin(attempt: 1, restoration)), "\(head) 01 \(seeds)")
        restoration.importsState = false
        restoration.skipsMissing = true
        expectBytes(of: ClusterEvent(.begin(attempt: 1, restoration)), "\(head) 02 \(seeds)")

        expectBytes(
            of: ClusterEvent(.built(attempt: 1, seeds: [3, 4])),
            "0176 00000001 00000002 00000003 00000004")
        expectBytes(of: ClusterEvent(.finish(attempt: 1, imported: nil)), "0177 00000001 00")
        expectBytes(
            of: ClusterEvent(.finish(attempt: 1, imported: EventBytesTests.snapshot)),
            "0177 00000001" + EventBytesTests.snapshotBytes.dropFirst(2))
    }

    @Test("a loss has zeros in place of a missing keeper and of missing offsets")
    func lossWithoutKeeper() {
        let loss = ArchiveLoss(log: LogID(topic: topic, partition: 6), reason: "r")
        expectBytes(
            of: ClusterEvent(.findings([loss], intact: [])),
            """
            0178 00000001 \(idHex(5)) 00000006 000172 00000000 0000000000000000 0000000000000000
            0000000000000000 0000000000000000 00000000 00000000 00000000
            """)
    }

    @Test("a release that keeps the folder ends with 0")
    func release() {
        expectBytes(
            of: ClusterEvent(
                .ownership(.release(StoreID(rawValue: 4), hold: 3, deletesFolder: false))),
            "017a 08 \(idHex(4)) 00000003 00")
    }

    @Test("a schema change has the revisions that its proposer saw, or none")
    func schemas() throws {
        var registry = RegistryState()
        try registry.apply(SchemaChange(.configure(.init(level: .full)), of: "s", in: registry))
        try registry.apply(SchemaChange(.configure(.init(level: .full)), of: "", in: registry))
        func change(_ action: SchemaChange.Action) -> SchemaChange {
            SchemaChange(action, of: "s", in: registry)
        }
        let seen = "000173 01 0000000000000001 0000000000000002"
        let schema = StoredSchema(guid: 5, type: 6, text: [7, 8], references: [], metadata: "m")
        expectBytes(
            of: .schema(change(.register(version: 3, id: 4, schema: schema, isImported: true))),
            "0160 \(seen) 00000003 00000004 01 01 \(idHex(5)) 06 00000002 0708 00000000 00016d")
        expectBytes(
            of: .schema(change(.register(version: 3, id: 4, schema: nil, isImported: true))),
            "0160 \(seen) 00000003 00000004 01 00")
        let deletion = change(.delete(versions: [3], isPermanent: false))
        expectBytes(
            of: .schema(deletion.settled(in: registry, idsUpTo: 0)),
            "0161 000173 00 00 00000001 00000003")
        expectBytes(of: .schema(change(.configure(.init()))), "0162 \(seen) 00 00 00")
        expectBytes(
            of: .schema(change(.configure(.init(normalizes: false)))), "0162 \(seen) 00 01 00")
    }

    @Test("a mirror's stop has -1 for all partitions")
    func mirrors() {
        expectBytes(
            of: ClusterEvent(mirror: .stop(topic, MirrorStop(.overtaken, of: nil, at: 3, "r"))),
            "0185 \(idHex(5)) ffffffff 02 0000000000000003 00 000172 ffffffffffffffff")
        expectBytes(of: ClusterEvent(mirror: .setPaused("m", false)), "0181 00016d 00")
        expectBytes(
            of: ClusterEvent(
                mirror: .promote(topic, .init(isForced: false, gap: 2, sourceEnds: []))),
            "0187 \(idHex(5)) 00 0000000000000002 00000000")
    }

    @Test("a quota has one flag for each name of its subject")
    func quotas() {
        let quotas = [
            ClientQuota(QuotaSubject(user: "u"), .consumedBytes, limit: 4),
            ClientQuota(QuotaSubject(clientID: "c"), .consumedBytes, limit: 5),
        ]
        expectBytes(
            of: .access(.setQuotas(quotas)),
            "0147 00000002 01 000175 02 0000000000000004 02 000163 02 0000000000000005")
    }

    @Test("a kind that no family has is refused, whatever follows it")
    func unknownKinds() {
        let known: [ClosedRange<UInt8>] = [
            1...5, 16...26, 32...39, 48...57, 64...71, 80...80, 96...98, 112...120, 122...122,
            126...138, 140...141, 146...146, 150...150,
        ]
        for kind in UInt8.min...UInt8.max where !known.contains(where: { $0.contains(kind) }) {
            for size in 0..<40 {
                #expect(ClusterEvent([1, kind] + [UInt8](repeating: 0, count: size)) == nil)
            }
        }
    }
}
