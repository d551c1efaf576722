// SPDX-License-Identifier: Apache-2.0

internal import Buckets

/// One response of ListObjectsV2.
struct ListingPage {
    /// Room for 1,000 keys of 1,024 bytes that are all escaped.
    static let sizeMax = 8 << 20

    /// The entries, with keys that are relative to the configured prefix.
    private(set) var objects: [ListedObject] = []
    /// The token of the next page; `nil` on the last.
    private(set) var next: String?

    /// Parses a page; `nil` if it is malformed, or the answer to another request.
    init?(_ body: [UInt8], answering call: Call, _ settings: BucketSettings) {
        guard let root = XMLElement(body), root.name == "ListBucketResult",
            Self.repeats(call.query, of: settings.bucket, in: root),
            let isTruncated = root["IsTruncated"].flatMap({ Bool($0.text) })
        else { return nil }
        if isTruncated {
            guard let token = root["NextContinuationToken"]?.text, !token.isEmpty else {
                return nil
            }
            next = token
        }
        let prefix = call.query["prefix", default: ""].utf8
        let wantsFolders = call.query["delimiter"] != nil
        let folderSize = settings.folder.utf8.count
        for entry in root.children where ["Contents", "CommonPrefixes"].contains(entry.name) {
            let isFolder = entry.name == "CommonPrefixes"
            guard let key = entry[isFolder ? "Prefix" : "Key"]?.text.utf8, key.starts(with: prefix),
                let size = isFolder ? 0 : entry["Size"].flatMap({ Int($0.text) }), size >= 0
            else { return nil }
            // A caller would overlook what is listed at another depth than it has asked for.
            let isNested = key.dropFirst(prefix.count).dropLast().contains(UInt8(ascii: "/"))
            guard wantsFolders ? !isNested : !isFolder else { return nil }
            let relative = String(decoding: key.dropFirst(folderSize), as: UTF8.self)
            objects.append(ListedObject(key: relative, size: size))
        }
    }

    /// Whether a page repeats the request, which is all that tells one empty listing from another.
    private static func repeats(_ query: [String: String], of bucket: String, in root: XMLElement)
        -> Bool
    {
        func text(_ name: String) -> String { root[name]?.text ?? "" }
        // The alias of an access point differs from the name of its bucket.
        let isOfBucket = ["", bucket].contains(text("Name")) || bucket.hasSuffix("-s3alias")
        let isFromStart = text("StartAfter").isEmpty && text("ContinuationToken").isEmpty
        return isOfBucket && text("Prefix") == query["prefix"]
            && (isFromStart || query["continuation-token"] != nil)
    }
}
