// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import ClusterCore

/// Each kind of snapshot appends a section to the kind before it.
///
/// Neighboring fields have different values, so that a swap of two fields changes the bytes.
@Suite("The bytes of a snapshot's sections")
struct SnapshotBytesTests {
    private let topic = TopicID(high: 0, low: 5)
    private var state = ClusterState()
    /// The expected bytes after the version and the kind.
    private var hex = ""

    @Test("kinds 48 to 56 have these bytes")
    mutating func allSections() throws {
        addServersAndTopics()
        expect(kind: 48)
        addAccess()
        expect(kind: 49)
        addTerms()
        expect(kind: 50)
        addThrottles()
        expect(kind: 51)
        addListeners()
        expect(kind: 52)
        try addGroupConfigs()
        expect(kind: 53)
        try addRegistry()
        expect(kind: 54)
        addBucket()
        expect(kind: 55)
        addMirrors()
        expect(kind: 56)
    }

    @Test("the bucket's section omits the parts whose flags are not set")
    mutating func bucketWithoutOptionalParts() {
        state.remote.isDisputed = true
        // Kind 54 of an empty state: all numbers are 0 and all lists are empty.
        let empty = String(repeating: "00", count: 98 + 37)
        hex = "\(empty) 00 0000000000000000 00000000 01 00000000 00000000"
        expect(kind: 55)

        state.remote.isDisputed = false
        state.remote.ownership.holdEnd = 7
        hex = """
            \(empty) 00 0000000000000000 00000000 20 00000000 00000000
            0000000000000007 00 00 00000000
            """
        expect(kind: 55)
    }

    private func expect(kind: UInt8, sourceLocation: SourceLocation = #_sourceLocation) {
        expectBytes(
            of: .state(state), "01" + String(kind, radix: 16) + hex, sourceLocation: sourceLocation)
    }

    private mutating func addServersAndTopics() {
        let start = ServerStart(
            incarnation: 7, mark: 8, peersAddress: "p", grpcAddress: "g", kafkaAddress: "k",
            rack: "r", release: "v", featureLevel: 15)
        state.revision = 1
        state.clusterID = StoreID(rawValue: 2)
        state.lastServer = 9
        state.featureLevel = 14
        state.producerIDsEnd = 32
        state.servers = [
            .init(number: 3, store: StoreID(rawValue: 4), name: "a"),
            .init(
                number: 4, store: StoreID(rawValue: 6), name: "b", mode: .draining, start: start,
                producerIDs: 17..<18),
        ]
        let moved = Placement(
            assignment: 7,
            replicas: [
                .init(server: 3, assignment: 6, role: .voter),
                .init(server: 4, assignment: 7, role: .learner),
            ], settled: 5, origin: ReplicaSet(voters: [4], learners: [3]))
        state.topics = [
            .init(
                id: topic, name: "t", placements: [moved, Placement(ReplicaSet(voters: [4]))],
                overrides: []),
            .init(
                id: TopicID(high: 0, low: 6), name: "u",
                placements: [Placement(ReplicaSet(voters: [3]))], overrides: []),
        ]
        hex = """
            0000000000000001 \(idHex(2)) 00000009 000e 0000000000000020 0000
            00000002
            00000003 \(idHex(4)) 000161 00 0000000000000000 0000000000000000 00
            00000004 \(idHex(6)) 000162 02 0000000000000011 0000000000000012
            01 0000000000000007 0000000000000008 000170 000167 00016b 000172 000176 000f
            00000002
            \(idHex(5)) 000174 0000 00000002
            00000007 00000002 00000003 00000006 01 00000004 00000007 02
            00000005 00000001 00000004 00000001 00000003
            00000001 00000001 00000004 00000001 01
            \(idHex(6)) 000175 0000 00000001 00000001 00000001 00000003 00000001 01
            00000000 00000000
            """
    }

    /// ``EventBytesTests`` has a snapshot with rules, users, keys and quotas.
    private mutating func addAccess() {
        state.access.version = 3
        hex += "0000000000000003 00 00000000 00000000 00 00000000 00000000"
    }

    private mutating func addTerms() {
        state.termFloor = 9
        state.topics[0].initialTerm = 7
        state.topics[1].initialTerm = 8
        hex += "0000000000000009 0000000000000007 0000000000000008"
    }

    private mutating func addThrottles() {
        state.throttles = [Throttle(server: 3, kind: .follower, bytesPerSecond: 4)]
        state.topics[0].placements[1].voterCount = 5
        state.topics[1].placements[0].voterCount = 6
        hex += "00000001 00000003 02 01 0000000000000004 00 05 06"
    }

    private mutating func addListeners() {
        state.servers[1].start?.namedListeners = [NamedListener(name: "n", address: "a")]
        hex += "00000001 00016e 000161"
    }

