// SPDX-License-Identifier: Apache-2.0

/// Work outside of a coordinator's log that its owner does for it.
package enum CoordinatorTask: Sendable, Equatable {
    /// Make calls; each has a result of its own.
    case call([TransactionCall])
    /// Ask a majority whether this server still leads the log in the coordinator's term.
    case confirmLeadership
    case allocateProducerID
    /// Have the leader of a partition load a share group's state; there is no result.
    case resumeShare(group: String, topicID: UInt128, partition: Int32)

    /// The result of a task.
    package enum Result: Sendable, Equatable {
        case replied(TransactionCall, TransactionReply)
        case confirmed(Bool)
        /// A new producer id; `nil` if none is available now.
        case allocated(Int64?)
    }
}
