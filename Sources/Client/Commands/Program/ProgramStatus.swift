// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
package import Faults

/// The exit status of the process.
///
/// Numbers never change their meaning.
public enum ProgramStatus: Int32, Sendable, CaseIterable {
    /// The command has succeeded.
    case success = 0
    /// The command has failed.
    case failed = 1
    /// The command line is invalid, or a confirmation is missing.
    case usage = 2
    /// A topic, partition, offset, group, member or user does not exist.
    case notFound = 3
    /// The operation is not allowed.
    case denied = 4
    /// The response did not arrive in time.
    case timeout = 5
    /// No server is reachable or ready, stored records are damaged, or the cluster is unhealthy.
    case unavailable = 6
    /// Ctrl-C or another signal has ended the command.
    case interrupted = 130

    /// The status for an error code.
    package init(_ code: ErrorCode) {
        switch code {
        case .invalidUsage, .notConfirmed: self = .usage
        case .topicNotFound, .partitionNotFound, .groupNotFound, .memberNotFound,
            .userNotFound, .transactionNotFound, .offsetOutOfRange:
            self = .notFound
        case .plaintextRefused, .accessDenied, .notAuthenticated: self = .denied
        case .deadlineExceeded: self = .timeout
        case .unreachable, .shuttingDown, .overloaded, .notLeader, .diskFull, .storageFailed,
            .dataLoss, .partitionReadOnly, .gossipNotRunning, .joinFailed:
            self = .unavailable
        case .cancelled: self = .interrupted
        case .invalidArgument, .topicExists, .invalidTopicName, .invalidPartitionCount,
            .batchTooLarge, .invalidBatch, .corruptBatch, .unsupportedCompression,
            .invalidSetting, .unknownSetting, .outOfOrderSequence, .invalidProducerEpoch,
            .invalidTransactionState, .groupNotEmpty, .invalidGroup, .dataDirectoryLocked,
            .dataDirectoryUnusable, .memberFenced, .instanceInUse,
            .unsupportedFormat, .addressInUse, .internalError, .unknownKey, .invalidValue,
            .configurationUnreadable, .certificateUnusable, .closed, .unexpectedAnswer,
            .inputUnreadable, .outputFailed, .gossipNotEncrypted, .keysDiffer:
            self = .failed
        }
    }

    /// The description for the reference page.
    package var summary: String {
        switch self {
        case .success: "done"
        case .failed: "failed"
        case .usage: "invalid usage, or confirmation required"
        case .notFound:
            "topic, partition, offset, group, member, user or transactional id not found"
        case .denied: "access denied"
        case .timeout: "timed out"
        case .unavailable:
            "the server is unreachable or unavailable, stored records are damaged, or the "
                + "cluster is unhealthy"
        case .interrupted: "interrupted by Ctrl-C or a signal"
        }
    }
}
