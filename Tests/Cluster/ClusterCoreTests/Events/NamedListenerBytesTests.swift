// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Testing

@Suite("The bytes of named listeners")
struct NamedListenerBytesTests {
    private static let listener = "00036f7574" + "0003623a39"
    private static let head = "011a" + "00000001" + EventBytesTests.startBytes

    private static var event: ClusterEvent {
        var start = EventBytesTests.start
        start.namedListeners = [NamedListener(name: "out", address: "b:9")]
        return .server(.start(1, start))
    }

    private func expect(_ event: ClusterEvent, is golden: String) {
        let bytes = event.encoded
        #expect(Hexadecimal.text(bytes) == golden)
        #expect(ClusterEvent(bytes) == event)
        #expect(bytes.indices.allSatisfy { ClusterEvent(Array(bytes[..<$0])) == nil })
    }

    @Test("a start with named listeners is kind 26")
    func start() { expect(Self.event, is: Self.head + "00000001" + Self.listener) }

    @Test("kind 26 has one to eight listeners", arguments: [0, 1, 8, 9])
    func limits(_ count: Int) throws {
        let list = "0000000\(count)" + String(repeating: Self.listener, count: count)
        let bytes = try #require(Hexadecimal.bytes(Self.head + list))
        #expect((ClusterEvent(bytes) != nil) == [1, 8].contains(count))
    }

    @Test("a snapshot is kind 52 only while a server has named listeners")
    func snapshot() {
        func zeros(_ count: Int) -> String { String(repeating: "00", count: count) }
        var state = cluster(of: 2)
        state.apply(Self.event)
        let golden: [String] = [
            "0134", "0000000000000003", zeros(15), "65", "00000002", "0000", zeros(8), "0000",
            "00000002",
            "00000001", zeros(15), "65", "000161", "00", zeros(16), "01",
            EventBytesTests.startBytes,
            "00000002", zeros(15), "66", "000162", "00", zeros(16), "00",
            // Topics, deletions and answers; access; the term floor; throttles.
            zeros(12), zeros(26), zeros(8), zeros(4),
            "00000001", Self.listener,
        ]
        expect(.state(state), is: golden.joined())
        state.apply(.server(.start(1, EventBytesTests.start)))
        #expect(ClusterEvent.state(state).encoded[1] == 48)
    }
}
