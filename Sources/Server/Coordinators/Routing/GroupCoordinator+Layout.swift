// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import HostCore

extension GroupCoordinator {
    /// Where a server stores its consumer groups.
    package enum Layout: Sendable {
        /// One log in the folder `groups/`: for a standalone server.
        case folder
        /// The partitions of ``HostCore/GroupsTopic``: for a member of a cluster.
        case topic

        /// The number of logs among which the groups are divided.
        var partCount: Int { self == .folder ? 1 : GroupsTopic.partitionCount }

        /// The number of the log that has a group.
        func part(of group: String) -> Int {
            self == .folder ? 0 : GroupsTopic.partition(of: group)
        }

        /// The logs that the server coordinates from its start, without an election.
        var ownLogs: [Int: GroupStorage.Location] { self == .folder ? [0: .folder] : [:] }

        /// The error for a group that has no coordinator here.
        ///
        /// A standalone server without its coordinator is stopping.
        var absence: GroupError { self == .folder ? .coordinatorNotAvailable : .notCoordinator }
    }
}
