// SPDX-License-Identifier: Apache-2.0

import Testing
import Traces

@Suite struct TraceStateTests {
    private static func entry(_ key: String, size: Int) -> String {
        "\(key)=" + String(repeating: "v", count: size - key.utf8.count - 1)
    }

    @Test(arguments: [
        ("b=1,a=2", "b=1,a=2"), (" a=1 ,,\t1x@y-_*/= z:;\t", "a=1,1x@y-_*/= z:;"),
    ])
    func entriesKeepTheirOrder(_ header: String, _ expected: String) {
        #expect(TraceState(header.utf8)?.text == expected)
    }

    @Test(arguments: [
        "", " , ", "a", "a=", "=1", "A=1", "_a=1", "a =1", "a=1=2", "a=1,a=2", "a=1,b", "a=\u{e9}",
        "a=1\r\n", "a=" + String(repeating: "v", count: 257),
    ])
    func anInvalidHeaderIsDropped(_ header: String) {
        #expect(TraceState(header.utf8) == nil)
    }

    @Test func aHeaderHasUpTo32Entries() {
        let entries = (0...32).map { "k\($0)=v" }
        let header = entries.dropLast().joined(separator: ",")
        #expect(TraceState(header.utf8)?.text == header)
        #expect(TraceState(entries.joined(separator: ",").utf8) == nil)
    }

    @Test func aLongHeaderLosesLargeEntriesAndThenItsEnd() {
        let fitting = [Self.entry("a", size: 256), Self.entry("b", size: 255)].joined(
            separator: ",")
        #expect(TraceState(fitting.utf8)?.text == fitting)
        let small = ["b", "c", "d", "e", "f"].map { Self.entry($0, size: 120) }
        let header = ([Self.entry("a", size: 129)] + small).joined(separator: ",")
        #expect(TraceState(header.utf8)?.text == small.dropLast().joined(separator: ","))
    }

    @Test func theStateBelongsToAllSpansAfterIt() {
        var parent = TraceContext.root(isSampled: true)
        parent.state = TraceState("a=1".utf8)
        #expect(parent.child().child().state?.text == "a=1")
        #expect(parent.unsampled.state?.text == "a=1")
    }
}
