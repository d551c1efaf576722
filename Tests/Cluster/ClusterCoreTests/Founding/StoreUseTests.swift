// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Testing

@Suite("The use of a store")
struct StoreUseTests {
    private static let store = StoreID(rawValue: 7)
    private static let id = TopicID(high: 1, low: 1)
    private static let setting = [TopicOverride(name: "retention.ms", value: "1")]

    private static let founding: [ClusterEvent] = [
        .access(.setMode(.enforce)),
        .topicCreated(id: id, name: "default", partitionCount: 1, settings: []),
        .server(.found(store: store, name: "a")), .server(.raiseFeatureLevel(to: 2)),
        .topic(.setDefaults(setting)),
        .topic(.create(id: id, name: "__cordwood_groups", partitions: [], settings: setting)),
        .server(.admit(store: store, name: "renamed", silent: nil)),
    ]

    private func isUsed(after events: [ClusterEvent]) -> Bool {
        var use = StoreUse(of: Self.store, bookTopic: "default")
        for event in events { use.add(event) }
        return use.isUsed
    }

    @Test("does not include what a server writes by itself")
    func unused() {
        #expect(!isUsed(after: []))
        #expect(!isUsed(after: Self.founding))
    }

    @Test("begins with any event of a user or another server, and never ends")
    func used() {
        let events: [ClusterEvent] = [
            .topicCreated(id: Self.id, name: "orders", partitionCount: 1, settings: []),
            .topic(.create(id: Self.id, name: "default", partitions: [], settings: Self.setting)),
            .topic(.configure(id: Self.id, set: Self.setting, reset: [])),
            .topicDeleted(id: Self.id), .partitionsAdded(id: Self.id, partitionCount: 2),
            .topic(.setDefaults(Self.setting)), .producerIDsReserved(upTo: 1000),
            .server(.admit(store: StoreID(rawValue: 8), name: "b", silent: nil)),
            .server(.found(store: StoreID(rawValue: 8), name: "b")),
            .access(.setMode(.enforce)), .access(.addRules([])), .access(.setQuotas([])),
            .access(.setCredentials(user: "bob", [], secret: [])), .state(ClusterState()),
        ]
        for event in events {
            #expect(isUsed(after: Self.founding + [event, Self.founding[3]]), "\(event)")
        }
    }
}
