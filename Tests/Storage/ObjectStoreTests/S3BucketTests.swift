// SPDX-License-Identifier: Apache-2.0

import Buckets
import NIOHTTP1
import Testing

@testable import ObjectStore

@Suite("The four calls")
struct S3BucketTests {
    private func list(_ bucket: any Bucket) throws -> [ListedObject] {
        var all: [ListedObject] = []
        try bucket.list("k", folders: true) { all += $0 }
        return all
    }

    @Test("an upload has its length and a signed MD5")
    func put() throws {
        let store = try MockStore(.stored)
        let client = try store.client()
        try client.hasty.put("b c+", ObjectContent(Array("abc".utf8)))
        try client.hasty.put("empty", ObjectContent([]))
        let request = store.requests[0]
        #expect(request.line == "PUT /logs/a/b%20c%2B")
        #expect(request.body == Array("abc".utf8))
        #expect(request["content-length"] == "3")
        #expect(request["content-md5"] == "kAFQmDzST7DWlj99KOF/cg==")
        #expect(request["authorization"]?.contains("SignedHeaders=content-md5;host;") == true)
        #expect(store.requests[1]["content-length"] == "0")
        #expect(client.stats.puts == 2)
        #expect(client.stats.bytesSent == 3)
    }

    @Test("an error of the content is passed on, without a retry", arguments: [1, 2])
    func contentError(failingPass: Int) throws {
        let error = BucketError(.unavailable, "from the content")
        var passes = 0
        let content = ObjectContent(size: 2) { sink throws(BucketError) in
            passes += 1
            try sink([1])
            if passes == failingPass { throw error }
            try sink([2])
        }
        let client = try MockStore(.stored).client()
        #expect(failure { try client.patient.put("k", content) } == error)
        #expect(passes == failingPass)
    }

    @Test("content of the wrong size is refused", arguments: [1, 3])
    func wrongSize(size: Int) throws {
        let content = ObjectContent(size: size) { sink throws(BucketError) in try sink([1, 2]) }
        let client = try MockStore(.stored).client()
        #expect(failure { try client.hasty.put("k", content) }?.reason == .content)
    }

    @Test("a read returns the part of the range that the object has")
    func get() throws {
        let store = try MockStore(
            .reply(206, "cde", headers: ["content-range": "bytes 2-4/5"]),
            .error(416, "InvalidRange"))
        let client = try store.client()
        #expect(try client.hasty.get("k", range: 2..<Int.max) == Array("cde".utf8))
        #expect(client.stats.bytesReceived == 3)
        #expect(try client.hasty.get("k", range: 5..<9) == [])
        #expect(try client.hasty.get("k", range: 5..<5) == [])
        #expect(store.requests.map { $0["range"] } == ["bytes=2-\(Int.max - 1)", "bytes=5-8"])
    }

    @Test(
        "a read refuses all but the range that it asked for",
        arguments: [
            MockStore.Answer.reply(200, "cde"), .reply(206, "cde"),
            .reply(200, "cde", headers: ["content-range": "bytes 2-4/9"]),
            .reply(206, "abc", headers: ["content-range": "bytes 0-2/9"]),
            .reply(206, "cd", headers: ["content-range": "bytes 2-3/9"]),
            .reply(206, "cd", headers: ["content-range": "bytes 2-4/9"]),
            .reply(206, "cdef", headers: ["content-range": "bytes 2-4/9"]),
            .reply(
                206, "cdef",
                headers: ["content-range": "bytes 2-4/9", "transfer-encoding": "chunked"]),
        ])
    func wrongRange(answer: MockStore.Answer) throws {
        let client = try MockStore(answer).client()
        #expect(failure { try client.hasty.get("k", range: 2..<5) }?.reason == .response)
        #expect(client.stats.bytesReceived <= 3)
    }

    @Test("deleting a missing object succeeds, but not in a missing bucket")
    func delete() throws {
        let store = try MockStore(
            .reply(204), .error(404, "NoSuchKey"), .error(404, "NoSuchBucket"))
        let bucket = try store.client().hasty
        try bucket.delete("k")
        try bucket.delete("k")
        #expect(failure { try bucket.delete("k") }?.reason == .bucket)
    }

    @Test("a listing follows the token past short and empty pages")
    func paging() throws {
        let store = try MockStore(
            .page("<Contents><Key>a/k&amp;&#x41;</Key><Size>7</Size></Contents>", next: "1+/="),
            .page("", next: "2"), .reply(200, "<ListBucketResult><IsTruncated>fal"),
            .page("<CommonPrefixes><Prefix>a/k/</Prefix></CommonPrefixes>"))
        #expect(
            try list(store.client().patient) == [
                ListedObject(key: "k&A", size: 7), ListedObject(key: "k/", size: 0),
            ])
        let rest = "delimiter=%2F&list-type=2&prefix=a%2Fk"
        let tokens = ["1%2B%2F%3D", "2", "2"].map { "continuation-token=\($0)&" }
        #expect(store.requests.map(\.line) == ([""] + tokens).map { "GET /logs?\($0)\(rest)" })
    }

    @Test("a listing that is incomplete, endless or too large is an error", arguments: 0..<8)
    func badListing(index: Int) throws {
        let answers: [MockStore.Answer] = [
            .reply(
                200,
                "<ListAllMyBucketsResult><IsTruncated>false</IsTruncated></ListAllMyBucketsResult>"),
            .reply(200, "<ListBucketResult><Prefix>a/k</Prefix></ListBucketResult>"),
            .page("", next: ""), .page("", next: "again"),
            .page("<Contents><Key>other</Key><Size>1</Size></Contents>"),
            .page(String(repeating: " ", count: 8 << 20)),
            .page(String(repeating: "<a>", count: 20) + String(repeating: "</a>", count: 20)),
            .page("<a></b>"),
        ]
        let client = try MockStore(answers[index]).client()
        #expect(failure { try list(client.hasty) }?.reason == .response)
    }

    @Test("the check reports each step that a store gets wrong")
    func check() throws {
        let stale = MockStore.Answer.error(416, "InvalidRange")
        let store = try MockStore(.stored, stale, .page("", of: "a/check/"), .reply(204), stale)
        let steps = BucketCheck.run(on: try store.client().hasty)
        #expect(steps.map(\.name) == ["put", "get", "list", "delete", "get missing"])
        #expect(steps.map(\.error?.reason) == [nil, .response, .response, nil, .response])
        let refusing = try MockStore(.error(403, "AccessDenied")).client()
        #expect(BucketCheck.run(on: refusing.hasty).map(\.error?.reason) == [.permission])
    }
}
