// SPDX-License-Identifier: Apache-2.0

package import Buckets

/// Provides parts of objects, from a bucket or from a cache in front of it.
package protocol ObjectSource: Sendable {
    /// Returns the bytes of one block of an object, verified against its checksum; waits for the
    /// bucket if necessary.
    func block(_ part: ObjectPart) throws(BucketError) -> [UInt8]

    /// Returns a decoded manifest, manifest page or footer; waits for the bucket if necessary.
    func metadata<Value: ObjectMetadata>(_ part: ObjectPart) throws(BucketError) -> Value

    /// The number of blocks that a sequential reader may prefetch.
    func prefetchBlockCount(in key: String) -> Int

    /// Notes that a reader has reached the end of an object, and prefetches no more of it.
    func endPrefetching(in key: String)

    /// Begins to load consecutive blocks of an object, as memory allows.
    func prefetch(blocks: [ObjectPart])

    /// Returns a manifest, manifest page or footer if it is cached, and otherwise begins to load
    /// it.
    func prefetch<Value: ObjectMetadata>(metadata part: ObjectPart) -> Value?
}

extension ObjectSource {
    package func endPrefetching(in key: String) {}
}

/// An object source that reads every requested range from the bucket.
package struct UncachedSource: ObjectSource {
    private let bucket: any Bucket

    package init(_ bucket: any Bucket) { self.bucket = bucket }

    package func block(_ part: ObjectPart) throws(BucketError) -> [UInt8] {
        try part.read(from: bucket)
    }

    package func metadata<Value: ObjectMetadata>(_ part: ObjectPart) throws(BucketError)
        -> Value
    {
        try part.decode(part.read(from: bucket))
    }

    package func prefetchBlockCount(in key: String) -> Int { 0 }
    package func prefetch(blocks: [ObjectPart]) {}
    package func prefetch<Value: ObjectMetadata>(metadata part: ObjectPart) -> Value? { nil }
}
