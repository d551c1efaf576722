// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Faults
package import GroupCore

/// A ShareFetch or ShareAcknowledge request.
package struct ShareRequest: Sendable {
    /// The epoch that opens a session, and the one that closes it.
    package static let (openingEpoch, closingEpoch): (Int32, Int32) = (0, -1)

    /// The records that a member asks for.
    package struct Fetch: Sendable {
        /// None is acquired with 0.
        package var recordsMax: Int
        /// Milliseconds to wait for records.
        package var waitMax: Int64
        /// Milliseconds for which the fetch takes no records, since the client has used up its quota.
        package var delay: Int64 = 0
        /// Whether ``recordsMax`` holds within a batch too.
        package var isExact = false
        /// The estimated size of the records that ends the wait.
        package var bytesMin = 1
        package var bytesMax = 1 << 20
        /// The partitions that leave the session.
        package var forgotten: Set<GroupPartition> = []

        package init(recordsMax: Int, waitMax: Int64) {
            self.recordsMax = recordsMax
            self.waitMax = waitMax
        }
    }

    package var group: String
    package var member: String
    package var epoch: Int32
    package var connection: UInt64
    /// The client's user; no other one reaches its sessions, or could use up its deliveries.
    package var principal = ""
    /// The named partitions; a fetch adds them to its session.
    package var partitions: [GroupPartition: [Acknowledgement]] = [:]
    package var mayRenew = false
    package var fetch: Fetch?
    /// Throws if the client may not consume a partition; it is asked before each use.
    package var authorize: @Sendable (GroupPartition) throws(Fault) -> Void = { _ in }

    package init(group: String, member: String, epoch: Int32, connection: UInt64) {
        self.group = group
        self.member = member
        self.epoch = epoch
        self.connection = connection
    }
}

/// The response to a ``ShareRequest``.
package struct ShareResponse: Sendable {
    /// The results in one partition.
    package struct Row: Sendable {
        /// `nil` if the acknowledgements are durable; after a fault their outcome may be unknown.
        package var acknowledgementError: ShareError?
        package var fetchFault: Fault?
        package var acquired: [AcquiredRecords] = []
        /// The batches with the acquired records, and perhaps others.
        package var batches: FetchedBatches?
    }

    /// The error of the whole request, which has no rows then.
    package var error: ShareError?
    /// The duration of the group's locks in milliseconds.
    package var lockDuration: Int64 = 0
    /// Milliseconds in which the request has waited for records.
    package var waited: Int64 = 0
    /// The partitions that the request names, and those with records or a fault.
    package var rows: [GroupPartition: Row] = [:]

    package init(error: ShareError? = nil) { self.error = error }
}

/// The failure of a ``ShareRequest``, or of its acknowledgements in a partition.
package enum ShareError: Error, Equatable {
    case fault(Fault)
    case invalidRecordState(String)
    case sessionNotFound
    case invalidSessionEpoch
    /// The server has no memory for the session.
    case sessionLimitReached

    package static func invalid(_ message: String) -> ShareError {
        .fault(Fault(.invalidArgument, message))
    }
}
