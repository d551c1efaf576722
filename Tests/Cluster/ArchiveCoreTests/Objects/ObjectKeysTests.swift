// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import ClusterCore
import CommitLog
import Records
import Testing

@Suite("Object keys")
struct ObjectKeysTests {
    private let keys = ObjectKeys(of: ArchiveHarness.cluster)
    private let log = ArchiveHarness.id
    private let name = "0000000012-00000000000000000034-00000000000000ab"

    @Test(
        "the bucket key of a log's object has a fixed format, and can be parsed back",
        arguments: ObjectKeys.Kind.allCases)
    func objects(kind: ObjectKeys.Kind) {
        let object = ObjectReference(
            serial: .init(term: Term(12), sequence: 34), cluster: 7, random: 0xab)
        let key = "\(keys.cluster.text)/logs/\(log.topic.text)-3/\(name).\(kind)"
        #expect(ObjectKeys.key(of: object, kind, in: log) == key)
        #expect(keys.object(at: key, in: log) == object)
        #expect(ObjectKeys(of: StoreID(rawValue: 8)).object(at: key, in: log) == nil)
        #expect(keys.object(at: key, in: LogID(topic: log.topic, partition: 4)) == nil)
        #expect(LogID(text: log.text[...]) == log)
    }

    @Test("the bucket key of a restore point has a fixed format, and can be parsed back")
    func points() {
        let point = PointName(number: 34, random: .max)
        #expect(keys.point(point) == keys.points + "00000000000000000034-ffffffffffffffff")
        #expect(keys.pointName(in: keys.point(point)) == point)
    }

    @Test("bucket keys that other programs wrote are not parsed as objects or restore points")
    func foreign() {
        for other in [
            "", name, name + ".index", name + ".page.bak", name.uppercased() + ".page",
            "12-34-ab.page", "+" + name.dropFirst() + ".page", "old/" + name + ".page", "34-ab",
            String(repeating: "9", count: 30) + name.dropFirst(10) + ".page",
        ] {
            #expect(keys.object(at: keys.folder(of: log) + other, in: log) == nil)
            #expect(keys.pointName(in: keys.points + other) == nil)
        }
    }
}
