// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import ClusterCore
internal import CommitLog

/// The objects that the bucket lists for one log, in the folders of one or more clusters.
struct FolderListing {
    /// One object in the bucket listing.
    struct Entry {
        /// The reference to the object.
        ///
        /// It lacks the size and the checksum of the object's footer, which a bucket listing does
        /// not show.
        var object: ObjectReference
        var kind: ObjectKeys.Kind
        var size: Int
    }

    /// The listed objects, indexed by the random number in their keys.
    private var entries: [UInt64: Entry] = [:]

    /// Lists a log's objects in the bucket folder of each of the given clusters; blocks.
    init(of log: LogID, in clusters: [StoreID], of bucket: any Bucket) throws(BucketError) {
        var found: [UInt64: Entry] = [:]
        for keys in clusters.map(ObjectKeys.init) {
            try bucket.list(keys.folder(of: log), folders: false) { page in
                for listed in page {
                    guard let object = keys.object(at: listed.key, in: log),
                        let suffix = listed.key.split(separator: ".").last,
                        let kind = ObjectKeys.Kind(rawValue: String(suffix))
                    else { continue }
                    found[object.random] = Entry(object: object, kind: kind, size: listed.size)
                }
            }
        }
        entries = found
    }

    /// All listed objects, the latest upload first.
    var newestFirst: [Entry] {
        entries.values.sorted {
            ($0.object.serial, $0.object.random) > ($1.object.serial, $1.object.random)
        }
    }

    func contains(_ object: ObjectReference) -> Bool { entries[object.random] != nil }

    /// Whether the bucket lists the object of a manifest row with the expected size.
    func hasObject(of row: Manifest.Row) -> Bool {
        entries[row.object.random]?.size == Int(row.size) + row.object.size
    }
}
