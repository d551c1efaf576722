// SPDX-License-Identifier: Apache-2.0

import Buckets
import NIOHTTP1
import Synchronization
import Testing
import Threading

@testable import ObjectStore

@Suite("Retries, errors and closing")
struct S3ClientTests {
    /// Content that exceeds the buffers of a connection, with a count of the pieces read.
    private func large(onPiece: @escaping () -> Void = {}) -> ObjectContent {
        let piece = [UInt8](repeating: 7, count: 1 << 20)
        return ObjectContent(size: 64 << 20) { sink throws(BucketError) in
            for _ in 0..<64 {
                onPiece()
                try sink(piece)
            }
        }
    }

    @Test("temporary failures are retried, each with a new signature and all content")
    func retries() throws {
        let store = try MockStore(
            .error(500, "InternalError"), .error(503, "SlowDown"), .reply(429), .reset,
            .error(400, "RequestTimeout"), .stored)
        let time = Atomic<Int64>(0)
        let client = try store.client { _, host in
            host.milliseconds = { time.add(1000, ordering: .relaxed).newValue }
        }
        try client.patient.put("k", ObjectContent([1, 2]))
        #expect(Set(store.requests.map { $0["authorization"] }).count == 6)
        #expect(store.requests.last?.body == [1, 2])
        #expect(client.stats.failedAttempts == 5)
    }

    @Test("no attempt starts after the timeout")
    func timeout() throws {
        let store = try MockStore(.error(503, "SlowDown"), .reply(204))
        #expect(failure { try store.client().hasty.delete("k") }?.reason == .unavailable)
        #expect(store.requests.count == 1)
    }

    @Test("an upload to a store that does not read is held back, and given up")
    func stall() throws {
        let client = try MockStore(.hang).client { _, host in
            host.stallRange = .milliseconds(100) ... .milliseconds(100)
        }
        var pieces = 0
        let error = failure { try client.hasty.put("k", large { pieces += 1 }) }
        #expect(error?.description.contains("made no progress") == true)
        #expect(pieces < 64 + 32)
    }

    @Test("a refusal that arrives during an upload is reported")
    func earlyRefusal() throws {
        let store = try MockStore(.early(404, "<Error><Code>NoSuchBucket</Code></Error>"))
        #expect(failure { try store.client().hasty.put("k", large()) }?.reason == .bucket)
    }

    @Test(
        "an error names its cause and the setting, and is not retried",
        arguments: [
            (MockStore.Answer.error(404, "NoSuchKey"), BucketError.Reason.missingObject, "GET a/k"),
            (.reply(404, "<html>"), .response, "remote.endpoint"),
            (.error(404, "NoSuchBucket"), .bucket, "remote.bucket"),
            (
                .error(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>"), .region,
                "is in eu-west-1, not us-east-1; set remote.region"
            ),
            (
                .reply(
                    301, "<Error><Code>PermanentRedirect</Code></Error>",
                    headers: ["x-amz-bucket-region": "eu-west-2", "location": "/b"]), .region,
                "eu-west-2"
            ),
            (.error(403, "InvalidAccessKeyId"), .credentials, "remote.credentials (environment)"),
            (.error(403, "SignatureDoesNotMatch"), .credentials, "secret key"),
            (
                .error(403, "AccessDenied", "<Message>Forbidden: Invalid signature</Message>"),
                .credentials, "secret key"
            ),
            (.error(403, "RequestTimeTooSkewed"), .clock, "clock"),
            (.error(403, "AccessDenied"), .permission, "s3:GetObject and s3:ListBucket"),
            (.error(403, "InvalidObjectState"), .unreadableObject, "lifecycle"),
            (.error(501, "NotImplemented"), .response, "NotImplemented"),
        ])
    func errors(answer: MockStore.Answer, reason: BucketError.Reason, words: String) throws {
        let store = try MockStore(answer, .error(416, "InvalidRange"))
        let error = try #require(failure { try store.client().patient.get("k", range: 0..<1) })
        #expect(error.reason == reason)
        #expect(error.description.contains(words))
    }

    @Test("a store's message is shortened, and loses secrets and control characters")
    func untrustedText() throws {
        let text = "SECRET\n\u{1b}[2J TOKEN " + String(repeating: "x", count: 5000)
        let client = try MockStore(.error(400, "Odd", "<Message>\(text)</Message>"))
            .client(variables: ["AWS_SESSION_TOKEN": "TOKEN"])
        let message = try #require(failure { try client.hasty.delete("k") }).description
        #expect(message.contains("Odd: ***??[2J *** x"))
        #expect(message.count < 400)
    }

    @Test("an unreadable CA file is refused at the start")
    func missingAuthorities() throws {
        let error = failure { try MockStore(.hang).client { settings, _ in settings.ca = "/none" } }
        #expect(error?.description.hasPrefix("remote.ca: ") == true)
    }

    @Test("closing ends a call that waits for a response, a retry or its turn", arguments: 0..<3)
    func close(index: Int) async throws {
        let store = try MockStore([.hang, .reply(503), .reply(200)][index])
        let client = try store.client { settings, host in
            host.backoffRange = .seconds(3600) ... .seconds(3600)
            host.stallRange = host.backoffRange
            if index == 2 { settings.uploadRate = 1 }
        }
        let bucket = client.bucket(timeout: .seconds(7200))
        let error = Mutex<BucketError?>(nil)
        let thread = DedicatedThread {
            let content = ObjectContent([UInt8](repeating: 0, count: 3600))
            let result = failure { try bucket.put("k", content) }
            error.withLock { $0 = result }
        }
        while store.requests.isEmpty || index == 1 && client.stats.failedAttempts == 0 {
            try await Task.sleep(for: .milliseconds(1))
        }
        client.close()
        thread.join()
        #expect(error.withLock { $0?.reason } == .stopped)
        #expect(failure { try bucket.get("k", range: 0..<1) }?.reason == .stopped)
    }
}
