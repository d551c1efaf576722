// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import ClusterCore
import Testing

@Suite("The bytes of an event")
struct EventBytesTests {
    static let id = TopicID(high: 0x0011_2233_4455_6677, low: 0x8899_aabb_ccdd_eeff)
    static let store = StoreID(rawValue: 0x0011_2233_4455_6677_8899_aabb_ccdd_eeff)
    static let idBytes = "00112233445566778899aabbccddeeff"
    static let override = TopicOverride(name: "durability", value: "os")
    static let settings = "0001" + "000a6475726162696c697479" + "00026f73"
    static let start = ServerStart(
        incarnation: 7, mark: 0xfeed, peersAddress: "a:8402", grpcAddress: "a:8400",
        kafkaAddress: "", rack: "r1", release: "1.0", featureLevel: 2)
    static let startBytes =
        "0000000000000007" + "000000000000feed" + "0006613a38343032" + "0006613a38343030" + "0000"
        + "00027231" + "0003312e30" + "0002"
    static let twoSets =
        "00000002" + "00000002" + "00000001" + "00000003" + "00000000"
        + "00000001" + "00000002" + "00000001" + "00000001"

    /// The stored form of each kind of event, which every later version must read.
    static let golden: [(ClusterEvent, String)] = [
        (
            .topicCreated(id: id, name: "logs", partitionCount: 3, settings: [override]),
            "0101" + idBytes + "00046c6f6773" + "00000003" + settings
        ),
        (.topicConfigured(id: id, settings: []), "0102" + idBytes + "0000"),
        (.topicDeleted(id: id), "0103" + idBytes),
        (.partitionsAdded(id: id, partitionCount: 12), "0104" + idBytes + "0000000c"),
        (.producerIDsReserved(upTo: 2000), "0105" + "00000000000007d0"),
        (.server(.found(store: store, name: "a")), "0110" + idBytes + "000161"),
        (
            .server(.admit(store: store, name: "a", silent: nil)),
            "0111" + idBytes + "000161" + "00000000"
        ),
        (
            .server(.admit(store: store, name: "", silent: 9)),
            "0111" + idBytes + "0000" + "00000009"
        ),
        (.server(.start(3, start)), "0112" + "00000003" + startBytes),
        (.server(.setMode(3, .draining)), "0113" + "00000003" + "02"),
        (.server(.remove(3)), "0114" + "00000003"),
        (.server(.takeProducerIDs(3, count: 1000)), "0115" + "00000003" + "000003e8"),
        (.server(.filesAreGone(3, of: [id])), "0116" + "00000003" + "00000001" + idBytes),
        (.server(.raiseFeatureLevel(to: 258)), "0117" + "0102"),
        (.server(.giveUp([2, 3])), "0118" + "00000002" + "00000002" + "00000003"),
        (
            .topic(
                .create(
                    id: id, name: "logs",
                    partitions: [
                        ReplicaSet(voters: [1, 3]), ReplicaSet(voters: [2], learners: [1]),
                    ], settings: [override])),
            "0120" + idBytes + "00046c6f6773" + twoSets + settings
        ),
        (
            .topic(
                .addPartitions(
                    id: id, first: 5,
                    partitions: [
                        ReplicaSet(voters: [1, 3]), ReplicaSet(voters: [2], learners: [1]),
                    ])),
            "0121" + idBytes + "00000005" + twoSets
        ),
        (
            .topic(.place(id: id, partition: 4, assignment: 6, ReplicaSet(voters: [2]))),
            "0122" + idBytes + "00000004" + "00000006" + "00000001" + "00000002" + "00000000"
        ),
        (
            .topic(.settle(id: id, partition: 4, assignment: 6)),
            "0123" + idBytes + "00000004" + "00000006"
        ),
        (
            .topic(.configure(id: id, set: [override], reset: ["a"])),
            "0124" + idBytes + settings + "00000001" + "000161"
        ),
        (
            .topic(.reassign(id: id, partition: 1, assignment: 2, ReplicaSet(voters: [3]))),
            "0127" + idBytes + "00000001" + "00000002" + "0000000100000003" + "00000000"
        ),
        (
            .server(
                .setThrottles([
                    Throttle(server: 2, kind: .leader, bytesPerSecond: 258),
                    Throttle(server: 0, kind: .follower, bytesPerSecond: nil),
                ])),
            "0119" + "00000002" + "000000020101" + "0000000000000102" + "000000000200"
        ),
        (.topic(.setDefaults([override])), "0125" + settings),
        (.topic(.delete(id: id, lastTerm: 258)), "0126" + idBytes + "0000000000000102"),
        (
            .access(.addRules([rule, AccessRule(.deny, "*", .all, on: .cluster, .literal("c"))])),
            "0140" + "00000002" + ruleBytes + "02" + "00012a" + "02" + "04" + "00" + "000163"
                + "00012a"
        ),
        (
            .access(.addRules([groupRule])),
            "0140" + "00000001" + "02" + "000747726f75703a67" + "03" + "02" + "03" + "000174"
                + "00012a"
        ),
        (.access(.removeRules([rule])), "0141" + "00000001" + ruleBytes),
        (.access(.setMode(.enforce)), "0142" + "02"),
        (
            .access(.setCredentials(user: "u", [credential], secret: secret)),
            "0143" + "000175" + String(repeating: "5e", count: 32) + "01" + credentialBytes
        ),
        (.access(.removeCredentials(user: "u", nil)), "0144" + "000175" + "00"),
        (.access(.removeCredentials(user: "u", .sha512)), "0144" + "000175" + "02"),
        (.access(.refuseKey(key)), "0145" + keyBytes),
        (.access(.acceptKey(key.fingerprint)), "0146" + String(repeating: "f1", count: 32)),
        (
            .access(
                .setQuotas([
                    quota, ClientQuota(QuotaSubject(address: "*"), .connections, limit: 0),
                ])),
            "0147" + "00000002" + quotaBytes + "04" + "00012a" + "03" + "0000000000000000"
        ),
        (
            .state(ClusterState()),
            "0130" + String(repeating: "00", count: 38) + "0000"
                + String(repeating: "00000000", count: 4)
        ),
        (.state(snapshot), snapshotBytes),
        (.state(snapshotWithAccess), snapshotWithAccessBytes),
        (.state(snapshotWithTerms), snapshotWithTermsBytes),
    ]

