// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// The records that a write-ahead log holds after an unclean stop; reading them changes nothing.
///
/// ```
/// read ──▶ run each of the replays ──▶ WALFolder.clear ──▶ open the logs
/// ```
package struct WALRecovery: Sendable {
    /// One for each log with records in the live files, by name.
    package let replays: [LogReplay]
    /// The finding by which records of unknown logs may be lost.
    package let loss: WALError?
    let parked: [String]
    let folder: WALFolder

    /// Reads the manifest and the live files; blocks.
    ///
    /// - Parameter isExpected: Whether batches may have been written, so that a manifest must exist.
    package init(_ folder: WALFolder, isExpected: Bool) throws(WALError) {
        self.folder = folder
        parked = try WALError.wrapping { () throws(FileError) in try folder.parkedFolders() }
        guard let manifest = try folder.openManifest(.read)?.content else {
            replays = []
            loss =
                isExpected
                ? .damaged(path: folder.manifestPath, reason: "is missing or damaged") : nil
            return
        }
        let scan = try WALError.wrapping { () throws(FileError) in try WALScan(manifest, in: folder)
        }
        loss = scan.loss
        replays = scan.records.sorted { $0.key < $1.key }
            .map { LogReplay(name: $0.key, records: $0.value, folder: folder) }
    }

    /// The number of records in the live files.
    package var recordCount: Int { replays.reduce(0) { $0 + $1.records.count } }
}
