// SPDX-License-Identifier: Apache-2.0

extension ErrorCode {
    /// The action that applies to every occurrence of the code; `nil` if it depends on the cause.
    ///
    /// Most codes have several causes. The place that raises such a code knows the cause, states it
    /// in the message, and gives its own hint.
    package var generalHint: String? {
        switch self {
        case .topicExists, .partitionNotFound, .groupNotFound, .groupNotEmpty, .userNotFound,
            .memberFenced, .instanceInUse, .partitionReadOnly, .dataDirectoryLocked, .shuttingDown,
            .gossipNotEncrypted, .keysDiffer, .closed, .topicNotFound:
            remedy
        case .offsetOutOfRange:
            "`cordwood topic describe NAME` shows the offsets of each partition."
        case .accessDenied: "Ask an administrator for access."
        case .transactionNotFound: "See `cordwood transaction list --all`."
        case .diskFull: "Free disk space."
        case .unsupportedFormat: "Run a newer release."
        case .overloaded: "Try again later."
        case .internalError:
            "If the message does not explain the error, report it with the surrounding log lines."
        case .notLeader: "Try again. If the error persists, see `cordwood cluster status`."
        case .certificateUnusable: "See docs/guides/security.md."
        case .deadlineExceeded: "Try again. A requested change may have taken effect already."
        case .invalidArgument, .invalidTopicName, .invalidPartitionCount, .batchTooLarge,
            .invalidBatch, .corruptBatch, .unsupportedCompression, .invalidSetting, .unknownSetting,
            .outOfOrderSequence, .invalidProducerEpoch, .invalidGroup, .memberNotFound,
            .notAuthenticated, .invalidTransactionState, .storageFailed, .dataLoss,
            .dataDirectoryUnusable, .addressInUse, .plaintextRefused, .gossipNotRunning,
            .joinFailed, .unknownKey, .invalidValue, .configurationUnreadable, .unreachable,
            .cancelled, .unexpectedAnswer, .inputUnreadable, .outputFailed, .invalidUsage,
            .notConfirmed:
            nil
        }
    }
}

extension Fault {
    /// The hint to show: the fault's own, or the general hint of its code.
    package var advice: String? { hint ?? code.generalHint }
}
