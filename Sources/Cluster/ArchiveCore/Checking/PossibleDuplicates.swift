// SPDX-License-Identifier: Apache-2.0

internal import CommitLog

/// Decides which objects of a salvage may be the garbage of a failed upload.
///
/// A failed upload and the upload that repeats it have entries in common, and only the lost manifest
/// told which one was committed. So all objects of an upload count as possible duplicates if one of
/// them overlaps another object, or may overlap an object that cannot be read.
enum PossibleDuplicates {
    /// Returns the possible duplicates among the objects that a salvage has found.
    ///
    /// - Parameters:
    ///   - listed: The rows that the manifest still has.
    ///   - unreadable: The objects whose entries are unknown.
    static func objects(
        among found: [Manifest.Row], besides listed: [Manifest.Row], _ unreadable: [ObjectReference]
    ) -> Set<ObjectReference> {
        var uploads = overlappingUploads(found + listed)
        let serials = found.map(\.object.serial)
        for serial in Set(unreadable.map(\.serial)) {
            // A repetition has the serial of the failed upload, or else the next leader's.
            uploads.insert(serial)
            if let before = serials.filter({ $0 < serial }).max() { uploads.insert(before) }
        }
        return Set(found.map(\.object).filter { uploads.contains($0.serial) })
    }

    /// The serials of the objects that have an entry in common with another object.
    private static func overlappingUploads(_ rows: [Manifest.Row]) -> Set<ObjectReference.Serial> {
        var uploads: Set<ObjectReference.Serial> = []
        // Of the rows so far, the row that ends last.
        var furthest: Manifest.Row?
        for row in rows.sorted(by: { $0.first < $1.first }) {
            if let furthest, row.first < furthest.end {
                uploads.formUnion([furthest.object.serial, row.object.serial])
            }
            if furthest.map({ $0.end < row.end }) ?? true { furthest = row }
        }
        return uploads
    }
}
