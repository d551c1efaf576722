// SPDX-License-Identifier: Apache-2.0

internal import CSystemCalls

/// Tells a file from a later one at the same path.
///
/// The inode number does not suffice: once a removed file has no descriptor, ext4 and XFS give its number
/// to the next new file.
struct FileIdentity: Sendable {
    private let inode: FileFacts.Inode
    /// The number that tells the uses of an inode apart; `nil` if the file system does not report it.
    private let generation: UInt32?

    init(_ inode: FileFacts.Inode, openAs descriptor: Int32) {
        self.inode = inode
        generation = UInt32(exactly: cordwood_inode_generation(descriptor))
    }

    /// Whether nothing shows the two to be different files.
    func matches(_ other: FileIdentity) -> Bool {
        guard let generation, let otherGeneration = other.generation else {
            return inode == other.inode
        }
        return inode == other.inode && generation == otherGeneration
    }
}
