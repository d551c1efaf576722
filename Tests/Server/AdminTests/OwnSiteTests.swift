// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Admin

@Suite("The names and origins of the console")
struct OwnSiteTests {
    private let site = OwnSite(
        isOwnName: { $0 == "log.example" }, proxyOrigin: "http://ops.example:8080")

    private func admits(_ origin: String, isSameOrigin: Bool) -> Bool {
        site.admits(origin: origin, forHost: "127.0.0.1:8480", isSameOrigin: isSameOrigin)
    }

    @Test("a host is an address, a name of the server, or the proxy's name")
    func hosts() {
        for host in ["10.0.0.1:80", "[::1]:80", "localhost", "LOG.example:1", "ops.example"] {
            #expect(site.admits(host: host), "\(host)")
        }
        for host in ["", "evil.example", "ops.example.evil.example"] {
            #expect(!site.admits(host: host), "\(host)")
        }
    }

    @Test("without the browser's confirmation, scheme, name and port must be the configured ones")
    func exactOrigins() {
        #expect(admits("http://127.0.0.1:8480", isSameOrigin: false))
        #expect(admits("http://ops.example:8080", isSameOrigin: false))
        for origin in [
            "http://ops.example", "https://ops.example:8080", "http://127.0.0.1:80",
            "https://log.example", "null", "",
        ] {
            #expect(!admits(origin, isSameOrigin: false), "\(origin)")
        }
    }

    @Test("the browser's confirmation counts only for a host that the server admits")
    func confirmedOrigins() {
        #expect(admits("http://localhost:8080", isSameOrigin: true))
        #expect(admits("https://log.example", isSameOrigin: true))
        for origin in ["https://rebound.example", "ftp://localhost", "null", "https://"] {
            #expect(!admits(origin, isSameOrigin: true), "\(origin)")
        }
    }
}
