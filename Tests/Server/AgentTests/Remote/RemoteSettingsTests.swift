// SPDX-License-Identifier: Apache-2.0

import Buckets
import ClusterCore
import Faults
import Foundation
import Logging
import ObjectStore
import Testing

@testable import Agent

@Suite("The settings of object storage")
struct RemoteSettingsTests {
    /// A loader with a bucket and a file of credentials; keys that begin with a dot are remote ones.
    private func loader(_ values: [String: String] = [:]) -> SettingsLoader {
        let all = [".bucket": "logs", ".credentials_file": "keys"].merging(values) { $1 }
        let flags = all.map { ($0.key.hasPrefix(".") ? "remote" + $0.key : $0.key, $0.value) }
        return SettingsLoader(flags: Dictionary(uniqueKeysWithValues: flags))
    }

    @Test("object storage is off without a bucket, and has defaults with one")
    func defaults() throws {
        #expect(Settings().remote == nil)
        #expect(!Settings().shared.contains { $0.name.hasPrefix("remote.") })
        let settings = try loader().load().settings
        let remote = try #require(settings.remote)
        #expect(remote.cache == nil && remote.bucket.uploadRate == 100 << 20)
        #expect(remote.pointInterval == .seconds(300) && remote.pointsKept == 288)
        #expect(settings.shared.contains(TopicOverride(name: "remote.bucket", value: "logs")))
    }

    @Test("each key sets its value")
    func values() throws {
        let remote = try loader([
            ".prefix": "a/b", ".endpoint": "https://s.example", ".region": "r", ".ca": "ca.pem",
            ".path_style": "no", ".credentials": "web-identity", ".role": "arn:r",
            ".credentials_endpoint": "https://sts.example", ".upload.rate": "1MiB",
            ".cache": "16MiB", ".point.interval": "1s", ".points": "1",
        ]).load().settings.remote
        var bucket = BucketSettings()
        (bucket.bucket, bucket.prefix, bucket.endpoint) = ("logs", "a/b", "https://s.example")
        (bucket.region, bucket.ca, bucket.pathStyle) = ("r", "ca.pem", false)
        (bucket.credentials, bucket.credentialsFile, bucket.role) = (.webIdentity, "keys", "arn:r")
        (bucket.credentialsEndpoint, bucket.uploadRate) = ("https://sts.example", 1 << 20)
        #expect(
            remote
                == RemoteSettings(
                    bucket: bucket, cache: 16 << 20, pointInterval: .seconds(1), pointsKept: 1))
    }

    @Test(
        "wrong settings are named",
        arguments: [
            ([".bucket": ""], "require remote.bucket"), ([".bucket": "s3://logs"], "remote.bucket"),
            ([".prefix": "a/../b"], "remote.prefix"), ([".region": "a/b"], "remote.region"),
            ([".endpoint": "https://s.example/logs"], "remote.endpoint"),
            ([".endpoint": "http://s.example"], "without TLS, remote.endpoint"),
            ([".endpoint": "https://127.0.0.1", ".path_style": "false"], "path style"),
            ([".credentials_file": ""], "requires credentials"),
            ([".credentials": "environment"], "remote.credentials_file has no effect"),
            ([".credentials_endpoint": "https://s.example"], "_endpoint has no effect"),
            ([".role": "arn:r"], "remote.role has no effect"),
            ([".credentials": "web-identity", ".endpoint": "https://s.example"], "an endpoint"),
            (
                [".credentials": "container", ".credentials_endpoint": "http://169.254.example"],
                "without TLS, remote.credentials_endpoint"
            ),
            ([".encryption": "kms"], "remote.encryption"),
            ([".encryption": "aws:kms", ".encryption_key": "a b"], "remote.encryption_key"),
            ([".encryption": "AES256", ".encryption_key": "k"], "_key has no effect"),
            ([".cache": "15MiB"], "remote.cache"), ([".points": "0"], "remote.points"),
            ([".point.interval": "999ms"], "remote.point.interval"),
        ])
    func refusals(values: [String: String], words: String) {
        #expect(loader(values).check().map { $0.message.contains(words) } == [true])
    }

    @Test("plain HTTP is permitted on loopback, or by the setting")
    func plaintext() {
        #expect(loader([".endpoint": "http://[::1]:9000"]).check().isEmpty)
        let values = [".endpoint": "http://s.example", "insecure_allow_plaintext": "true"]
        #expect(loader(values).check().isEmpty)
    }

    @Test("a file of keys that everybody can read is refused")
    func publicFile() throws {
        let path = NSTemporaryDirectory() + "credentials-\(UUID())"
        try "token".write(toFile: path, atomically: false, encoding: .utf8)
        defer { try? FileManager.default.removeItem(atPath: path) }
        try FileManager.default.setAttributes([.posixPermissions: 0o644], ofItemAtPath: path)
        #expect(try SecretFile(path: path, key: "", hint: "", mayBePublic: true).read().count == 5)
        // The file has no keys, so no request is made.
        let values = [".credentials_file": path, ".endpoint": "http://127.0.0.1:1"]
        let remote = try #require(try loader(values).load().settings.remote)
        let client = try S3Client(settings: remote.bucket, logger: Logger(label: "test"))
        let error = #expect(throws: BucketError.self) {
            try client.bucket(timeout: .zero).delete("k")
        }
        #expect(error?.description.hasSuffix("is world-readable; chmod o= \(path)") == true)
    }
}
