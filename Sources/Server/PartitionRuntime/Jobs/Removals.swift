// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import HostCore
internal import Replication

/// Deletes the files of segments that a log has dropped.
struct SegmentRemovalJob: BackgroundJob {
    let partition: Partition
    let removal: SegmentRemoval
    var kind: JobKind { .segmentRemoval }
    var group: GroupID? { partition.group }

    func run(on disk: DiskContext) {
        if case .failure(let error) = removal.run() {
            disk.observe(.segmentsNotRemoved(partition, error))
        }
    }
}

/// Deletes the folder of a replica that is not open.
struct FolderRemovalJob: BackgroundJob {
    let folder: ReplicaFolder
    var kind: JobKind { .folderRemoval }

    func run(on disk: DiskContext) {
        do throws(FileError) {
            try disk.directory.remove(folder)
        } catch {
            disk.observe(.folderNotRemoved(folder, error))
        }
    }
}
