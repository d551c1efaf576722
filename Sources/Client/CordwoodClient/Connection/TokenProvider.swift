// SPDX-License-Identifier: Apache-2.0

internal import Records
internal import Tokens

/// Supplies a client with bearer tokens of an identity provider.
///
/// It keeps a token for four fifths of its remaining lifetime, or until a server refuses it. Producers
/// and consumers continue with the next one. Several clients may share a provider.
public final class TokenProvider: Sendable, Equatable, CustomReflectable {
    private struct State {
        var token = ""
        /// The time to fetch another token, and the token's `exp`, in milliseconds.
        var renewal: Int64 = 0
        var end: Int64 = 0
        /// Whether the last verdict of a server was a refusal, and whether a token was fetched since.
        var wasRefused = false
        var isSecondTry = false
        var isFetching = false
        /// The number of finished fetches, and the error of the last one.
        var fetchCount = 0
        var failure: CordwoodError?
    }

    private static let fetchTimeMax = Duration.seconds(60)

    private let fetch: @Sendable () async throws -> String
    private let state = Monitor(State())

    /// A provider that gets its tokens from a function, which it never calls concurrently.
    ///
    /// The function is cancelled after a minute. While it runs or throws, calls use the previous
    /// token until that expires. They then fail with
    /// ``CordwoodError/Code/unreachable``, which producers and consumers retry, or with the function's
    /// own ``CordwoodError``.
    public init(_ fetch: @escaping @Sendable () async throws -> String) { self.fetch = fetch }

    /// Whether both are the same provider.
    public static func == (left: TokenProvider, right: TokenProvider) -> Bool { left === right }

    /// A mirror without the token.
    public var customMirror: Mirror { Mirror(self, children: []) }

    /// The token for a call that begins now.
    package func token() async throws(CordwoodError) -> String {
        let now = Timestamp.now().rawValue
        let before = state.update { state in
            guard now >= state.renewal, !state.isFetching else { return state }
            state.isFetching = true
            // Unstructured: calls share it, and a cancelled one could lose a refresh token.
            Task {
                await Cancellation.run {
                    await self.renew()
                } until: {
                    // Throws only on cancellation, once the fetch has ended.
                    try? await Task.sleep(for: Self.fetchTimeMax)
                }
            }
            return state
        }
        if now < before.end { return before.token }
        await state.wait { $0.fetchCount > before.fetchCount }
        guard !Task.isCancelled else { throw CordwoodError(.cancelled, "the call was cancelled") }
        let after = state.read { $0 }
        if let failure = after.failure { throw failure }
        return after.token
    }

    func noteAcceptance(of token: String) {
        state.update {
            if $0.wasRefused, $0.token == token {
                $0.wasRefused = false
                $0.isSecondTry = false
            }
        }
    }

    /// Forgets a token that a server has refused.
    ///
    /// - Returns: Whether the next one may do better, as after the withdrawal of a key.
    func noteRefusal(of token: String) -> Bool {
        state.update { state in
            guard state.token == token else { return true }
            state.renewal = 0
            state.end = 0
            state.wasRefused = true
            return !state.isSecondTry
        }
    }

    private func renew() async {
        var token = ""
        var failure: CordwoodError?
        do {
            // Files end with a line break.
            token = try await fetch().filter { !$0.isNewline }
            guard WebToken.isSendable(token) else {
                throw CordwoodError(.invalidArgument, "the token provider did not return a token")
            }
        } catch {
            failure =
                error as? CordwoodError
                ?? CordwoodError(.unreachable, "the token provider failed: \(error)")
        }
        // The server judges a token that cannot be read here.
        let end = (try? WebToken(token))?.time("exp") ?? 0
        state.update { state in
            if failure == nil {
                state.token = token
                state.end = end
                state.isSecondTry = state.wasRefused
            }
            state.renewal = state.end - max(0, state.end - Timestamp.now().rawValue) / 5
            state.failure = failure
            state.isFetching = false
            state.fetchCount += 1
        }
    }
}
