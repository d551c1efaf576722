// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Testing

@Suite("Ids that are canonically equivalent, but differ in their bytes")
struct SpellingTests {
    private let composed = "caf\u{e9}"
    private let decomposed = "cafe\u{301}"

    @Test("two groups keep their own offsets, also through a snapshot in parts")
    func offsets() {
        var driver = Driver()
        driver.commit(composed, to: 1)
        driver.commit(decomposed, to: 2)
        driver.commit("caff", to: 3)
        var records: [GroupRecord] = []
        var position: GroupCore.SnapshotPosition?
        repeat {
            let part = driver.core.snapshotRecords(from: position, countMax: 1)
            records += part.records
            position = part.next
        } while position != nil
        var restored = Driver(replaying: records)
        #expect(restored.offset(composed) == 1)
        #expect(restored.offset(decomposed) == 2)
        #expect(restored.delete(composed) == [nil])
        #expect(restored.offset(composed) == -1)
        #expect(restored.offset(decomposed) == 2)
    }

    @Test("two static members do not fence each other")
    func instances() {
        var driver = Driver()
        let members = driver.stableGroup(2, instances: [composed, decomposed])
        #expect(driver.heartbeat(as: members[0], 1, instance: composed) == nil)
        #expect(driver.heartbeat(as: members[1], 1, instance: decomposed) == nil)
    }

    @Test("members do not agree on two spellings of a protocol")
    func protocols() {
        var driver = Driver()
        driver.join(protocols: [composed])
        let second = driver.join(protocols: [decomposed])
        #expect(driver.joined(second)?.error == .inconsistentGroupProtocol)
    }
}