    /// A state with a topic that was created between two deletions.
    static let snapshotWithTerms: ClusterState = {
        var state = ClusterState()
        var start = Self.start
        start.featureLevel = 4
        state.apply(.server(.found(store: store, name: "a")))
        state.apply(.server(.start(1, start)))
        state.apply(.server(.raiseFeatureLevel(to: 4)))
        let gone = TopicID(high: 0, low: 9)
        for lastTerm in [1, 32] as [UInt64] {
            state.apply(.topicCreated(id: gone, name: "u", partitionCount: 1, settings: []))
            state.apply(.topic(.delete(id: gone, lastTerm: lastTerm)))
            state.apply(.server(.filesAreGone(1, of: [gone])))
            state.apply(.topicCreated(id: id, name: "t", partitionCount: 1, settings: []))
        }
        return state
    }()

    static let snapshotWithTermsBytes = [
        "0132", "000000000000000a", idBytes, "00000001", "0004", "0000000000000000", "0000",
        // Servers
        "00000001", "00000001", idBytes, "000161", "00", "0000000000000000", "0000000000000000",
        "01", String(startBytes.dropLast(4)), "0004",
        // Topics
        "00000001", idBytes, "000174", "0000",
        "00000001", "00000001", "00000001", "00000001", "00000001", "01",
        // No deletions, answers or access
        "00000000", "00000000",
        "0000000000000000", "00", "00000000", "00000000", "00", "00000000", "00000000",
        // The floor, and the topic's initial term
        "0000000000000030", "0000000000000011",
    ].joined()

