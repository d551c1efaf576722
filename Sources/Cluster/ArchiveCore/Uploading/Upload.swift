// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
package import ClusterCore
package import CommitLog
internal import Records

/// Carries out an ``CommitLog/UploadPlan``, one object in each step.
///
/// ```
/// read the manifest ──▶ put segments ──▶ put the tail ──▶ put a page, if one is full ──▶ put the manifest
/// ```
///
/// Invariant: the new manifest lists only objects of the base's manifest, and objects of this upload. So
/// an object that a committed manifest does not list, and whose serial is no higher, is garbage for good.
package struct Upload: Sendable {
    /// The reason for a failed step.
    package enum Failure: Error {
        case local(LogError)
        case remote(BucketError)
    }

    /// The number of rows in a page.
    package static let pageCount = 256

    package let log: LogID
    package let plan: UploadPlan
    /// The state to append, after the last step.
    package private(set) var result: ArchiveState?
    private let serial: ObjectReference.Serial
    private let cluster: StoreID
    private let pageCount: Int
    private var random: SplitMix64
    /// `nil` until the manifest of the base is read.
    private var manifest: Manifest?
    private var sliceCount = 0

    /// An upload by the leader of a term.
    ///
    /// - Parameter seed: Different for each upload.
    package init(
        _ plan: UploadPlan, of log: LogID, in cluster: StoreID, term: UInt64, seed: UInt64,
        pageCount: Int = Self.pageCount
    ) {
        (self.plan, self.log, self.cluster, self.pageCount) = (plan, log, cluster, pageCount)
        let last = plan.base?.manifest.serial
        serial = .init(
            term: Term(term), sequence: last?.term == Term(term) ? (last?.sequence ?? 0) + 1 : 1)
        random = SplitMix64(seed: seed)
        manifest = plan.needsManifest ? nil : Manifest()
    }

    /// Takes the next step; blocks on the disk and on the bucket.
    package mutating func step(_ bucket: any Bucket) throws(Failure) {
        precondition(result == nil, "a step after the last one")
        guard var manifest else {
            self.manifest = try continuedManifest(in: bucket)
            return
        }
        let unpaged = manifest.rows.partitionPoint(where: \.isPage)
        if sliceCount < plan.segments.count {
            let before = manifest.rows.last?.lastTerm
            manifest.rows.append(
                try put(plan.segments[sliceCount], .segment, after: before, in: bucket))
            sliceCount += 1
        } else if case let number = sliceCount - plan.segments.count, number < plan.tail.count {
            let before = (manifest.tail.last ?? manifest.rows.last)?.lastTerm
            manifest.tail.append(try put(plan.tail[number], .tail, after: before, in: bucket))
            sliceCount += 1
        } else if manifest.rows.count - unpaged > pageCount {
            let places = unpaged..<(unpaged + pageCount)
            let rows = Array(manifest.rows[places])
            let page = try put(Manifest(rows: rows), .page, in: bucket)
            manifest.rows.replaceSubrange(places, with: [Manifest.Row(page: page, of: rows)])
        } else {
            result = try finish(manifest, in: bucket)
        }
        self.manifest = manifest
    }

    /// The rows of the base that stay.
    private func continuedManifest(in bucket: any Bucket) throws(Failure) -> Manifest {
        guard var base = plan.base else { preconditionFailure("a manifest without a state") }
        base.start = max(base.start, plan.start)
        var manifest = try remote { () throws(BucketError) in
            try LogArchive(of: log, base, from: UncachedSource(bucket)).manifest()
        }
        manifest.tail.removeAll { !plan.keepsTail || $0.end <= plan.end }
        return manifest
    }

    private mutating func finish(_ manifest: Manifest, in bucket: any Bucket) throws(Failure)
        -> ArchiveState
    {
        var state = ArchiveState(
            manifest: try put(manifest, .manifest, in: bucket), start: plan.start, end: plan.end,
            tailEnd: plan.tailEnd)
        state.tailSize = manifest.tail.reduce(0) { $0 + $1.size }
        state.maxTimestamp = manifest.rows.map(\.maxTimestamp).max() ?? .none
        guard let first = manifest.rows.first else { return state }
        let archive = LogArchive(of: log, state, from: UncachedSource(bucket))
        let rows = try remote { () throws(BucketError) in
            do throws(BucketError) {
                return try archive.rows(of: first)
            } catch  where error.isLoss {
                // Retention then takes the page as a whole, and uploads go on.
                return [first]
            }
        }
        state.prefixes = Self.prefixes(of: rows + manifest.rows.dropFirst())
        return state
    }

    /// The prefixes of 1, 4, 16… rows and of all, so that retention gets anywhere in a few uploads.
    private static func prefixes(of rows: [Manifest.Row]) -> [ArchiveState.Prefix] {
        var prefixes: [ArchiveState.Prefix] = []
        var (sum, next) = (ArchiveState.Prefix(end: .zero, newestTime: .none, size: 0), 1)
        for (number, row) in rows.enumerated() {
            sum = .init(
                end: row.end.offset, newestTime: max(sum.newestTime, row.newestTime),
                size: sum.size + row.size)
            let hasRoom = prefixes.count < ArchiveState.prefixesMax - 1
            guard number + 1 == next && hasRoom || number + 1 == rows.count else { continue }
            prefixes.append(sum)
            next *= 4
        }
        return prefixes
    }

    // MARK: Objects

    private mutating func newObject(describedBy bytes: [UInt8]) throws(Failure) -> ObjectReference {
        guard bytes.count <= ObjectReference.sizeMax else {
            throw .remote(BucketError(.content, "an index of \(bytes.count) bytes is too large"))
        }
        var object = ObjectReference(
            serial: serial, cluster: cluster.rawValue, random: random.next())
        object.describe(bytes)
        return object
    }

    private mutating func put(_ manifest: Manifest, _ kind: ObjectKeys.Kind, in bucket: any Bucket)
        throws(Failure) -> ObjectReference
    {
        let bytes = manifest.encoded
        let object = try newObject(describedBy: bytes)
        let key = ObjectKeys.key(of: object, kind, in: log)
        try remote { () throws(BucketError) in try bucket.put(key, ObjectContent(bytes)) }
        return object
    }

    private mutating func put(
        _ slice: StoreSlice, _ kind: ObjectKeys.Kind, after term: Term?, in bucket: any Bucket
    ) throws(Failure) -> Manifest.Row {
        let verified = try Result(catching: slice.verify).mapError(Failure.local).get()
        let footer = verified.footer.encoded
        let object = try newObject(describedBy: footer)
        let content = ObjectContent(size: verified.size + footer.count) {
            sink throws(BucketError) in
            for number in verified.footer.blockChecksums.indices {
                let block = Result { () throws(LogError) in try verified.block(number) }
                try sink(block.mapError { BucketError(.content, "\($0)") }.get())
            }
            try sink(footer)
        }
        let key = ObjectKeys.key(of: object, kind, in: log)
        try remote { () throws(BucketError) in try bucket.put(key, content) }
        return Manifest.Row(
            object: object, size: UInt64(verified.size), first: slice.first, end: slice.end,
            lastTerm: max(verified.lastTerm, term ?? .zero), maxTimestamp: verified.maxTimestamp,
            newestTime: slice.newestTime)
    }

    private func remote<Value>(_ body: () throws(BucketError) -> Value) throws(Failure) -> Value {
        try Result(catching: body).mapError(Failure.remote).get()
    }
}
