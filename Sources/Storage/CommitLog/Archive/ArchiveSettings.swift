// SPDX-License-Identifier: Apache-2.0

/// The use that a log makes of object storage.
package struct ArchiveSettings: Sendable, Equatable {
    package enum Mode: Sendable, Equatable {
        /// Nothing is uploaded or evicted; archived records stay until they expire.
        case off
        case uploading
        /// Nothing more is uploaded, but archived segments are evicted.
        case paused
        /// The evicted records are deleted, and then the archive ends.
        case deleting
        /// The evicted records are downloaded, and then the archive ends.
        case downloading

        /// Whether the log leaves object storage.
        package var endsArchive: Bool { self == .deleting || self == .downloading }
    }

    package var mode = Mode.off
    /// How long archived records stay on the disk, in milliseconds; `nil` for no limit.
    package var localAge: Int64?
    /// The minimum number of bytes to keep on the disk; `nil` for no limit by size.
    package var localSize: UInt64?

    package init() {}
}
