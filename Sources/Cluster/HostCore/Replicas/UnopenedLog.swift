// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Disk
package import Replication

/// A directory that may contain records of a Raft group, but has no open replica.
package struct UnopenedLog: Sendable, Hashable {
    package var group: RaftGroupID
    /// The sequence number of the partition's replica assignment that placed the replica on its
    /// server.
    ///
    /// It is `nil` for the metadata log.
    package var assignment: UInt32?
    /// Whether the directory holds the replica's files from before a rebuild.
    package var isFromBeforeRebuild: Bool

    package init(group: RaftGroupID, assignment: UInt32?, isFromBeforeRebuild: Bool) {
        self.group = group
        self.assignment = assignment
        self.isFromBeforeRebuild = isFromBeforeRebuild
    }

    /// The path within the data directory.
    package var name: String {
        isFromBeforeRebuild ? logFolderName + DamagedLogFolder.suffix + "/log" : logFolderName
    }

    /// The path of the replica's current log within the data directory.
    private var logFolderName: String {
        guard group != .metadata, let assignment else { return "meta" }
        let folder = ReplicaFolder(
            topic: group.topic, partition: Int(group.partition), assignment: assignment)
        return "partitions/\(folder.name)"
    }

    /// Whether this log's directory has files, or cannot be read; blocks.
    package func mayHaveFiles(in directory: DataDirectory) -> Bool {
        do throws(FileError) {
            return try !directory.fileSystem.list("\(directory.path)/\(name)").isEmpty
        } catch {
            return error.reason != .notFound
        }
    }
}