    static let groupRule = {
        var rule = AccessRule(.deny, "Group:g", .read, on: .topic, .prefixed("t"))
        rule.isForGroup = true
        return rule
    }()
    static let rule = AccessRule(
        .allow, "bob", .read, on: .topic, .prefixed("o"), from: "10.0.0.0/8")
    static let ruleBytes =
        "03" + "0003626f62" + "03" + "02" + "01" + "00016f" + "000a31302e302e302e302f38"
    static let secret = Array(repeating: 0x5e as UInt8, count: 32)
    static let credential = ScramCredential(
        mechanism: .sha256, iterations: 4096, salt: Array(repeating: 0xaa, count: 8),
        storedKey: Array(repeating: 0xbb, count: 32), serverKey: Array(repeating: 0xcc, count: 32))
    static let credentialBytes =
        "01" + "00001000" + "08" + String(repeating: "aa", count: 8)
        + String(repeating: "bb", count: 32) + String(repeating: "cc", count: 32)
    static let key = AccessState.RefusedKey(
        fingerprint: Array(repeating: 0xf1, count: 32), note: "n")
    static let keyBytes = String(repeating: "f1", count: 32) + "00016e"

    static let quota = ClientQuota(
        QuotaSubject(user: "u", clientID: "c"), .consumedBytes, limit: 258)
    static let quotaBytes = "03" + "000175" + "000163" + "02" + "0000000000000102"

    /// A state without a cluster, and with everything that access consists of.
    static let snapshotWithAccess: ClusterState = {
        var state = ClusterState()
        for change: AccessChange in [
            .addRules([rule]), .setMode(.watch),
            .setCredentials(user: "u", [credential], secret: secret), .refuseKey(key),
            .setQuotas([quota]),
        ] {
            state.apply(.access(change))
        }
        return state
    }()

    static let snapshotWithAccessBytes =
        "0131" + "0000000000000005" + String(repeating: "00", count: 30) + "0000"
        + String(repeating: "00000000", count: 4)
        + "0000000000000005" + "01" + "00000001" + ruleBytes
        + "00000001" + "000175" + "01" + credentialBytes
        + "20" + String(repeating: "5e", count: 32) + "00000001" + keyBytes
        + "00000001" + quotaBytes

    /// A state with something in each of its lists.
    static let snapshot: ClusterState = {
        var state = ClusterState()
        state.apply(.topicCreated(id: id, name: "t", partitionCount: 1, settings: [override]))
        let gone = TopicID(high: 0, low: 9)
        state.apply(.topicCreated(id: gone, name: "u", partitionCount: 1, settings: []))
        state.apply(.server(.found(store: store, name: "a")))
        state.apply(.server(.start(1, start)))
        state.apply(.server(.admit(store: StoreID(rawValue: 5), name: "b", silent: nil)))
        state.apply(.server(.takeProducerIDs(2, count: 10)))
        state.apply(.topicDeleted(id: gone))
        state.apply(
            .topic(.place(id: id, partition: 0, assignment: 1, ReplicaSet(voters: [2]))))
        state.apply(.topic(.setDefaults([override])))
        for (request, event) in [
            (1 as UInt128, ClusterEvent.server(.setMode(1, .maintenance))),
            (2, .server(.admit(store: store, name: "a", silent: nil))),
            (3, .server(.takeProducerIDs(2, count: 1))), (4, .server(.remove(9))),
        ] {
            _ = state.apply(event, request: ClusterEvent.RequestID(rawValue: request))
        }
        return state
    }()

