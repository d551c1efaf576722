// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore
package import CommitLog
package import Records

/// Checks that the bucket has all objects that make up a log's archive.
///
/// ```
/// read the manifest and its pages ─▶ list the log's objects ─▶ add objects that the manifest lacks
///   ─▶ check each object ─▶ find substitutes for lost objects
/// ```
///
/// An object counts as lost only if a read finds it missing or damaged. The bucket listing serves
/// only to avoid reads.
package struct ArchiveInspection: Sendable {
    /// Selects the objects whose content is read and verified in full.
    package struct VerificationScope: Sendable {
        package var offsets: Range<Offset>
        /// The most bytes to verify; the object that crosses this limit is still verified to its
        /// end.
        package var sizeMax: UInt64

        package init(_ offsets: Range<Offset>, sizeMax: UInt64 = .max) {
            self.offsets = offsets
            self.sizeMax = sizeMax
        }

        package init(from offset: Offset, sizeMax: UInt64 = .max) {
            self.init(offset..<max(offset, Offset(.max)), sizeMax: sizeMax)
        }

        /// Whether the object of a manifest row contains any of the offsets to verify.
        func includes(_ row: Manifest.Row) -> Bool {
            offsets.contains(row.first.offset)
                || offsets.overlaps(row.first.offset..<row.end.offset)
        }
    }

    /// A manifest row whose object is missing or damaged, with the error message.
    private typealias LostRow = (row: Manifest.Row, reason: String)

    /// The number of an object's blocks that one request to the bucket reads.
    private static let blockCount = 4

    private let log: LogID
    private let state: ArchiveState
    /// The clusters whose bucket folders may contain the log's objects.
    private let clusters: [StoreID]
    private let now: Timestamp
    /// The objects to read and verify in full; `nil` to check only that the objects exist.
    package var verification: VerificationScope?
    /// The objects that earlier inspections found damaged, which are verified again.
    package var damaged: [ArchiveLoss.DamagedObject] = []

    /// Prepares the inspection of one log's archive.
    ///
    /// - Parameters:
    ///   - state: The archive to check; records before `state.start` are not checked.
    ///   - clusters: The clusters whose bucket folders may contain the objects: the log's cluster,
    ///     and the clusters that it was restored from.
    package init(of log: LogID, _ state: ArchiveState, in clusters: [StoreID], now: Timestamp) {
        self.log = log
        self.state = state
        self.clusters = clusters
        self.now = now
    }

    /// Runs the inspection; blocks, and throws only transient errors.
    package func run(_ bucket: any Bucket) throws(BucketError) -> ArchiveInventory {
        var inventory = ArchiveInventory(log: log, state: state)
        try readManifest(into: &inventory, from: bucket)
        let listing = try FolderListing(of: log, in: clusters, of: bucket)
        let salvage = ObjectSalvage(of: log, state, listing, in: bucket, now: now)
        let stored = inventory.manifest
        var sweepable = try salvage.fillHoles(of: &inventory.manifest)

        let manifest = inventory.manifest
        let lost = try check(manifest.rows, .segment, listing, in: bucket, into: &inventory)
        let lostTail = try check(manifest.tail, .tail, listing, in: bucket, into: &inventory)
        if !lost.isEmpty {
            for row in try salvage.substitutes(for: lost.map(\.row), among: manifest.rows) {
                inventory.manifest.rows.insertReplacingOverlaps(row)
                // A follower uploads only after a recorded loss, which suspends the sweeps.
                if !row.object.serial.isRescue { sweepable.insert(row.object) }
            }
            // Drop lost objects that hold no records from the manifest. No reader needs these
            // objects, and it may be impossible to upload them again.
            let objects = Set(lost.map(\.row.object))
            inventory.manifest.rows.removeAll {
                $0.first.offset == $0.end.offset && objects.contains($0.object)
            }
        }
        if inventory.manifest != stored, inventory.manifestDefect == nil {
            inventory.manifestDefect = lost.first?.reason ?? "the manifest lacks objects that exist"
        }
        let rows = inventory.manifest.rows
        sweepable.subtract(lost.map(\.row.object))
        inventory.sweepableRows = rows.filter { sweepable.contains($0.object) }
        inventory.segmentGaps = gaps(
            in: rows, lost, inventory.manifest.segmentHoles(in: state), from: state.start)
        inventory.tailGaps = gaps(
            in: manifest.tail, lostTail, manifest.tailHoles(in: state), from: .zero)
        return inventory
    }

    /// Returns the ranges of log entries that no intact object contains, ascending.
    ///
    /// There is one gap for each `lost` object, without its offsets before `start`. There is also
    /// one for each of the `holes`, which are the ranges that the manifest lists no object for.
    private func gaps(
        in rows: [Manifest.Row], _ lost: [LostRow], _ holes: [Range<LogPosition>],
        from start: Offset
    ) -> [ArchiveInventory.Gap] {
        let reasons = Dictionary(lost.map { ($0.row.object, $0.reason) }) { first, _ in first }
        var gaps = holes.map {
            ArchiveInventory.Gap(
                entries: $0,
                reason:
                    "the bucket has no object of this log's history with offset \($0.lowerBound.offset)"
            )
        }
        for row in rows {
            guard let reason = reasons[row.object] else { continue }
            var first = row.first
            first.offset = max(first.offset, min(start, row.end.offset))
            gaps.append(.init(entries: first..<row.end, reason: reason))
        }
        return gaps.sorted { $0.entries.lowerBound < $1.entries.lowerBound }
    }

    /// Reads the manifest and its pages into the inventory.
    ///
    /// A lost manifest or page is skipped, and recorded in `inventory.manifestDefect`.
    private func readManifest(into inventory: inout ArchiveInventory, from bucket: any Bucket)
        throws(BucketError)
    {
        let archive = LogArchive(of: log, state, from: UncachedSource(bucket))
        var stored = Manifest()
        do throws(BucketError) {
            stored = try archive.manifest()
        } catch  where error.isLoss {
            inventory.manifestDefect = error.description
        }
        inventory.manifest.tail = stored.tail
        for row in stored.rows {
            do throws(BucketError) {
                inventory.manifest.rows += try archive.rows(of: row)
            } catch  where error.isLoss {
                inventory.manifestDefect = inventory.manifestDefect ?? error.description
            }
        }
    }

    /// Checks the objects that `rows` refer to, and returns the rows whose objects are missing or
    /// damaged.
    private func check(
        _ rows: [Manifest.Row], _ kind: ObjectKeys.Kind, _ listing: FolderListing,
        in bucket: any Bucket, into inventory: inout ArchiveInventory
    ) throws(BucketError) -> [LostRow] {
        let archive = LogArchive(of: log, state, from: UncachedSource(bucket))
        var lost: [LostRow] = []
        var mustOpenNext = true
        for row in rows {
            let damagedBlock = damaged.first { $0.random == row.object.random }.map {
                Int($0.block)
            }
            let isRead = shouldVerify(row, recordingStopIn: &inventory) || damagedBlock != nil
            // Always open the oldest object, and keep opening objects until one is intact.
            // Lifecycle rules and retired KMS keys make the oldest objects unreadable first, and an
            // unreadable object looks normal in a bucket listing.
            guard isRead || mustOpenNext || !listing.hasObject(of: row) else { continue }
            mustOpenNext = false
            do throws(BucketError) {
                let file = try archive.open(row, as: kind)
                if isRead {
                    try read(file, of: row, first: damagedBlock, in: bucket, into: &inventory)
                }
            } catch  where error.isLoss {
                lost.append((row, error.description))
                mustOpenNext = true
                // The bucket listing shows this lost object with the right size. Record the object
                // as damaged, or later inspections would trust the listing and skip it.
                if listing.hasObject(of: row), inventory.damaged.last?.random != row.object.random {
                    inventory.damaged.append(.init(random: row.object.random, block: 0))
                }
            }
        }
        return lost
    }

    /// Returns whether to read and verify all of an object.
    ///
    /// Once the limit on verified bytes is reached, this method returns `false` and records the
    /// offset at which verification stopped.
    private func shouldVerify(
        _ row: Manifest.Row, recordingStopIn inventory: inout ArchiveInventory
    )
        -> Bool
    {
        guard let verification, verification.includes(row), inventory.unverifiedStart == nil else {
            return false
        }
        guard inventory.readSize >= verification.sizeMax,
            row.first.offset > verification.offsets.lowerBound
        else { return true }
        inventory.unverifiedStart = row.first.offset
        return false
    }

    /// Reads and verifies all blocks of an object.
    ///
    /// A block that was damaged before is read first, so that the check fails early.
    private func read(
        _ file: ObjectFile, of row: Manifest.Row, first damagedBlock: Int?, in bucket: any Bucket,
        into inventory: inout ArchiveInventory
    ) throws(BucketError) {
        let starts = stride(from: 0, to: file.footer.blockChecksums.count, by: Self.blockCount)
        let requests =
            (damagedBlock.map { [$0..<($0 + 1)] } ?? [])
            + starts.map { $0..<($0 + Self.blockCount) }
        for numbers in requests {
            for (number, block) in zip(numbers, ObjectPart.read(file.blocks(numbers), from: bucket))
            {
                if case .failure(let error) = block, error.reason == .damagedObject {
                    inventory.damaged.append(
                        .init(random: row.object.random, block: UInt32(number)))
                }
                inventory.readSize += UInt64(try block.get().count)
            }
        }
    }
}
