// SPDX-License-Identifier: Apache-2.0

import Buckets
import Testing

@testable import ObjectStore

/// These tests only parse texts; `Tests/Interop/test_bucket_proxy.py` has a running proxy.
@Suite("The choice of a proxy")
struct ProxyChoiceTests {
    private func choice(
        _ variables: [String: String], for host: String = "logs.store.test", usesTLS: Bool = false
    ) throws(Failure) -> ProxyChoice? {
        try ProxyChoice(for: host, port: 9000, usesTLS: usesTLS) { variables[$0] }
    }

    @Test("each scheme has its variable, and the lower case comes first")
    func variables() throws {
        let all = ["HTTPS_PROXY": "a", "https_proxy": "b", "HTTP_PROXY": "c", "http_proxy": ""]
        #expect(try choice(all, usesTLS: true)?.host == "b")
        #expect(try choice(all)?.host == "c")
        #expect(try choice(["HTTP_PROXY": "c"], usesTLS: true) == nil)
        #expect(try choice(["HTTPS_PROXY": "a"]) == nil)
    }

    @Test("a URL has a host, and may have a scheme, a login and a port")
    func urls() throws {
        let full = try #require(try choice(["HTTP_PROXY": "http://me:p%40ss@[::1]:3128/"]))
        #expect(full.login == "me:p@ss")
        #expect(full.summary == "the proxy [::1]:3128 (HTTP_PROXY)")
        let bare = try #require(try choice(["HTTP_PROXY": "proxy.test"]))
        #expect(bare.port == 80 && bare.login == nil)
    }

    @Test(
        "another URL is refused without its password",
        arguments: ["https://me:secret@p", "socks5://p:1", "me:secret@p:port", "http://", "p/path"])
    func wrongURL(url: String) throws {
        let failure = try #require(throws: Failure.self) { try choice(["HTTP_PROXY": url]) }
        #expect(failure.error.description.hasPrefix("HTTP_PROXY must have the form"))
        #expect(!failure.error.description.contains("secret"))
    }

    @Test(
        "loopback and link-local addresses never have a proxy",
        arguments: [
            "localhost", "LOCALHOST.", "s3.localhost", "127.3.2.1", "::1", "[::1]",
            "::ffff:127.0.0.1", "169.254.0.9", "fe80::9", "fd00:ec2::9",
        ])
    func local(host: String) throws {
        #expect(try choice(["HTTP_PROXY": "p"], for: host) == nil)
    }

    @Test("NO_PROXY lists domains, addresses and blocks, each with or without a port")
    func exceptions() throws {
        let cases: [(host: String, direct: [String], proxied: [String])] = [
            (
                "logs.store.test",
                ["*", "store.test", ".store.test", "*.STORE.test", "a, logs.store.test:9000"],
                ["ore.test", "store.test:80", "store", ".", "0.0.0.0/0"]
            ),
            (
                "192.0.2.7", ["192.0.2.7", "192.0.2.7:9000", "192.0.2.0/29", "0.0.0.0/0"],
                ["2.7", "192.0.2.0/30", "192.0.2.0/33", "192.0.2.0/-1", "/"]
            ),
            ("2001:db8::7", ["2001:db8::/32", "[2001:db8::7]:9000", "::/0"], ["2001:db9::/32"]),
        ]
        for (host, direct, proxied) in cases {
            for list in direct + proxied {
                let found = try choice(["HTTP_PROXY": "p", "NO_PROXY": list], for: host)
                #expect((found == nil) == direct.contains(list), "\(list) for \(host)")
            }
        }
    }

    @Test("TLS to an address is refused, since the proxy's address would be verified")
    func address() {
        #expect(throws: Failure.self) {
            try choice(["HTTPS_PROXY": "p"], for: "192.0.2.7", usesTLS: true)
        }
    }
}
