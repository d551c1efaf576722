// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import ObjectStore

extension SettingsRules {
    /// The rules for `remote.*`.
    static func remote(in settings: Settings) -> [Rule] {
        guard let bucket = settings.remote?.bucket else {
            // Defaults are permitted, since the example file has all keys.
            let defaults = Settings()
            let changed = SettingsTable.remote.filter { $0.read(settings) != $0.read(defaults) }
            return [
                Rule(
                    keys: ["remote.bucket"] + changed.map(\.key),
                    demand: "the settings of object storage require remote.bucket",
                    holds: { _ in changed.isEmpty }),
                Rule(
                    keys: ["topics.default.remote.storage.enable", "remote.bucket"],
                    demand: "tiered topics require remote.bucket",
                    holds: { !$0.topicDefaults.remote.isEnabled }),
            ]
        }
        let store = TelemetrySettings.Endpoint(bucket.endpoint)
        let issuer = TelemetrySettings.Endpoint(bucket.credentialsEndpoint)
        // The agents of instances and containers have link-local addresses, and no TLS.
        let isAgent = bucket.credentials != .webIdentity && issuer?.isLinkLocal == true
        return credentials(of: bucket) + [
            plaintext("remote.endpoint", store),
            plaintext("remote.credentials_endpoint", isAgent ? nil : issuer),
            Rule(
                keys: ["remote.path_style", "remote.endpoint"],
                demand: "a store at an IP address requires the path style",
                holds: { _ in bucket.pathStyle != false || store?.isAddress != true }),
            Rule(
                keys: ["remote.encryption_key", "remote.encryption"],
                demand: "remote.encryption_key has no effect without encryption by KMS",
                hint: "Set remote.encryption to aws:kms.",
                holds: { _ in bucket.encryptionKey.isEmpty || bucket.encryption.usesKMS }),
        ]
    }

    private static func credentials(of bucket: BucketSettings) -> [Rule] {
        func usedOnly(
            _ key: String, _ value: String, by sources: [BucketSettings.CredentialSource]
        ) -> Rule {
            Rule(
                keys: [key, "remote.credentials"],
                demand: "\(key) has no effect with this source of credentials",
                holds: { _ in value.isEmpty || sources.contains(bucket.credentials) })
        }
        return [
            Rule(
                keys: ["remote.credentials_file", "remote.credentials"],
                demand: "the bucket requires credentials",
                hint: "Set remote.credentials_file, or another source in remote.credentials.",
                holds: { _ in bucket.credentials != .file || !bucket.credentialsFile.isEmpty }),
            usedOnly(
                "remote.credentials_file", bucket.credentialsFile,
                by: [.file, .webIdentity, .container]),
            usedOnly(
                "remote.credentials_endpoint", bucket.credentialsEndpoint,
                by: [.webIdentity, .container, .instance]),
            usedOnly("remote.role", bucket.role, by: [.webIdentity]),
            Rule(
                keys: ["remote.credentials_endpoint", "remote.endpoint"],
                demand: "web-identity at another store than Amazon S3 requires an endpoint",
                hint: "Set remote.credentials_endpoint to the URL of the Security Token Service.",
                holds: { _ in
                    bucket.credentials != .webIdentity || bucket.endpoint.isEmpty
                        || !bucket.credentialsEndpoint.isEmpty
                }),
        ]
    }

    private static func plaintext(_ key: String, _ endpoint: TelemetrySettings.Endpoint?) -> Rule {
        Rule(
            keys: [key], demand: "without TLS, \(key) must be a loopback address",
            code: .plaintextRefused,
            hint: "Use https://, or accept the risk with --insecure-allow-plaintext.",
            holds: { settings in
                guard let endpoint, !endpoint.isSecure else { return true }
                return settings.listen.insecureAllowPlaintext || endpoint.isLoopback == true
            })
    }
}

extension TelemetrySettings.Endpoint {
    /// `nil` for a name other than localhost.
    fileprivate var isLoopback: Bool? { ListenAddress(host: host, port: port).isLoopback }
    fileprivate var isAddress: Bool { isLoopback != nil && host != "localhost" }
    /// Includes the block that EC2 uses for the same purpose with IPv6.
    fileprivate var isLinkLocal: Bool {
        isAddress && (host.hasPrefix("169.254.") || host.hasPrefix("fd00:ec2::"))
    }
}
