// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import Testing

@testable import ClusterCore

@Suite("The settings of consumer groups")
struct GroupConfigsTests {
    private let session = GroupConfigKey.sessionTimeout.rawValue
    private let interval = GroupConfigKey.heartbeatInterval.rawValue

    private func change(
        _ group: String, _ set: [String: String], reset: [String] = []
    ) throws -> GroupConfigChange {
        try GroupConfigChange(group: group, set: set, reset: reset)
    }

    private func expect(_ event: ClusterEvent, is golden: [String]) {
        let bytes = event.encoded
        #expect(Hexadecimal.text(bytes) == golden.joined())
        #expect(ClusterEvent(bytes) == event)
        #expect(bytes.indices.allSatisfy { ClusterEvent(Array(bytes[..<$0])) == nil })
    }

    @Test("a change is kind 80, and a snapshot is kind 53 only while a group has settings")
    func bytes() throws {
        let name = Hexadecimal.text(Array(session.utf8))
        let entry = "000167" + "0001001b\(name)" + "000436303030"
        let event = ClusterEvent.group(try change("g", [session: "+6000"]))
        expect(event, is: ["0150", entry, "00000000"])
        var state = ClusterState()
        state.apply(event)
        let emptyFields = String(repeating: "00", count: 86)
        expect(.state(state), is: ["0135", "0000000000000001", emptyFields, "00000001", entry])

        let reset = ClusterEvent.group(try change("g", [:], reset: [session]))
        expect(reset, is: ["0150", "000167", "0000", "00000001", "001b", name])
        state.apply(reset)
        #expect(ClusterEvent.state(state).encoded[1] == 48)
    }

    @Test("a change keeps other settings, and other spellings of the id")
    func merging() throws {
        var configs = GroupConfigs()
        try configs.apply(change("\u{e9}", [session: "6000"]))
        try configs.apply(change("e\u{301}", [session: "7000"]))
        try configs.apply(change("\u{e9}", [interval: "500"]))
        #expect(configs.value(.sessionTimeout, of: "\u{e9}") == 6000)
        #expect(configs.value(.sessionTimeout, of: "e\u{301}") == 7000)
        #expect(configs.value(.heartbeatInterval, of: "e\u{301}") == nil)
    }

    @Test("invalid ids, names and values are rejected")
    func validation() throws {
        for id in ["", String(repeating: "g", count: 70_000)] {
            #expect(throws: Fault.self) { try change(id, [session: "6000"]) }
        }
        for value in ["", "999", "1800001", "6s"] {
            #expect(throws: Fault.self) { try change("g", [session: value]) }
        }
        #expect(throws: Fault.self) { try change("g", [:], reset: ["color"]) }
        let slow = try change("g", [interval: "5000"])
        try slow.check(against: GroupConfigs()) { $0.shareDefault ?? "5001" }
        #expect(throws: Fault.self) {
            try slow.check(against: GroupConfigs()) { $0.shareDefault ?? "5000" }
        }
    }

    @Test("a share group starts at an end, or by a duration of ISO 8601")
    func shareStart() {
        let valid: [String: Int64] = [
            "P1D": 86_400_000, "PT90M": 5_400_000, "p1dt1h1m1.5s": 90_061_500, "PT0S": 0,
        ]
        for (text, age) in valid { #expect(ShareStart("by_duration:" + text) == .age(age)) }
        for text in [
            "", "P", "PT", "P1M", "P1DT", "P1T1H", "PT1", "-PT1H", "PT1.5H", "P99999999999999D",
        ] {
            #expect(ShareStart("by_duration:" + text) == nil, "\(text)")
        }
    }

    @Test("the backoff doubles up to its maximum, at any number of deliveries")
    func backoff() throws {
        var configs = GroupConfigs()
        try configs.apply(change("g", [GroupConfigKey.backoff.rawValue: "100000"]))
        let settings = ShareSettings(of: "g", in: configs)
        #expect(
            [1, 2, 3, .max].map(settings.backoff(afterDeliveries:)) == [
                100_000, 200_000, 300_000, 300_000,
            ])
    }

    @Test("at the limit of groups, existing ones can still change")
    func limit() throws {
        var configs = GroupConfigs()
        for number in 0..<GroupConfigs.groupsMax {
            try configs.apply(change("\(100_000 + number)", [session: "6000"]))
        }
        #expect(throws: Fault.self) { try configs.apply(change("new", [session: "6000"])) }
        try configs.apply(change("100000", [session: "7000"]))
        try configs.apply(change("100001", [:], reset: [session]))
        try configs.apply(change("new", [session: "6000"]))
    }
}
