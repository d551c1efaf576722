// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Faults
package import GroupCore

/// A ShareFetch or ShareAcknowledge request.
package struct ShareRequest: Sendable {
    /// The session epoch that opens a session.
    package static let openingEpoch: Int32 = 0
    /// The session epoch that closes a session.
    package static let closingEpoch: Int32 = -1

    /// The limits of a ShareFetch request.
    package struct FetchParameters: Sendable {
        /// The maximum number of records to acquire.
        ///
        /// With 0, the request only acknowledges records and updates the session.
        package var recordsMax: Int
        /// Milliseconds to wait for records.
        package var waitMax: Int64
        /// Milliseconds for which the fetch is throttled, because the client has exceeded its
        /// quota.
        package var throttleTime: Int64 = 0
        /// Whether ``recordsMax`` is a strict limit, rather than rounded up to whole batches.
        package var isRecordLimitStrict = false
        /// The fetch waits until this many bytes are estimated to be available.
        package var bytesMin = 1
        package var bytesMax = 1 << 20
        /// The partitions to remove from the session.
        package var forgottenPartitions: Set<GroupPartition> = []

        package init(recordsMax: Int, waitMax: Int64) {
            self.recordsMax = recordsMax
            self.waitMax = waitMax
        }
    }

    package var group: String
    package var member: String
    /// The share session epoch.
    package var epoch: Int32
    package var connection: UInt64
    /// The client's principal.
    ///
    /// It is part of the session's key, so that other users cannot use the session.
    package var principal = ""
    /// The partitions in the request, with their acknowledgements.
    ///
    /// A ShareFetch request also adds these partitions to its session.
    package var partitions: [GroupPartition: [Acknowledgement]] = [:]
    /// Whether the request may contain acknowledgements that renew a lock.
    package var mayRenew = false
    /// The limits of a ShareFetch request; `nil` for a ShareAcknowledge request.
    package var fetch: FetchParameters?
    /// Throws if the client may not consume a partition.
    ///
    /// It is called before records of the partition are fetched or acknowledged.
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
    /// The response for one partition.
    package struct PartitionResult: Sendable {
        /// The error of the partition's acknowledgements; `nil` if they are durable.
        ///
        /// If the error is a ``ShareError/fault(_:)``, the acknowledgements may still have taken
        /// effect.
        package var acknowledgementError: ShareError?
        package var fetchFault: Fault?
        package var acquired: [AcquiredRecords] = []
        /// The batches that contain the acquired records; they may contain other records too.
        ///
        /// ``ShareResponse/trimBatches(inflatedSizeMax:)`` removes those.
        package var batches: FetchedBatches?
    }

    /// An error of the whole request; the response then has no results for partitions.
    package var error: ShareError?
    /// The duration of the group's acquisition locks, in milliseconds.
    package var lockDuration: Int64 = 0
    /// Milliseconds for which the request has waited for records.
    package var waitTime: Int64 = 0
    /// The result for each partition in the request.
    ///
    /// The session's other partitions are included if they have records or an error.
    package var partitions: [GroupPartition: PartitionResult] = [:]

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
