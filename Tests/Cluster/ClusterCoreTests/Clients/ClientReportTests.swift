// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Testing

@Suite("A server's report on its clients")
struct ClientReportTests {
    private let report = ClientReport(
        connections: [
            .init(
                .grpc, from: "a:1", of: Principal(name: "b", proof: .certificate),
                tlsVersion: "1.3", software: "c", start: 2, receivedBytes: 3, sentBytes: 4,
                certificateEnd: 5)
        ],
        refusals: [.init(host: "d", principal: "e", reason: "f", count: 6, time: 7)])

    private static let golden = """
        01 00000001 01 0003 613a31 0001 62 01 0003 312e33 0001 63
        0000000000000002 0000000000000003 0000000000000004 0000000000000005
        00000001 0001 64 0001 65 0001 66 0000000000000006 0000000000000007
        """

    @Test("has these bytes, which later versions may continue")
    func bytes() {
        let digits = report.encoded.map { byte in
            (byte < 16 ? "0" : "") + String(byte, radix: 16)
        }.joined()
        #expect(digits == Self.golden.filter(\.isHexDigit))
        #expect(ClientReport(report.encoded) == report)
        #expect(ClientReport(report.encoded + [1, 2, 3]) == report)
    }

    @Test("appends client ids as version 2, after all that version 1 has")
    func clientIDs() {
        var named = report
        named.connections[0].clientID = "g"
        #expect(named.encoded == [2] + report.encoded.dropFirst() + [0, 1, 0x67])
        #expect(ClientReport(named.encoded + [1, 2, 3]) == named)
        #expect(ClientReport(Array(named.encoded.dropLast())) == nil)
    }

    @Test("is refused when it is cut short, and never crashes")
    func malformed() {
        let bytes = report.encoded
        for count in bytes.indices { #expect(ClientReport(Array(bytes.prefix(count))) == nil) }
        for index in bytes.indices {
            var damaged = bytes
            damaged[index] = 255
            _ = ClientReport(damaged)
        }
    }

    @Test("shortens the names that clients choose")
    func long() {
        var report = report
        report.connections[0].software = String(repeating: "x", count: 100_000)
        #expect(ClientReport(report.encoded)?.connections[0].software.utf8.count == 1000)
    }
}
