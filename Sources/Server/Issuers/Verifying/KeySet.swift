// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import FoundationEssentials
internal import JWTKit
internal import Tokens

/// The public keys with which an issuer signs (RFC 7517), each bound to one algorithm.
struct KeySet: Sendable {
    private struct Key {
        var id: String?
        var algorithm: SignatureAlgorithm
        var verifier: any JWTAlgorithm
    }

    private static let countMax = 256
    /// The most keys that one token is tried with.
    private static let attemptsMax = 8
    static let emptyReason = "the key set has no supported signing key"

    private var keys: [Key] = []

    var isEmpty: Bool { keys.isEmpty }

    init() {}

    /// Fetches the keys, and skips those that are unsupported, malformed or for encryption.
    init(of issuer: IssuerSettings) async throws(IssuerError) {
        let isConfigured = !issuer.keysURL.isEmpty
        let url =
            isConfigured ? issuer.keysURL : try await Discovery(of: issuer).endpoint("jwks_uri")
        let document = try await IssuerClient(authorities: issuer.authorities)
            .get(url, tokenFile: isConfigured ? issuer.tokenFile : "")
        guard let entries = document["keys"]?.asArray, entries.count <= Self.countMax else {
            throw IssuerError(reason: "\(url) is not a key set with at most \(Self.countMax) keys")
        }
        for entry in entries where entry["use"]?.asString ?? "sig" == "sig" {
            for algorithm in Self.algorithms(of: entry) {
                // One bad key must not cost the others.
                guard let verifier = try? await Self.verifier(entry, algorithm) else { continue }
                keys.append(
                    Key(id: entry["kid"]?.asString, algorithm: algorithm, verifier: verifier))
            }
        }
    }

    var ids: Set<String> { Set(keys.compactMap(\.id)) }

    /// Whether one of the keys has signed a token.
    func hasSigned(_ token: WebToken) -> Bool {
        let candidates = keys.filter {
            $0.algorithm == token.algorithm
                && ($0.id == token.keyID || $0.id == nil || token.keyID == nil)
        }
        // A signature of the wrong size throws.
        return candidates.prefix(Self.attemptsMax).contains {
            (try? $0.verifier.verify(token.signature, signs: token.signed)) == true
        }
    }

    /// The algorithm that a key names, or else all of its type.
    private static func algorithms(of entry: JSON) -> [SignatureAlgorithm] {
        let named = entry["alg"]?.asString.map(SignatureAlgorithm.init(name:))
        return SignatureAlgorithm.allCases.filter {
            $0.key.type == entry["kty"]?.asString && $0.key.curve == entry["crv"]?.asString
                && (named ?? $0) == $0
        }
    }

    /// Gives JWTKit one key with an explicit algorithm.
    ///
    /// A larger collection would try a default key for an unknown id, and let the first token choose
    /// the algorithm of a key that names none.
    private static func verifier(
        _ entry: JSON, _ algorithm: SignatureAlgorithm
    ) async throws -> any JWTAlgorithm {
        let key = JSON.members([
            "kid": .string("only"), "alg": .string(algorithm.rawValue), "kty": entry["kty"],
            "crv": entry["crv"], "n": entry["n"], "e": entry["e"], "x": entry["x"], "y": entry["y"],
        ])
        return try await JWTKeyCollection().add(jwk: JWK(json: key.text)).getKey()
    }
}
