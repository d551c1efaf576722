// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import NIOHTTP1

/// The four calls, as PutObject, GetObject, DeleteObject and ListObjectsV2.
///
/// Status 200 alone proves nothing: gateways send it with pages of their own, or with no body.
struct S3Bucket: Bucket {
    let client: S3Client
    let timeout: Duration

    var folder: String { client.settings.folder }

    // MARK: Reading

    func get(_ key: String, range: Range<Int>) throws(BucketError) -> [UInt8] {
        try get(key, range: range, blockSize: .max).first ?? []
    }

    func get(_ key: String, range: Range<Int>, blockSize: Int) throws(BucketError) -> [[UInt8]] {
        precondition(range.lowerBound >= 0, "the range \(range) begins before the object")
        guard !range.isEmpty else { return [] }
        let wanted = "\(range.lowerBound)-\(range.upperBound - 1)"
        let call = Call(
            kind: .get, key: folder + key, headers: ["range": "bytes=\(wanted)"],
            expected: .init(sizeMax: range.count, blockSize: blockSize))
        let response = try client.perform(call, timeout: timeout) { response in
            response.status / 100 == 2 || Self.endsBefore(range, response) ? response : nil
        }
        let given = response.headers.first(name: "content-range") ?? "none"
        switch response.status {
        case 416: return []
        case 206 where !response.isOversized && Self.matches(given, range, count: response.size):
            return response.blocks
        case 200 where range.lowerBound == 0 && response.size <= range.count:
            if try isWholeObject(key, response) { return response.blocks }
        default: break
        }
        throw call.unconfirmed(
            "the store did not send bytes \(wanted) (HTTP \(response.status), Content-Range: "
                + "\(Refusal.excerpt(given)))")
    }

    /// Whether a Content-Range and the size of its body are all of `range` that the object has.
    private static func matches(_ header: String, _ range: Range<Int>, count: Int) -> Bool {
        guard let size = objectSize(in: header), size > range.lowerBound else { return false }
        let end = min(size, range.upperBound)
        return header == "bytes \(range.lowerBound)-\(end - 1)/\(size)"
            && count == end - range.lowerBound
    }

    /// Whether a response is the store's answer that the object ends before a range.
    private static func endsBefore(_ range: Range<Int>, _ response: Reply) -> Bool {
        guard response.status == 416 else { return false }
        guard let size = response.headers.first(name: "content-range").flatMap(objectSize) else {
            return Refusal(response, secrets: []).code == "InvalidRange"
        }
        return size <= range.lowerBound
    }

    private static func objectSize(in contentRange: String) -> Int? {
        contentRange.split(separator: "/").last.flatMap { Int($0) }
    }

    /// Whether the body of a response with status 200 is the object: by its ETag, or else by its size.
    private func isWholeObject(_ key: String, _ response: Reply) throws(BucketError) -> Bool {
        guard !response.isOversized, response.headers.contains(name: "etag"),
            response.headers.first(name: "content-type")?.lowercased().contains("html") != true
        else { return false }
        var digest = ObjectDigest()
        for block in response.blocks { digest.add(block) }
        if digest.matchesETag(of: response) { return true }
        var isListed = false
        try list(key, folders: false) { page in
            if page.contains(ListedObject(key: key, size: response.size)) { isListed = true }
        }
        return isListed
    }

    // MARK: Deleting

    func delete(_ key: String) throws(BucketError) {
        let call = Call(kind: .delete, key: folder + key)
        do throws(BucketError) {
            let status = try client.perform(call, timeout: timeout) { response in
                [200, 204].contains(response.status) && response.isBlank ? response.status : nil
            }
            guard status == 200 else { return }
            // The protocol has 204, so this may be a gateway's answer.
            _ = try get(key, range: 0..<1)
        } catch  where error.reason == .missingObject {
            return
        }
        throw call.unconfirmed("the deletion was acknowledged, but the object still exists")
    }

    // MARK: Listing

    func list(
        _ prefix: String, folders: Bool, page: ([ListedObject]) throws(BucketError) -> Void
    ) throws(BucketError) {
        var call = Call(
            kind: .list, query: ["list-type": "2", "prefix": folder + prefix],
            expected: .init(sizeMax: ListingPage.sizeMax))
        if folders { call.query["delimiter"] = "/" }
        // The hashes of the tokens so far: a store that repeats one would never end the listing.
        var seen: Set<Int> = []
        repeat {
            let next = try client.perform(call, timeout: timeout) {
                response throws(Failure) -> ListingPage? in
                guard response.status == 200 else { return nil }
                guard let next = ListingPage(response.body, answering: call, client.settings),
                    next.next.map({ seen.insert($0.hashValue).inserted }) ?? true
                else {
                    // Amazon documents that a response with status 200 may be invalid XML.
                    throw Failure(
                        .response,
                        "\(call.summary): the listing is malformed, too large or of other objects; "
                            + "check remote.endpoint and remote.path_style",
                        isTemporary: !response.isOversized)
                }
                return next
            }
            if !next.objects.isEmpty { try page(next.objects) }
            call.query["continuation-token"] = next.next
        } while call.query["continuation-token"] != nil
    }
}
