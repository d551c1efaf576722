// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Synchronization
internal import Tokens

/// The tokens that were verified with the current keys, since clients repeat one with every call.
///
/// Any thread may call.
final class TokenCache: Sendable {
    struct Entry {
        var token: String
        var identity: TokenIdentity
        var issuer: IssuerKeys
        var keysVersion: Int

        /// The bytes in memory, roughly.
        fileprivate var size: Int {
            identity.principal.groups.reduce(512 + token.utf8.count) { $0 + 64 + $1.utf8.count }
        }
    }

    /// The bytes at which the cache is emptied.
    private static let sizeMax = 2 << 20

    /// The entries by their token's hash, which has a secret seed.
    ///
    /// A guess is not compared with a stored token, so the time of a lookup reveals nothing.
    private let state = Mutex<(entries: [Int: Entry], size: Int)>(([:], 0))

    func identity(of token: String) -> TokenIdentity? {
        let hash = token.hashValue
        guard let entry = state.withLock({ $0.entries[hash] }), entry.token == token,
            entry.issuer.current?.version == entry.keysVersion
        else { return nil }
        return entry.identity
    }

    func insert(_ entry: Entry) {
        let (hash, size) = (entry.token.hashValue, entry.size)
        state.withLock { state in
            if state.size + size > Self.sizeMax { state = ([:], 0) }
            let replaced = state.entries.updateValue(entry, forKey: hash)
            state.size += size - (replaced?.size ?? 0)
        }
    }
}
