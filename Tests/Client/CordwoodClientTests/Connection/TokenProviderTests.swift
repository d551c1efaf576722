// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@testable import CordwoodClient

@Suite("A provider of tokens", .timeLimit(.minutes(10)))
struct TokenProviderTests {
    private struct Outage: Error {}

    /// A provider whose tokens all differ.
    private func provider(exp: Int) -> TokenProvider {
        let count = Monitor(0)
        return TokenProvider {
            let number = count.update { count in
                count += 1
                return count
            }
            return [#"{"alg":"RS256"}"#, #"{"exp":\#(exp),"n":\#(number)}"#, "s"]
                .map { Base64.encode(Array($0.utf8)) }.joined(separator: ".") + "\n"
        }
    }

    @Test("concurrent calls share a token until it expires")
    func shares() async throws {
        let lasting = provider(exp: 1 << 36)
        let tokens = try await withThrowingTaskGroup { group in
            for _ in 0..<20 { group.addTask { try await lasting.token() } }
            return try await group.reduce(into: Set<String>()) { $0.insert($1) }
        }
        #expect(tokens.count == 1)
        let expired = provider(exp: 1)
        let first = try await expired.token()
        #expect(try await expired.token() != first)
    }

    @Test("a refused call is repeated with one new token")
    func refusals() async throws {
        let provider = provider(exp: 1 << 36)
        let first = try await provider.token()
        #expect(provider.noteRefusal(of: first))
        let second = try await provider.token()
        #expect(second != first && !provider.noteRefusal(of: second))
        provider.noteAcceptance(of: second)
        #expect(provider.noteRefusal(of: second))
        var text = ""
        dump(provider, to: &text)
        #expect(!text.contains(second))
    }

    @Test("an outage can be retried, and a wrong result cannot")
    func failures() async {
        let outage = await #expect(throws: CordwoodError.self) {
            try await TokenProvider { throw Outage() }.token()
        }
        let wrong = await #expect(throws: CordwoodError.self) {
            try await TokenProvider { "two words" }.token()
        }
        #expect(outage?.code == .unreachable && wrong?.code == .invalidArgument)
    }
}
