// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Faults
import Records
import Schemas
import Testing

@testable import Registry

@Suite("The decisions of the schema registry")
struct RegistryPlannerTests {
    private func change(
        _ text: String, type: String = "", in subject: String, _ state: ClusterState
    ) throws -> SchemaChange {
        var planner = RegistryPlanner()
        let request = try SchemaRequest(
            type: type, text: text, references: [], metadata: nil, origin: (0, 0, ""))
        let plan = try planner.plan(
            request, in: subject, normalizes: false, RegistryReader(state.registry))
        guard case .change(let change, _) = plan else {
            throw RegistryError(.notPermitted, "exists")
        }
        return change
    }

    @Test(
        "make GUIDs by MD5",
        arguments: [
            ("", "d41d8cd98f00b204e9800998ecf8427e"), ("abc", "900150983cd24fb0d6963f7d28e17f72"),
            (String(repeating: "1234567890", count: 8), "57edf4a22be3c955ac49da2e2107b67a"),
        ])
    func digest(text: String, digest: String) {
        #expect(MD5.digest(of: Array(text.utf8)) == SchemaTag.guid(in: digest))
    }

    @Test("give equal texts of two types two ids and two GUIDs")
    func types() throws {
        var state = ClusterState()
        for type in ["AVRO", "JSON"] {
            state.apply(
                .schema(try change(#"{"type":"string","doc":""}"#, type: type, in: type, state)))
        }
        #expect(state.registry.entries.map(\.id) == [1, 2])
        #expect(Set(state.registry.entries.map(\.schema.guid)).count == 2)
    }

    @Test(
        "are refused if the subject, the settings or the same schema have changed since",
        arguments: 0..<3)
    func staleness(rival: Int) throws {
        var state = ClusterState()
        let late = try change(#""int""#, in: "a", state)
        let rivals = [
            try change(#""long""#, in: "a", state), try change(#""int""#, in: "b", state),
            SchemaChange(.configure(.init(mode: .readOnly)), of: "", in: state.registry),
        ]
        state.apply(.schema(rivals[rival]))
        #expect(state.apply(.schema(late), request: nil) == .refused(RegistryState.stale))
    }

    @Test("refuse an unknown schema only after a catch-up that began later")
    func doubts() {
        var doubts = SchemaDoubts()
        let (first, second) = (
            SchemaDoubts.Key("t", .value, .id(1)), SchemaDoubts.Key("t", .value, .id(2))
        )
        var verdicts = [doubts.judge(first, at: 0)]
        var checks = [doubts.beginCheck()]
        verdicts.append(doubts.judge(second, at: 1))
        checks.append(doubts.beginCheck())
        doubts.endCheck(succeeded: true, at: 2)
        verdicts += [
            doubts.judge(first, at: 5000), doubts.judge(second, at: 5000),
            doubts.judge(first, at: 6000),
        ]
        checks.append(doubts.beginCheck())
        doubts.endCheck(succeeded: false, at: 7000)
        verdicts.append(doubts.judge(second, at: 7000))
        #expect(checks == [true, false, true])
        #expect(verdicts == [.undecided, .undecided, .foreign, .undecided, .undecided, .undecided])
    }
}
