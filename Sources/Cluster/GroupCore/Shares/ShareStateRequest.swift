// SPDX-License-Identifier: Apache-2.0

package import Records

/// Loads, writes, resets or deletes states of a share group; it is answered once that is durable.
public struct ShareStateRequest: Sendable, Equatable {
    /// The request of a partition's leader.
    package enum Step: Sendable, Equatable {
        /// Fences all earlier writers and returns the state; a missing one begins at an offset.
        case load(Term, start: Int64)
        case write(ShareState)
    }

    package enum Action: Sendable, Equatable {
        case step(GroupPartition, Step)
        /// Sets start offsets, none negative, in a group without members; creates a missing group.
        case reset([GroupPartition: Int64])
        /// Deletes the states of topics in a group without members.
        case delete(topicIDs: Set<UInt128>)
    }

    /// The outcome of the request.
    public struct Answer: Sendable, Equatable {
        package var error: GroupError?
        /// The result of a load.
        package var state: ShareState?

        package init(error: GroupError?, state: ShareState? = nil) {
            self.error = error
            self.state = state
        }
    }

    package var groupID: String
    package var action: Action

    package init(groupID: String, _ action: Action) {
        self.groupID = groupID
        self.action = action
    }
}

extension GroupError {
    /// A later load, write, reset or deletion has replaced the state of a share partition.
    package static let fencedState = GroupError.illegalGeneration
}
