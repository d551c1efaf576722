// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
package import Logging
internal import NIOHTTP1
internal import Synchronization

/// The connections, credentials and upload rate that all calls to one bucket share.
package final class S3Client: Sendable {
    /// Reads a small text file with a secret; refuses one that everybody can read, unless permitted.
    package typealias FileReader =
        @Sendable (_ path: String, _ mayBePublic: Bool) throws(BucketError) -> String

    /// The most times that one call is repeated with new credentials.
    private static let renewalsMax = 2
    /// Uploads may catch up on this much unused time, which makes up for late wake-ups.
    private static let burst = Duration.milliseconds(20)

    let settings: BucketSettings
    private let host: Host
    private let logger: Logger
    private let transport: Transport
    private let credentials: CredentialCache
    private let counts = Mutex(BucketStats())
    private let hasSeenKMS = Atomic(false)
    /// The time at which the upload rate permits the next bytes.
    private let nextSend = Mutex(ContinuousClock.now)

    /// Reads the CA file; contacts nobody, and reads no credentials yet.
    package convenience init(
        settings: BucketSettings, userAgent: String, logger: Logger, readFile: @escaping FileReader
    ) throws(BucketError) {
        try self.init(
            settings: settings, userAgent: userAgent, logger: logger, readFile: readFile,
            host: Host())
    }

    init(
        settings: BucketSettings, userAgent: String, logger: Logger, readFile: @escaping FileReader,
        host: Host
    ) throws(BucketError) {
        precondition(settings.uploadRate > 0, "the upload rate is \(settings.uploadRate)")
        self.settings = settings
        self.host = host
        self.logger = logger
        transport = try Transport(ca: settings.ca, userAgent: userAgent, variables: host.variable)
        credentials = CredentialCache(
            CredentialLoader(
                settings: settings, transport: transport, host: host, readFile: readFile),
            logger: logger)
    }

    package var stats: BucketStats { counts.withLock { $0 } }

    /// A bucket whose calls start no new attempt after `timeout`, and then throw the last error.
    ///
    /// An attempt ends after `timeout` without progress, but after 10 s at least and 30 s at most.
    /// Each page of a listing has the whole timeout.
    package func bucket(timeout: Duration) -> any Bucket {
        S3Bucket(client: self, timeout: timeout)
    }

    /// Makes all blocked and later calls throw `stopped`, and closes the connections.
    package func close() { transport.close() }

    func checkOpen() throws(BucketError) {
        guard !transport.isClosed else { throw Failure.stopped.error }
    }

    /// Whether uploads are encrypted with KMS, by the settings or by the bucket's default.
    var usesKMS: Bool { settings.encryption.usesKMS || hasSeenKMS.load(ordering: .relaxed) }

    /// Notes that the store has encrypted an upload with KMS.
    func noteKMS() { hasSeenKMS.store(true, ordering: .relaxed) }

    /// Makes attempts until `interpret` accepts a response; it returns `nil` for the store's errors.
    func perform<Value>(
        _ call: Call, timeout: Duration, interpret: (Reply) throws(Failure) -> Value?
    ) throws(BucketError) -> Value {
        let start = ContinuousClock.now
        var backoff = Backoff(
            first: host.backoffRange.lowerBound, limit: host.backoffRange.upperBound)
        var refusals: [(credentials: Credentials, error: BucketError)] = []
        while true {
            try checkOpen()
            var failure: Failure
            do throws(Failure) {
                let used = try credentials.current()
                if let last = refusals.last, last.credentials == used { throw Failure(last.error) }
                let response = try send(call, used, timeout: timeout)
                if !response.hidesError, let value = try interpret(response) { return value }
                failure = Failure(response, to: call, settings, secrets: used.secrets)
                if failure.error.reason == .credentials {
                    credentials.discard(used)
                    refusals.append((used, failure.error))
                    failure.isTemporary = refusals.count <= Self.renewalsMax
                }
            } catch {
                // No request was made with credentials that the store has just refused.
                if error.error == refusals.last?.error { throw error.error }
                failure = error
            }
            if ![.missingObject, .stopped].contains(failure.error.reason) {
                counts.withLock { $0.failedAttempts += 1 }
            }
            let pause = max(
                host.backoffRange.lowerBound, backoff.next() * Double.random(in: 0.5...1))
            guard failure.isTemporary, start.duration(to: .now) + pause < timeout else {
                throw failure.error
            }
            logger.debug("retrying a call of the bucket", metadata: ["error": "\(failure.error)"])
            do { try transport.pause(pause) } catch { throw error.error }
        }
    }

    private func send(
        _ call: Call, _ credentials: Credentials, timeout: Duration
    ) throws(Failure) -> Reply {
        let address = settings.address
        let object = call.key.map { "/" + $0 } ?? (address.path.isEmpty ? "/" : "")
        var signature = Signature(
            method: call.kind.method.rawValue,
            path: PercentEncoding.encode(address.path + object, keepsSlashes: true),
            query: PercentEncoding.form(call.query), headers: call.headers)
        signature.headers["host"] = address.host
        signature.headers["x-amz-date"] = Signature.time(milliseconds: host.milliseconds())
        signature.headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD"
        if !credentials.token.isEmpty {
            signature.headers["x-amz-security-token"] = credentials.token
        }
        var headers = signature.headers
        headers["authorization"] = signature.authorization(credentials, region: settings.region)
        let origin = address.scheme + address.host
        let request = Transport.Request(
            method: call.kind.method,
            url: origin + signature.path + (call.query.isEmpty ? "" : "?" + signature.query),
            headers: headers, content: call.content, expected: call.expected,
            stallMax: min(max(timeout, host.stallRange.lowerBound), host.stallRange.upperBound),
            peer: "\(origin) (remote.endpoint)", willSend: pace,
            // At a low rate, small slices keep the store from taking an upload for stalled.
            sliceMax: min(max(settings.uploadRate / 16, 1), Transport.sliceMax))
        counts.withLock { $0[keyPath: call.kind.counter] += 1 }
        let response = try transport.send(request)
        counts.withLock { $0.bytesReceived += response.size }
        return response
    }

    /// Waits until the upload rate permits some bytes.
    private func pace(_ count: Int) throws(Failure) {
        let now = ContinuousClock.now
        let turn = nextSend.withLock { next in
            let turn = max(next, now - Self.burst)
            next = turn + .seconds(count) / settings.uploadRate
            return turn
        }
        if turn > now { try transport.pause(turn - now) }
        counts.withLock { $0.bytesSent += count }
    }
}
