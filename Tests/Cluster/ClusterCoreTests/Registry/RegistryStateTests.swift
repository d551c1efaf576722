// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import Testing

@testable import ClusterCore

@Suite("The state of the schema registry")
struct RegistryStateTests {
    private static func registration(
        _ guid: UInt128, size: Int = 1, using references: [StoredSchema.Reference] = []
    )
        -> SchemaChange.Action
    {
        let schema = StoredSchema(
            guid: guid, type: 2, text: [UInt8](repeating: 7, count: size), references: references,
            metadata: "")
        return .register(version: 1, id: 1, schema: schema, isImported: false)
    }

    private static var withOptions: SchemaSubject.Settings {
        var settings = SchemaSubject.Settings(mode: .readOnly)
        settings.options = [.isLenient: true, .validatesNewSchemas: false]
        return settings
    }

    private func apply(
        _ action: SchemaChange.Action, of subject: String, to state: inout ClusterState
    ) -> Bool {
        !state.apply(.schema(SchemaChange(action, of: subject, in: state.registry)), request: nil)
            .isRefused
    }

    @Test("has events with fixed bytes")
    func bytes() {
        let seen = "0001 73 01 0000000000000000 0000000000000000"
        let reference = StoredSchema.Reference(name: "n", subject: "r", version: 2, id: 3)
        let cases: [(SchemaChange.Action, String)] = [
            (
                Self.registration(9, using: [reference]),
                "0160 \(seen) 00000001 00000001 00 01 00000000000000000000000000000009 02 00000001 07 "
                    + "00000001 00016e 000172 00000002 00000003 0000"
            ),
            (.delete(versions: [4], isPermanent: true), "0161 \(seen) 01 00000001 00000004"),
            (
                .configure(.init(level: .full, normalizes: true, mode: .import)),
                "0162 \(seen) 06 02 03"
            ),
            (.configure(Self.withOptions), "0162 \(seen) 00 00 82 02 00 01 00"),
            (.reserve(upTo: 258), "0196 \(seen) 00000102"),
        ]
        for (action, hex) in cases {
            let event = ClusterEvent.schema(SchemaChange(action, of: "s", in: RegistryState()))
            #expect(event.encoded == Hexadecimal.bytes(hex))
            #expect(ClusterEvent(event.encoded) == event)
        }
    }

    @Test("keeps what is referenced, and a deleted id stays used after a snapshot")
    func deletion() throws {
        var state = ClusterState()
        let reference = StoredSchema.Reference(name: "n", subject: "a", version: 1, id: 1)
        let (soft, hard) = (
            SchemaChange.Action.delete(versions: [1], isPermanent: false),
            SchemaChange.Action.delete(versions: [1], isPermanent: true)
        )
        let steps: [(SchemaChange.Action, String, Bool)] = [
            (Self.registration(1), "a", true),
            (Self.registration(2, using: [reference]), "b", true),
            (soft, "a", false), (hard, "b", false), (soft, "b", true), (soft, "a", true),
            (Self.registration(3, using: [reference]), "c", false), (hard, "a", false),
            (hard, "b", true),
        ]
        #expect(steps.map { apply($0.0, of: $0.1, to: &state) } == steps.map(\.2))
        let snapshot = ClusterEvent.state(state).encoded
        #expect(snapshot[1] == 54)
        var restored = ClusterState()
        restored.apply(try #require(ClusterEvent(snapshot)))
        #expect(restored.registry == state.registry)
        let isRegistered = apply(Self.registration(2), of: "b", to: &restored)
        #expect(isRegistered && restored.registry.entries.map(\.id) == [1, 3])
    }

    @Test("keeps reserved ids and options in a snapshot, and only an import uses such an id")
    func reservation() throws {
        var state = ClusterState()
        let steps: [(SchemaChange.Action, String, Bool)] = [
            (.reserve(upTo: 40), "", true), (.reserve(upTo: 7), "", true),
            (.reserve(upTo: 90), "s", false), (.configure(Self.withOptions), "s", true),
        ]
        #expect(steps.map { apply($0.0, of: $0.1, to: &state) } == steps.map(\.2))
        var restored = ClusterState()
        restored.apply(try #require(ClusterEvent(ClusterEvent.state(state).encoded)))
        #expect(restored.registry == state.registry)
        let schema = StoredSchema(guid: 2, type: 2, text: [7], references: [], metadata: "")
        let imported = SchemaChange.Action.register(
            version: 1, id: 40, schema: schema, isImported: true)
        let outcomes = [
            apply(Self.registration(1), of: "a", to: &restored),
            apply(imported, of: "b", to: &restored),
        ]
        #expect(outcomes == [true, true])
        #expect(restored.registry.entries.map(\.id) == [40, 41])
    }

    @Test("needs feature level 15 only for the events that level 14 cannot read")
    func levels() {
        let actions: [SchemaChange.Action] = [
            Self.registration(1), .configure(.init(level: .full)), .configure(Self.withOptions),
            .reserve(upTo: 1),
        ]
        let levels = actions.map { SchemaChange($0, of: "", in: RegistryState()).requirement.level }
        #expect(levels == [10, 10, 15, 15])
    }

    @Test("refuses schemas beyond its size")
    func size() {
        var state = ClusterState()
        let outcomes = (0..<17).map {
            apply(Self.registration(UInt128($0), size: 1_000_000), of: "s\($0)", to: &state)
        }
        #expect(outcomes == Array(repeating: true, count: 16) + [false])
        #expect(state.registry.subjects.count == 16)
    }

    @Test("of a standalone server keeps its ids, and skips those of lost events")
    func lostEvents() throws {
        var (state, events) = (ClusterState(), [ClusterEvent]())
        for number in 1...4 {
            let change = SchemaChange(
                Self.registration(UInt128(number)), of: "s\(number)", in: state.registry)
            events.append(.schema(change.settled(in: state.registry, idsUpTo: 0)))
            state.apply(events[number - 1])
        }
        var replay = ClusterReplay(growthMin: .max)
        replay.isOnlyCopy = true
        for offset in [0, 2] {
            _ = try replay.apply(key: [], value: events[offset].encoded, at: Int64(offset))
        }
        replay.skip(to: 4)
        #expect(replay.state.registry.entries.map(\.id) == [1, 3])
        #expect(replay.schemaIDsLost == 4)
    }
}
