// SPDX-License-Identifier: Apache-2.0

internal import CX509

/// Verifies certificate chains against trusted certificates, for every port and for `cert check`.
///
/// The results are those of `openssl verify -partial_chain -purpose …`: each trusted certificate is
/// a trust anchor, and each certificate of the chain must allow the purpose.
///
/// Any thread may call.
package struct CertificateVerifier: Sendable {
    /// The role in TLS that a certificate must be valid for.
    package enum Purpose: Sendable {
        case client
        case server
    }

    /// The store with all certificates, followed by stores with one certificate of each name.
    ///
    /// BoringSSL tries only the first trusted certificate that fits an issuer's name, which may be
    /// the expired predecessor of a renewed CA.
    private let stores: [Store]

    /// Creates a verifier that trusts these certificates.
    package init(trusting authorities: [DecodedCertificate]) {
        let namesakes = Dictionary(grouping: authorities, by: \.subject).values
        let count = namesakes.map(\.count).max() ?? 0
        let selections = (0..<(count > 1 ? count : 0)).map { position in
            namesakes.map { $0[min(position, $0.count - 1)] }
        }
        stores = ([authorities] + selections).map(Store.init)
    }

    /// Verifies certificates in DER, the leaf first.
    ///
    /// - Parameters:
    ///   - purpose: `nil` accepts any purpose.
    ///   - time: Seconds since 1970; `nil` ignores validity periods.
    /// - Returns: `nil` for a valid chain.
    package func failure(
        of chain: [[UInt8]], for purpose: Purpose?, at time: Int?
    ) -> VerificationFailure? {
        let bytes = Array(chain.joined())
        var best: VerificationFailure?
        for store in stores {
            guard let failure = store.failure(of: bytes, for: purpose, at: time) else { return nil }
            if best == nil || best?.kind == .untrusted { best = failure }
        }
        return best
    }
}

// `@unchecked Sendable`: only `init` changes the store, and BoringSSL locks it for lookups.
private final class Store: @unchecked Sendable {
    private let store: OpaquePointer

    init(_ authorities: [DecodedCertificate]) {
        guard let store = cordwood_x509_store_new() else { preconditionFailure("out of memory") }
        self.store = store
        for authority in authorities {
            // BoringSSL has decoded these bytes before, and a missing authority only refuses more.
            _ = cordwood_x509_store_add(store, authority.der, authority.der.count)
        }
    }

    deinit { cordwood_x509_store_free(store) }

    func failure(
        of chain: [UInt8], for purpose: CertificateVerifier.Purpose?, at time: Int?
    ) -> VerificationFailure? {
        let code =
            switch purpose {
            case .client: CORDWOOD_X509_FOR_CLIENT
            case .server: CORDWOOD_X509_FOR_SERVER
            case nil: CORDWOOD_X509_FOR_ANY
            }
        let result = cordwood_x509_verify(
            store, chain, chain.count, code, time != nil, Int64(time ?? 0))
        let kind: VerificationFailure.Kind
        switch result.status {
        case CORDWOOD_X509_VALID: return nil
        case CORDWOOD_X509_UNTRUSTED: return VerificationFailure(kind: .untrusted)
        case CORDWOOD_X509_EXPIRED: kind = .expired
        case CORDWOOD_X509_NOT_YET_VALID: kind = .notYetValid
        case CORDWOOD_X509_WRONG_PURPOSE:
            kind = purpose == .client ? .notForClients : .notForServers
        case CORDWOOD_X509_UNSUPPORTED_PSS: kind = .unsupportedPSS
        case CORDWOOD_X509_UNSUPPORTED_ALGORITHM: kind = .unsupportedAlgorithm
        default: kind = .invalid(String(cString: result.description))
        }
        // The pointer does not leave the closure, and the search ends with the array.
        let subject = withUnsafeBytes(of: result.subject) { bytes in
            String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        }
        return VerificationFailure(kind: kind, authority: result.depth > 0 ? subject : nil)
    }
}
