// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
package import Faults
internal import Replication

/// The folder `groups/`, in which a standalone server keeps the log of its consumer groups.
///
/// All methods block.
package struct ConsumerGroupsFolder: Sendable {
    private let directory: DataDirectory

    package init(in directory: DataDirectory) { self.directory = directory }

    private var files: any FileSystem { directory.fileSystem }
    private var path: String { directory.path + "/" + DataDirectory.groupsName }
    /// The folder's path while it is being removed.
    private var pathDuringRemoval: String { path + ".moved" }

    /// Describes the only replica of the consumer groups' log.
    package static func spec(of identity: NodeIdentity) -> ReplicaSpec {
        var settings = LogSettings()
        settings.segmentSizeMax = GroupsTopic.segmentSize
        settings.checkpointInterval = UInt64(GroupsTopic.segmentSize)
        return ReplicaSpec(
            group: .consumerGroups, topic: GroupsTopic.name,
            content: .internalLog(
                folder: DataDirectory.groupsName, logGroup: RaftGroupID.consumerGroups.high,
                settings),
            membership: InitialMembership(only: identity.replica), hasPeers: false)
    }

    package func exists() throws(Fault) -> Bool {
        try onDisk { () throws(FileError) in try files.status(of: path) != nil }
    }

    package func create() throws(Fault) {
        try onDisk { () throws(FileError) in
            try files.createDirectory(path)
            try files.syncDirectory(directory.path)
        }
    }

    /// Removes the folder after its consumer group data has moved to the cluster.
    ///
    /// The folder is renamed first, because a half-deleted folder would look like an older state of
    /// the log.
    package func remove() throws(Fault) {
        if try exists() {
            try onDisk { () throws(FileError) in try files.rename(path, to: pathDuringRemoval) }
        }
        try finishRemoval()
    }

    /// Completes an interrupted ``remove()``.
    package func finishRemoval() throws(Fault) {
        try onDisk { () throws(FileError) in
            guard try files.status(of: pathDuringRemoval) != nil else { return }
            // The rename must be durable before any file is deleted.
            try files.syncDirectory(directory.path)
            for name in try files.list(pathDuringRemoval) {
                try files.remove(pathDuringRemoval + "/" + name)
            }
            try files.removeDirectory(pathDuringRemoval)
            try files.syncDirectory(directory.path)
        }
    }

    private func onDisk<Value>(_ body: () throws(FileError) -> Value) throws(Fault) -> Value {
        try Result(catching: body).mapError { Fault($0) }.get()
    }
}
