// SPDX-License-Identifier: Apache-2.0

import Buckets
import NIOHTTP1
import Testing

@testable import ObjectStore

@Suite("A status alone proves nothing")
struct ProofTests {
    /// The MD5 and the CRC-32C of `abc`.
    private static let (tag, checksum) = ("\"900150983cd24fb0d6963f7d28e17f72\"", "Nks/tw==")
    private static let html = "<html><body>Please log in</body></html>"
    private static let error = "<Error><Code>AccessDenied</Code></Error>"
    private static let missing = MockStore.Answer.error(404, "NoSuchKey")
    private static let listed = "<Contents><Key>a/k</Key><Size>3</Size></Contents>"

    private let abc = Array("abc".utf8)

    private static func object(_ text: String) -> MockStore.Answer {
        .reply(206, text, headers: ["content-range": "bytes 0-\(text.count - 1)/\(text.count)"])
    }

    private func put(_ client: S3Client) -> BucketError? {
        failure { try client.hasty.put("k", ObjectContent(abc)) }
    }

    // MARK: Uploads

    @Test("the MD5 as the ETag proves an upload", arguments: [tag, tag.uppercased()])
    func etag(tag: String) throws {
        let store = try MockStore(.reply(200, headers: ["etag": tag]))
        #expect(put(try store.client()) == nil)
        #expect(store.requests.map { $0["user-agent"] } == ["Test/1"])
        #expect(!store.requests[0].head.headers.contains { $0.name.contains("checksum") })
        #expect(!store.requests[0].head.headers.contains { $0.name.contains("encryption") })
    }

    @Test("an upload that is answered with a body has failed, whatever its ETag")
    func body() throws {
        let store = try MockStore(
            .reply(200, Self.html, headers: ["etag": Self.tag]),
            .reply(200, Self.error, headers: ["etag": Self.tag]), Self.missing)
        let client = try store.client()
        #expect((0..<3).map { _ in put(client)?.reason } == [.response, .permission, .response])
    }

    @Test("a temporary error with status 200 is retried")
    func hiddenError() throws {
        let store = try MockStore(.error(200, "InternalError"), .stored)
        try store.client().patient.put("k", ObjectContent(abc))
        #expect(store.requests.map(\.body) == [abc, abc])
    }

    @Test(
        "without a matching ETag or checksum, only the same bytes read back prove an upload",
        arguments: [
            [:], ["etag": "\"opaque\""], ["x-amz-checksum-crc32c": checksum],
            ["etag": "\"opaque\"", "x-amz-checksum-crc32c": "AAAAAA=="],
        ] as [HTTPHeaders])
    func readingBack(headers: HTTPHeaders) throws {
        let answers = ["abc", "abd", "ab", "abcd"].map(Self.object) + [Self.missing, .reply(200)]
        let reasons = try answers.map {
            put(try MockStore(.reply(200, headers: headers), $0).client())?.reason
        }
        #expect(reasons == [nil, .response, .response, .response, .response, .response])
    }

    @Test("a large upload is read back in ranges, up to its end", arguments: [false, true])
    func readingBackInRanges(isLonger: Bool) throws {
        let size = 8 << 20
        let total = isLonger ? size + 1 : size
        let first = MockStore.Answer.reply(
            206, String(repeating: "x", count: size),
            headers: ["content-range": "bytes 0-\(size - 1)/\(total)"])
        let rest: MockStore.Answer =
            isLonger
            ? .reply(206, "x", headers: ["content-range": "bytes \(size)-\(size)/\(total)"])
            : .error(416, "InvalidRange")
        let client = try MockStore(.reply(200), first, rest).client()
        let content = ObjectContent([UInt8](repeating: UInt8(ascii: "x"), count: size))
        #expect((failure { try client.hasty.put("k", content) } != nil) == isLonger)
    }

    @Test("once a bucket has used KMS by default, a checksum replaces the reading back")
    func defaultKMS() throws {
        var headers: HTTPHeaders = [
            "etag": "\"opaque\"", "x-amz-server-side-encryption": "aws:kms",
        ]
        let first = MockStore.Answer.reply(200, headers: headers)
        headers.add(name: "x-amz-checksum-crc32c", value: Self.checksum)
        let store = try MockStore(first, Self.object("abc"), .reply(200, headers: headers))
        let client = try store.client()
        #expect(put(client) == nil && put(client) == nil)
        #expect(store.requests.map { $0["x-amz-checksum-crc32c"] } == [nil, nil, Self.checksum])
    }

