// SPDX-License-Identifier: Apache-2.0

internal import NIOSSL

extension Error {
    /// Why a server and its client did not agree on TLS, in the words of the server's log; `nil` for
    /// other errors.
    public var tlsFailure: String? {
        if let failure = self as? VerificationFailure {
            return failure.text(about: "the client's certificate")
        }
        guard case .handshakeFailed(let cause)? = self as? NIOSSLError else { return nil }
        if cause == .sslError([.eofDuringHandshake]) {
            return "the client disconnected during the TLS handshake"
        }
        let reason = cause.reason
        return Self.clientFailures[reason] ?? "the TLS handshake failed: \(reason)"
    }

    /// Why a client and its server did not agree on TLS, in the words of the client; `nil` for other
    /// errors.
    public var serverTLSFailure: String? {
        let cause: BoringSSLError
        switch self as any Error {
        case NIOSSLError.handshakeFailed(let error): cause = error
        // With TLS 1.3 the server refuses a client only after the client's part of the handshake.
        case let error as BoringSSLError: cause = error
        case NIOSSLError.unableToValidateCertificate, is NIOSSLExtraError:
            return "the server's certificate is not valid for this address"
        default: return nil
        }
        if cause == .sslError([.eofDuringHandshake]) {
            return "the server closed the connection during the TLS handshake"
        }
        let reason = cause.reason
        return Self.serverFailures[reason] ?? "the TLS handshake failed: \(reason)"
    }

    /// Whether the other side closed the connection before the TLS handshake ended.
    public var isEndDuringHandshake: Bool {
        (self as? NIOSSLError) == .handshakeFailed(.sslError([.eofDuringHandshake]))
    }

    /// Whether the other side has refused the own certificate without giving a reason.
    var isUnknownCertificateAlert: Bool {
        var cause = self as? BoringSSLError
        if case .handshakeFailed(let error)? = self as? NIOSSLError { cause = error }
        return cause?.reason == "SSLV3_ALERT_CERTIFICATE_UNKNOWN"
    }

    private static var clientFailures: [String: String] {
        let plaintext = "the client does not use TLS"
        let distrust = "the client does not trust the server's certificate"
        return [
            "PEER_DID_NOT_RETURN_A_CERTIFICATE": "the client presented no certificate",
            "NO_COMMON_SIGNATURE_ALGORITHMS": "the client does not support the server's key type",
            "WRONG_SIGNATURE_TYPE": "the client's key type or signature algorithm is not supported",
            "KEY_USAGE_BIT_INCORRECT": """
            the client's certificate is not valid for client authentication: it lacks the key \
            usage digitalSignature
            """,
            "UNSUPPORTED_ALGORITHM": "the client's key type is not supported",
            "HTTP_REQUEST": plaintext,
            "HTTPS_PROXY_REQUEST": plaintext,
            "WRONG_VERSION_NUMBER": plaintext,
            "UNSUPPORTED_PROTOCOL": "the client supports neither TLS 1.2 nor 1.3",
            "NO_SHARED_CIPHER": """
            the client supports no cipher suite that matches tls.ciphers and the server's key type
            """,
            "TLSV1_ALERT_UNKNOWN_CA": distrust,
            "SSLV3_ALERT_BAD_CERTIFICATE": distrust,
            "SSLV3_ALERT_CERTIFICATE_UNKNOWN": distrust,
            "SSLV3_ALERT_CERTIFICATE_EXPIRED": "the server's certificate has expired",
        ]
    }

    private static var serverFailures: [String: String] {
        let missing = "the server requires a client certificate"
        let distrust = "the server does not trust the client's certificate"
        return [
            "CERTIFICATE_VERIFY_FAILED": """
            the server's certificate is expired, not valid for server authentication, or not \
            signed by a CA that the client trusts
            """,
            "WRONG_VERSION_NUMBER": "the server does not use TLS",
            "TLSV1_ALERT_CERTIFICATE_REQUIRED": missing,
            "TLSV13_ALERT_CERTIFICATE_REQUIRED": missing,
            "SSLV3_ALERT_HANDSHAKE_FAILURE": missing,
            "TLSV1_ALERT_UNKNOWN_CA": distrust,
            "SSLV3_ALERT_BAD_CERTIFICATE": distrust,
            "SSLV3_ALERT_CERTIFICATE_UNKNOWN": distrust,
            "SSLV3_ALERT_CERTIFICATE_EXPIRED": "the client's certificate has expired",
        ]
    }
}

extension BoringSSLError {
    /// The name of the reason, such as `CERTIFICATE_VERIFY_FAILED`.
    fileprivate var reason: String {
        // BoringSSL's text: `error:1000007d:SSL routines:OPENSSL_internal:REASON at FILE:LINE`.
        let text = "\(self)"
        guard let start = text.firstRange(of: "OPENSSL_internal:") else { return text }
        return String(text[start.upperBound...].prefix { $0 != " " })
    }
}
