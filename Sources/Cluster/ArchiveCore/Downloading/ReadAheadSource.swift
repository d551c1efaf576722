// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Sharing

/// An object source for one sequential reader, which fetches several blocks in each request.
struct ReadAheadSource: ObjectSource {
    private struct State {
        /// The blocks of the object that is being read.
        var blocks: [ObjectPart] = []
        /// The blocks that the last request to the bucket has fetched.
        var loaded: [ObjectPart: Result<[UInt8], BucketError>] = [:]
    }

    private static let blocksPerRequest = 8

    private let bucket: any Bucket
    private let state = Shared(State()) { nil }

    init(_ bucket: any Bucket) { self.bucket = bucket }

    func block(_ part: ObjectPart) throws(BucketError) -> [UInt8] {
        if let result = state.with({ $0.loaded[part] }) { return try result.get() }
        let following = state.with { state in
            state.loaded = [:]
            return state.blocks.drop { $0 != part }.dropFirst().prefix(Self.blocksPerRequest - 1)
        }
        let parts = [part] + following
        let results = ObjectPart.read(parts, from: bucket)
        state.with { $0.loaded = Dictionary(uniqueKeysWithValues: zip(parts, results)) }
        return try results[0].get()
    }

    func metadata<Value: ObjectMetadata>(_ part: ObjectPart) throws(BucketError) -> Value {
        try UncachedSource(bucket).metadata(part)
    }

    func prefetchBlockCount(in key: String) -> Int { Self.blocksPerRequest }

    /// Records which blocks will be read; they are loaded on demand.
    func prefetch(blocks: [ObjectPart]) { state.with { $0.blocks = blocks } }

    func prefetch<Value: ObjectMetadata>(metadata part: ObjectPart) -> Value? { nil }
}
