// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
internal import ClusterCore
internal import CommitLog
internal import Records

/// Names and writes the objects of one upload; all methods block.
struct ObjectWriter: Sendable {
    let log: LogID
    /// The cluster into whose bucket folder the objects are written.
    let cluster: StoreID
    /// The term and the sequence number of the upload, which appear in the keys of its objects.
    let serial: ObjectReference.Serial
    /// The generator of the random numbers in the objects' keys.
    var random: SplitMix64

    /// Uploads a manifest or a manifest page, and returns the reference to it.
    mutating func put(_ manifest: Manifest, _ kind: ObjectKeys.Kind, in bucket: any Bucket)
        throws(BucketError) -> ObjectReference
    {
        let bytes = manifest.encoded
        return try put(ObjectContent(bytes), kind, describedBy: bytes, in: bucket)
    }

    /// Uploads a range of the local log as one object, and returns its manifest row.
    ///
    /// - Parameter term: The last term of the preceding object.
    mutating func put(
        _ slice: StoreSlice, _ kind: ObjectKeys.Kind, after term: Term, in bucket: any Bucket,
        pacing: any Pacing
    ) throws(Upload.Failure) -> Manifest.Row {
        let verified = try Result { () throws(LogError) in try slice.verify(pacing: pacing) }
            .mapError(Upload.Failure.local).get()
        let footer = verified.footer.encoded
        let content = ObjectContent(size: verified.size + footer.count) {
            sink throws(BucketError) in
            for number in verified.footer.blockChecksums.indices {
                let block = pacing.step {
                    Result { () throws(LogError) in try verified.block(number) }
                }
                try sink(block.mapError { BucketError(.content, "\($0)") }.get())
            }
            try sink(footer)
        }
        let object = try Upload.inBucket { () throws(BucketError) in
            try put(content, kind, describedBy: footer, in: bucket)
        }
        return Manifest.Row(
            object: object, size: UInt64(verified.size), first: slice.first, end: slice.end,
            lastTerm: max(verified.lastTerm, term), maxTimestamp: verified.maxTimestamp,
            newestTime: slice.newestTime)
    }

    /// Copies the entries of a manifest row into a new segment object, and returns its row.
    ///
    /// If the row ends inside a frame that skips entries, no object can have exactly its entries, and
    /// the result is the row itself.
    ///
    /// - Parameter term: The last term of the preceding object.
    mutating func putCopy(of row: Manifest.Row, after term: Term, in bucket: any Bucket)
        throws(BucketError) -> Manifest.Row
    {
        let file = try ObjectFile(of: row, as: .segment, in: log, from: UncachedSource(bucket))
        let slice = StoreSlice(
            row.first..<row.end, of: file, size: row.size, footer: file.footer,
            newestTime: row.newestTime)
        do throws(Upload.Failure) {
            // The copy does not use the disk.
            return try put(slice, .segment, after: term, in: bucket, pacing: NoPacing())
        } catch {
            if let failure = file.failure { throw failure }
            if case .bucket(let error) = error { throw error }
            return row
        }
    }

    /// Uploads a placeholder object for a range of lost log entries, and returns its manifest row.
    ///
    /// The object covers the entries' indexes and offsets, but holds no records.
    ///
    /// - Parameter time: The time from which retention measures the object's age.
    mutating func putEmpty(
        _ entries: Range<LogPosition>, after term: Term, agingFrom time: Timestamp,
        in bucket: any Bucket
    ) throws(BucketError) -> Manifest.Row {
        guard let slice = EmptySlice(over: entries, term: term) else {
            throw BucketError(
                .damagedObject, "the manifest of \(log.text) has impossible positions")
        }
        let group = log.topic.groupHash(partition: Int(log.partition))
        let (frames, footer) = slice.object(group: group, salt: random.next())
        let object = try put(
            ObjectContent(frames + footer.encoded), .segment, describedBy: footer.encoded,
            in: bucket)
        return Manifest.Row(
            object: object, size: UInt64(frames.count), first: entries.lowerBound,
            end: entries.upperBound, lastTerm: term, maxTimestamp: .none, newestTime: time)
    }

    /// Uploads an object under a new key, and returns the reference to it.
    ///
    /// - Parameter bytes: The object's footer, or the whole of a manifest. The reference stores
    ///   their size and checksum.
    private mutating func put(
        _ content: ObjectContent, _ kind: ObjectKeys.Kind, describedBy bytes: [UInt8],
        in bucket: any Bucket
    ) throws(BucketError) -> ObjectReference {
        guard bytes.count <= ObjectReference.sizeMax else {
            throw BucketError(.content, "an index of \(bytes.count) bytes is too large")
        }
        var object = ObjectReference(
            serial: serial, cluster: cluster.rawValue, random: random.next())
        object.describe(bytes)
        try bucket.put(ObjectKeys.key(of: object, kind, in: log), content)
        return object
    }
}
