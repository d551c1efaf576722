// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import Bytes

/// A byte range of an object, with its expected checksum.
///
/// Archives are read and cached in these units.
package struct ObjectPart: Sendable, Hashable {
    package let key: String
    package let range: Range<Int>
    let checksum: UInt32

    /// Reads the byte range from the bucket, and verifies its checksum; blocks.
    package func read(from bucket: any Bucket) throws(BucketError) -> [UInt8] {
        try checked(bucket.get(key, range: range))
    }

    /// Reads consecutive parts of an object in one request, and verifies each part; blocks.
    package static func read(_ parts: [ObjectPart], from bucket: any Bucket) -> [Result<
        [UInt8], BucketError
    >] {
        guard let first = parts.first, let last = parts.last else { return [] }
        let range = first.range.lowerBound..<last.range.upperBound
        let blocks = Result { () throws(BucketError) in
            try bucket.get(first.key, range: range, blockSize: first.range.count)
        }
        return parts.enumerated().map { index, part in
            Result { () throws(BucketError) in
                try part.checked(blocks.get().dropFirst(index).first ?? [])
            }
        }
    }

    /// Returns the bytes if their length and checksum are right, and throws otherwise.
    private func checked(_ bytes: [UInt8]) throws(BucketError) -> [UInt8] {
        guard bytes.count == range.count else { throw .damaged(key, "it is too short") }
        guard CRC32C.checksum(bytes) == checksum else {
            throw .damaged(key, "wrong checksum from byte \(range.lowerBound) on")
        }
        return bytes
    }

    /// Decodes the bytes of a manifest or a footer.
    package func decode<Value: ObjectMetadata>(_ bytes: [UInt8]) throws(BucketError) -> Value {
        var reader = ByteReader(bytes)
        guard let value = try? Value(&reader), reader.isAtEnd else {
            throw .damaged(key, "its format is unknown to this release")
        }
        return value
    }
}

/// Metadata that is decoded from an object: a manifest, a manifest page, or the footer of an object
/// with log entries.
package protocol ObjectMetadata: Sendable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed)
}

extension BucketError {
    package static func damaged(_ key: String, _ reason: String) -> BucketError {
        BucketError(.damagedObject, "object \(key) is damaged: \(reason)")
    }

    /// Whether the object is missing or damaged.
    package var isMissingOrDamaged: Bool { reason == .missingObject || reason == .damagedObject }

    /// Whether the object is missing, damaged or unreadable.
    ///
    /// Retries fail until the object is uploaded again or an operator acts.
    package var isLoss: Bool { isMissingOrDamaged || reason == .unreadableObject }
}