    private mutating func addGroupConfigs() throws {
        let name = GroupConfigKey.sessionTimeout.rawValue
        try state.groupConfigs.apply(GroupConfigChange(group: "g", set: [name: "6000"], reset: []))
        hex += """
            00000001 000167 0001
            001b 636f6e73756d65722e73657373696f6e2e74696d656f75742e6d73 0004 36303030
            """
    }

    private mutating func addRegistry() throws {
        let reference = StoredSchema.Reference(name: "n", subject: "a", version: 2, id: 7)
        let first = StoredSchema(guid: 3, type: 4, text: [5], references: [], metadata: "m")
        let second = StoredSchema(guid: 6, type: 1, text: [], references: [reference], metadata: "")
        let changes: [(subject: String, action: SchemaChange.Action)] = [
            ("a", .register(version: 2, id: 7, schema: first, isImported: true)),
            ("b", .register(version: 3, id: 9, schema: second, isImported: true)),
            ("b", .delete(versions: [3], isPermanent: false)),
            ("a", .configure(.init(level: .forward, normalizes: false))),
            ("", .configure(.init(normalizes: true, mode: .readWrite))),
        ]
        for (subject, action) in changes {
            try state.registry.apply(SchemaChange(action, of: subject, in: state.registry))
        }
        hex += """
            0000000000000005 00000009 00000002
            00000007 \(idHex(3)) 04 00000001 05 00000000 00016d
            00000009 \(idHex(6)) 01 00000000 00000001 00016e 000161 00000002 00000007 0000
            0000 0000000000000005 00 02 01 00000000
            00000002
            000161 0000000000000004 04 01 00 00000001 00000002 00000007 00
            000162 0000000000000003 00 00 00 00000001 00000003 00000009 01
            """
    }

    private mutating func addBucket() {
        let log = LogID(topic: topic, partition: 6)
        var seed = Restoration.Seed(log: log, server: 7, assignment: 8, term: 9)
        seed.isBuilt = true
        var restoration = Restoration(
            source: StoreID(rawValue: 10), point: PointName(number: 11, random: 12),
            importsState: false, seeds: [seed])
        restoration.obstacle = "o"
        var loss = ArchiveLoss(log: log, reason: "r")
        loss.keeper = .init(server: 1, offsets: 2..<3)

        state.remote.token = 1
        state.remote.lastNumber = 2
        state.remote.points = [.init(name: PointName(number: 3, random: 4), time: 5, oldestTime: 6)]
        state.remote.ownsAncestors = true
        state.remote.ancestors = [StoreID(rawValue: 7)]
        state.remote.attemptCount = 8
        state.remote.restoration = restoration
        state.remote.losses = [loss]
        state.remote.aborted.add([seed])
        state.remote.ownership.holdEnd = 1
        state.remote.ownership.takenBy = StoreID(rawValue: 2)
        state.remote.ownership.origin = .init(
            point: PointName(number: 3, random: 4), lastEmptyNumber: 5)
        state.remote.ownership.releases = [
            .init(cluster: StoreID(rawValue: 6), dueNumber: 7, deletesFolder: false)
        ]
        hex += """
            01 0000000000000001 0000000000000002
            00000001 0000000000000003 0000000000000004 0000000000000005 0000000000000006
            3e 00000001 \(idHex(7)) 00000008
            \(idHex(10)) 000000000000000b 000000000000000c 04 00016f
            00000001 \(idHex(5)) 00000006 00000007 00000008 0000000000000009 01
            00000001 \(idHex(5)) 00000006 000172 00000001 0000000000000002 0000000000000003
            0000000000000000 0000000000000000 00000000 00000000
            00000008 00000001 \(idHex(5))
            0000000000000001 01 \(idHex(2)) 01 0000000000000003 0000000000000004 0000000000000005
            00000001 \(idHex(6)) 0000000000000007 00
            """
    }

    private mutating func addMirrors() {
        var mirror = Mirror(name: "m", clusterID: "c", topics: ["t"], groups: ["g"])
        mirror.isPaused = true
        var stop = MirrorStop(.overtaken, of: 1, at: 3, "r")
        stop.acceptTime = 4
        var mirrored = MirroredTopic(
            source: "m", sourceID: 9, settings: [TopicOverride(name: "a", value: "b")])
        mirrored.phase = .sealing
        mirrored.stops = [stop]
        mirrored.promotion = .init(isForced: true, gap: 5, sourceEnds: [6, 7])
        mirrored.floors = [8, 9]

        state.producerIDsStart = 16
        state.mirrors = [mirror]
        state.topics[0].mirror = mirrored
        hex += """
            0000000000000010 00000001 00016d 000163 00000001 000174 00000001 000167 01
            01 00016d \(idHex(9)) 0001 000161 000162 02
            00000001 00000001 02 0000000000000003 00 000172 0000000000000004
            01 0000000000000005 00000002 0000000000000006 0000000000000007
            00000002 0000000000000008 0000000000000009
            00
            """
    }
}
