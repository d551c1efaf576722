// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Buckets
internal import Faults
internal import Logging
internal import ObjectStore

extension RemoteStorage.Access {
    /// How long an upload repeats a failed call, and how long a call with a waiting caller does.
    private static let (uploadTimeout, timeout) = (Duration.seconds(30), Duration.seconds(5))

    /// The ways to the configured bucket; `nil` without one.
    init?(_ settings: Settings, logger: Logger) throws(Fault) {
        guard let remote = settings.remote else { return nil }
        let client: S3Client
        do throws(BucketError) {
            client = try S3Client(settings: remote.bucket, logger: logger)
        } catch {
            throw Fault(.invalidSetting, error.description)
        }
        self.init(
            patient: client.bucket(timeout: Self.uploadTimeout),
            prompt: client.bucket(timeout: Self.timeout), cacheBytes: settings.remoteCacheBytes,
            close: client.close)
        stats = { client.stats }
    }
}