    @Test("encryption is asked for in signed headers, and must be confirmed")
    func encryption() throws {
        let store = try MockStore(
            .reply(200, headers: ["etag": Self.tag, "x-amz-server-side-encryption": "aws:kms"]),
            .stored)
        let client = try store.client { settings, _ in
            (settings.encryption, settings.encryptionKey) = (.kms, "alias/logs")
        }
        #expect(put(client) == nil)
        #expect(put(client)?.description.contains("did not encrypt") == true)
        let request = store.requests[0]
        #expect(request["x-amz-server-side-encryption"] == "aws:kms")
        #expect(request["x-amz-server-side-encryption-aws-kms-key-id"] == "alias/logs")
        #expect(request["x-amz-checksum-crc32c"] == Self.checksum)
        #expect(request["authorization"]?.contains("-aws-kms-key-id") == true)
    }

    @Test(
        "a KMS key that cannot be used is named, and does not make the object count as missing",
        arguments: [
            MockStore.Answer.error(400, "KMS.DisabledException"),
            .error(404, "KMS.NotFoundException"), .error(403, "AccessDenied"),
            .error(403, "AccessDenied", "<Message>not authorized to perform: kms:X</Message>"),
        ])
    func keyErrors(answer: MockStore.Answer) throws {
        let client = try MockStore(answer).client { settings, _ in settings.encryption = .kms }
        let read = failure { try client.hasty.get("k", range: 0..<1) }
        #expect(read?.reason == .permission || read?.reason == .unreadableObject)
        #expect(read?.description.contains("kms:Decrypt") == true)
        #expect(put(client)?.description.contains("kms:GenerateDataKey") == true)
    }

    // MARK: Reads

    @Test("status 200 answers a range with the whole object, by its ETag or its listed size")
    func wholeObject() throws {
        let store = try MockStore(
            .reply(200, "abc", headers: ["etag": Self.tag]),
            .reply(200, "abc", headers: ["etag": "\"opaque\""]), .page(Self.listed))
        let bucket = try store.client().hasty
        #expect(try bucket.get("k", range: 0..<3, blockSize: 2) == [[97, 98], [99]])
        #expect(try bucket.get("k", range: 0..<Int.max) == abc)
        #expect(store.requests.count == 3)
    }

    @Test(
        "a gateway's answer is neither an object, nor its end, nor its absence",
        arguments: [
            MockStore.Answer.reply(200), .reply(204), .reply(200, "abc"), .reply(200, html),
            .reply(200, "abc", headers: ["etag": "\"page\"", "content-type": "text/html"]),
            .reply(200, "abcd", headers: ["etag": "\"opaque\""]), .error(200, "NoSuchKey"),
            .reply(404), .reply(404, html), .error(404, "NotFound"), .reply(416),
            .reply(416, html), .reply(416, headers: ["content-range": "bytes */3"]),
        ])
    func foreignRead(answer: MockStore.Answer) throws {
        let bucket = try MockStore(answer, .page(Self.listed)).client().hasty
        #expect(failure { try bucket.get("k", range: 0..<1000) }?.reason == .response)
    }

    @Test("the whole object does not answer a part of it", arguments: [0..<2, 1..<9])
    func ignoredRange(range: Range<Int>) throws {
        let bucket = try MockStore(.reply(200, "abc", headers: ["etag": Self.tag])).client().hasty
        #expect(failure { try bucket.get("k", range: range) }?.reason == .response)
    }

    // MARK: Deletions and listings

    @Test("a deletion with status 200 counts only if the object is gone")
    func deletion() throws {
        let scripts: [[MockStore.Answer]] = [
            [.reply(200), Self.missing], [.reply(200), Self.object("a")], [.reply(200)],
            [.reply(200, Self.html), Self.missing], [.reply(200, Self.error), Self.missing],
            [.reply(404, Self.html)],
        ]
        let reasons = scripts.map { answers in
            failure { try MockStore(answers: answers).client().hasty.delete("k") }?.reason
        }
        #expect(reasons == [nil, .response, .response, .response, .permission, .response])
    }

    @Test(
        "a page that does not answer the request is no empty listing",
        arguments: [
            MockStore.Answer.reply(200), .reply(200, html), .error(200, "NoSuchKey"), missing,
            .reply(200, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"),
            .page("", of: "b/k"), .page("", of: "a/k/more"), .page("<Name>other</Name>"),
            .page("<StartAfter>a/z</StartAfter>"),
            .page("<ContinuationToken>1</ContinuationToken>"),
        ], [false, true])
    func foreignListing(answer: MockStore.Answer, folders: Bool) throws {
        let bucket = try MockStore(answer).client().hasty
        #expect(failure { try bucket.list("k", folders: folders) { _ in } }?.reason == .response)
    }

    @Test("a listing has the depth that was asked for", arguments: [false, true])
    func depth(folders: Bool) throws {
        let bucket = try MockStore(
            .page("<CommonPrefixes><Prefix>a/k/</Prefix></CommonPrefixes>"),
            .page("<Contents><Key>a/k/l</Key><Size>3</Size></Contents>")
        ).client().hasty
        let passes = (0..<2).map { _ in
            failure { try bucket.list("k", folders: folders) { _ in } } == nil
        }
        #expect(passes == [folders, !folders])
    }
}
