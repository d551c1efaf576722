// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import NIOHTTP1

/// A failed attempt.
struct Failure: Error {
    var error: BucketError
    /// Whether the same request may succeed later.
    var isTemporary = false

    static let stopped = Failure(.stopped, "the server is stopping")

    init(_ error: BucketError) { self.error = error }

    init(_ reason: BucketError.Reason, _ description: String, isTemporary: Bool = false) {
        error = BucketError(reason, description)
        self.isTemporary = isTemporary
    }
}

extension Failure {
    /// Interprets a store's error by the codes of "Error responses" in the S3 API Reference.
    init(_ response: Reply, to call: Call, _ settings: BucketSettings, secrets: [String]) {
        let refusal = Refusal(response, secrets: secrets)
        let (reason, cause) = Self.cause(of: refusal, call, settings)
        self.init(
            reason, "\(call.summary): \(cause) (\(refusal.summary))",
            isTemporary: reason == .unavailable)
    }

    private static func cause(
        of refusal: Refusal, _ call: Call, _ settings: BucketSettings
    ) -> (BucketError.Reason, String) {
        let (bucket, code) = (settings.bucket, refusal.code)
        let source = "remote.credentials (\(settings.credentials.rawValue))"
        switch code {
        case "NoSuchKey" where refusal.status == 404 && [.get, .delete].contains(call.kind):
            return (.missingObject, "the object does not exist")
        case "NoSuchBucket", "InvalidBucketName":
            return (.bucket, "the bucket \(bucket) does not exist; check remote.bucket")
        case "RequestTimeTooSkewed":
            return (.clock, "the store refuses the time of this server; check its clock")
        case "InvalidAccessKeyId", "InvalidSecurity":
            return (.credentials, "the store does not know the access key; check \(source)")
        case "SignatureDoesNotMatch":
            return (.credentials, "the secret key is wrong; check \(source)")
        case "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired":
            return (.credentials, "the session token is expired or invalid; check \(source)")
        case "BadDigest", "InvalidDigest":
            return (.content, "the bytes that arrived do not match their checksum")
        case "InvalidObjectState":
            return (
                .unreadableObject, "the object is archived; check the lifecycle rules of the bucket"
            )
        case _ where refusal.isTemporary:
            // SeaweedFS reports a KMS that it lacks as an internal error.
            let encrypts = call.kind == .put && settings.encryption != .default
            let other = encrypts ? ", or cannot apply remote.encryption" : ""
            return (.unavailable, "the store at remote.endpoint is unavailable\(other)")
        case _ where refusal.concernsKMS:
            let needed = call.kind.keyPermissions ?? "access"
            return (
                call.kind == .get ? .unreadableObject : .permission,
                "the KMS key cannot be used; it must exist and be enabled, and \(source) needs "
                    + "\(needed) on it; check remote.encryption and remote.encryption_key"
            )
        case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion",
            "IllegalLocationConstraintException":
            guard let region = refusal.region, region != settings.region else {
                return (.region, "the bucket is elsewhere; check remote.region and remote.endpoint")
            }
            return (
                .region, "the bucket is in \(region), not \(settings.region); set remote.region"
            )
        case _ where refusal.status == 401 || refusal.status == 403 || code == "AccessDenied":
            let needed = permissions(for: call.kind, settings)
            return (.permission, "permission denied; the key of \(source) needs \(needed)")
        case _ where refusal.concernsEncryption:
            return (.response, "the store refuses the encryption; check remote.encryption")
        default:
            return (.response, "unexpected response; check remote.endpoint and remote.path_style")
        }
    }

    private static func permissions(for kind: Call.Kind, _ settings: BucketSettings) -> String {
        var text = "\(kind.permissions) on the bucket \(settings.bucket)"
        if settings.encryption.usesKMS, let more = kind.keyPermissions {
            text += ", and \(more) on the KMS key"
        }
        return kind == .put
            ? text + "; the bucket's policy may also prescribe remote.encryption" : text
    }
}

/// An error response of a store or an issuer of credentials, in a form that is safe to show.
struct Refusal {
    private static let textMax = 200
    /// Garage gives these causes general codes; the keys are parts of its messages.
    private static let codesByMessage: KeyValuePairs = [
        "No such key:": "InvalidAccessKeyId", "Invalid signature": "SignatureDoesNotMatch",
        "Date is too old": "RequestTimeTooSkewed",
    ]
    private static let temporaryCodes = [
        "RequestTimeout", "OperationAborted", "IncompleteBody", "SlowDown", "TemporaryRedirect",
        "Throttling", "IDPCommunicationError", "InternalError", "ServiceUnavailable",
        "ThrottlingException", "KMS.ThrottlingException", "KMS.KMSInternalException",
        "KMS.DependencyTimeoutException", "KMS.KeyUnavailableException",
    ]

    let status: UInt
    let code: String
    /// The region of the bucket, if the store names it.
    let region: String?
    /// Whether the code or the message names the key management service.
    let concernsKMS: Bool
    let concernsEncryption: Bool
    /// The status, the code and the message.
    let summary: String

    init(_ response: Reply, secrets: [String]) {
        let root = XMLElement(response.body)
        let error = root?["Error"] ?? root
        let message = error?["Message"]?.text ?? ""
        let given = error?["Code"]?.text ?? ""
        func shown(_ text: String) -> String {
            Self.excerpt(
                secrets.filter { !$0.isEmpty }.reduce(text) { $0.replacing($1, with: "***") })
        }
        status = response.status
        let implied = Self.codesByMessage.first { message.contains($0.key) }?.value
        code = (["AccessDenied", "InvalidRequest"].contains(given) ? implied : nil) ?? given
        region = (response.headers.first(name: "x-amz-bucket-region") ?? error?["Region"]?.text)
            .flatMap { $0.isEmpty ? nil : shown($0) }
        // Whole words only: a message may repeat the name of a bucket or of an object.
        let words = "\(given) \(message)".lowercased().split(separator: " ")
        concernsKMS = words.contains { $0 == "kms" || $0.hasPrefix("kms:") || $0.hasPrefix("kms.") }
        concernsEncryption = words.contains { $0.hasSuffix("encryption") }
        summary = ["HTTP \(status)", shown(given), shown(message)].filter { !$0.isEmpty }
            .joined(separator: ": ")
    }

    var isTemporary: Bool {
        // 501 means that the store lacks the call.
        status >= 500 && status != 501 || status == 408 || status == 429
            || Self.temporaryCodes.contains(code)
    }

    /// The beginning of an untrusted text, in printable ASCII.
    static func excerpt(_ text: String) -> String {
        let bytes = text.utf8.prefix(textMax).map { 0x20...0x7e ~= $0 ? $0 : UInt8(ascii: "?") }
        return String(decoding: bytes, as: UTF8.self)
    }
}
