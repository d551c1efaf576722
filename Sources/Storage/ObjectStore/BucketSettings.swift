// SPDX-License-Identifier: Apache-2.0

/// The location of a bucket, and the means to access it.
package struct BucketSettings: Sendable, Equatable {
    /// The one source of credentials; no other is tried.
    package enum CredentialSource: String, Sendable, CaseIterable {
        case file
        case environment
        case webIdentity = "web-identity"
        case container
        case instance
    }

    /// The server-side encryption that uploads ask for, with the names of the protocol.
    package enum Encryption: String, Sendable, CaseIterable {
        /// None is asked for, so the bucket's default applies.
        case `default`
        case storeKeys = "AES256"
        case kms = "aws:kms"
        case dualLayerKMS = "aws:kms:dsse"

        package var usesKMS: Bool { self == .kms || self == .dualLayerKMS }
    }

    package var bucket = ""
    /// The folder of all keys; empty for none.
    package var prefix = ""
    /// The store as `http://HOST[:PORT]` or `https://HOST[:PORT]`; empty for Amazon S3.
    package var endpoint = ""
    package var region = "us-east-1"
    /// Whether the bucket is named in the path instead of the host; `nil` to decide by the endpoint.
    package var pathStyle: Bool?
    /// The file with the CA certificates; empty for those of the system.
    package var ca = ""
    package var credentials = CredentialSource.file
    /// The file with the keys, or with the token for the endpoint of the credentials.
    package var credentialsFile = ""
    /// The URL that issues credentials; empty for the default of the source.
    package var credentialsEndpoint = ""
    /// The ARN of the role to assume with a web identity; empty for `AWS_ROLE_ARN`.
    package var role = ""
    package var encryption = Encryption.default
    /// The id, alias or ARN of the KMS key; empty for the store's default key.
    package var encryptionKey = ""
    /// The limit of all uploads together, in bytes per second.
    package var uploadRate = 100 << 20

    package init() {}

    /// The folder of all keys with a final slash, or empty.
    var folder: String { prefix.split(separator: "/").map { $0 + "/" }.joined() }

    /// The scheme, the host with its port, and the path of the bucket without a final slash.
    var address: (scheme: String, host: String, path: String) {
        let parts = (endpoint.isEmpty ? amazonURL(of: "s3") : endpoint).split(separator: "/")
        let scheme = String(parts.first ?? "") + "//"
        let host = String(parts.dropFirst().first ?? "")
        // Amazon's wildcard certificate does not cover a name with dots.
        let isInPath = pathStyle ?? (!endpoint.isEmpty || bucket.contains("."))
        return isInPath ? (scheme, host, "/" + bucket) : (scheme, "\(bucket).\(host)", "")
    }

    func amazonURL(of service: String) -> String {
        "https://\(service).\(region).amazonaws.com\(region.hasPrefix("cn-") ? ".cn" : "")"
    }
}
