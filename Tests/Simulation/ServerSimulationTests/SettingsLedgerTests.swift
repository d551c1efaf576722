// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@testable import ServerSimulation

@Suite("The oracle of topic settings")
struct SettingsLedgerTests {
    private let timeline = Timeline(ServersOptions())
    private let write = SettingsLedger.Write(topic: "t", name: "retention.ms", value: "5")

    private func state(retention: String) -> ClusterState {
        var state = ClusterState()
        state.apply(
            .topicCreated(
                id: TopicID(high: 1, low: 1), name: "t", partitionCount: 1,
                settings: [TopicOverride(name: "retention.ms", value: retention)]))
        return state
    }

    @Test("accepts a requested change, and refuses its repetition after the reply")
    func lostUpdate() {
        let ledger = SettingsLedger(timeline)
        ledger.begin(write, in: state(retention: "1"))
        ledger.check(from: state(retention: "1"), to: state(retention: "5"))
        ledger.acknowledge(write)
        #expect(timeline.failure == nil)
        ledger.check(from: state(retention: "7"), to: state(retention: "5"))
        #expect(timeline.failure == "retention.ms of t has changed to 5 without a request")
    }

    @Test("refuses a reply to a change that was not committed")
    func earlyReply() {
        let ledger = SettingsLedger(timeline)
        ledger.begin(write, in: state(retention: "1"))
        ledger.acknowledge(write)
        #expect(timeline.failure == "retention.ms of t was acknowledged, but not committed")
    }
}