    static let snapshotBytes =
        "0130" + "000000000000000d" + idBytes + "00000002" + "0000" + "000000000000000b" + settings
        // Servers
        + "00000002"
        + "00000001" + idBytes + "000161" + "01" + "0000000000000000" + "0000000000000000"
        + "01" + startBytes
        + "00000002" + "00000000000000000000000000000005" + "000162" + "00"
        + "000000000000000a" + "000000000000000b" + "00"
        // Topics, of which the partition moves from server 1 to 2
        + "00000001" + idBytes + "000174" + settings
        + "00000001" + "00000002" + "00000002"
        + "00000002" + "00000002" + "01" + "00000001" + "00000001" + "03"
        + "00000001" + "00000001" + "00000001" + "00000000"
        // Deletions
        + "00000001" + "00000000000000000000000000000009" + "00000002" + "00000001" + "00000002"
        // Answers
        + "00000004"
        + "00000000000000000000000000000001" + "00"
        + "00000000000000000000000000000002" + "01" + "00000001"
        + "00000000000000000000000000000003" + "02" + "000000000000000a" + "000000000000000b"
        + "00000000000000000000000000000004" + "03" + "03fb" + "001b"
        + Hexadecimal.text("the cluster has no server 9".utf8)

    @Test("are these, and give the event again", arguments: golden.indices)
    func goldenBytes(_ number: Int) {
        let (event, hex) = Self.golden[number]
        #expect(Hexadecimal.text(event.encoded) == hex)
        #expect(ClusterEvent(event.encoded) == event)
    }

    @Test("are refused where they were cut, are too many, or of another version")
    func refusals() {
        for (event, _) in Self.golden {
            let bytes = event.encoded
            for count in bytes.indices { #expect(ClusterEvent(Array(bytes[..<count])) == nil) }
            #expect(ClusterEvent(bytes + [0]) == nil)
            #expect(ClusterEvent([2] + bytes.dropFirst()) == nil)
        }
        for kind in [0, 6, 15, 24, 31, 39, 47, 49, 51, 63, 71, 255] as [UInt8] {
            #expect(ClusterEvent([1, kind]) == nil)
        }
        #expect(ClusterEvent([1, 5, 0xff, 0, 0, 0, 0, 0, 0, 0]) == nil, "a negative producer id")
    }

    @Test("of random events give the same events")
    func randomEvents() {
        var source = EventSource(seed: 1)
        for _ in 0..<5000 {
            let event = source.anyEvent()
            #expect(ClusterEvent(event.encoded) == event)
        }
    }

    @Test("with changed bits are refused or are another event, which does no harm")
    func changedBits() {
        var generator = SplitMix64(seed: 2)
        for (event, _) in Self.golden {
            for _ in 0..<150 {
                var bytes = event.encoded
                for _ in 0..<Int.random(in: 1...3, using: &generator) {
                    bytes[Int.random(in: 2..<bytes.count, using: &generator)] ^=
                        1 << UInt8.random(in: 0...7, using: &generator)
                }
                guard let read = ClusterEvent(bytes) else { continue }
                #expect(ClusterEvent(read.encoded) == read)
                for start in [ClusterState(), Self.snapshot] {
                    var state = start
                    state.apply(read)
                    state.apply(.server(.takeProducerIDs(1, count: 9)))
                }
            }
        }
    }

    @Test("of a request id are the key of its record")
    func requestID() {
        let id = ClusterEvent.RequestID(rawValue: Self.store.rawValue)
        #expect(Hexadecimal.text(id.bytes) == Self.idBytes)
        #expect(ClusterEvent.RequestID(id.bytes) == id)
        #expect(ClusterEvent.RequestID([]) == nil)
        #expect(ClusterEvent.RequestID(id.bytes + [0]) == nil)
    }

    @Test("of a store's id are 32 digits")
    func storeID() {
        #expect(Self.store.text == Self.idBytes)
        #expect(StoreID(text: Self.idBytes) == Self.store)
        #expect(StoreID(text: "+" + Self.idBytes.dropFirst()) == nil)
        #expect(StoreID(text: "1") == nil)
    }

    @Test("of store and assignment give the life of a replica")
    func incarnation() {
        #expect(Self.store.incarnation(assignment: 1) != Self.store.incarnation(assignment: 2))
        #expect(Self.store.incarnation(assignment: 1) == UInt64(Self.idBytes.suffix(16), radix: 16))
    }
}
