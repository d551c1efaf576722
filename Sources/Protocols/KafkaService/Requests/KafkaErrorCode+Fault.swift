// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol

extension KafkaErrorCode {
    /// Converts a fault to Kafka's error code.
    ///
    /// Temporary faults get codes that clients retry, and never codes that are fatal to a producer.
    init(_ fault: Fault) {
        switch fault.code {
        case .invalidArgument where fault.mirrorRefusal != nil: self = .policyViolation
        case .unreachable where fault.mirrorRefusal != nil || fault == .earlyBatch:
            self = .notEnoughReplicas
        // Clients retry this code in every response, also in those of coordinators.
        case .notLeader where fault == .topicOpening: self = .unknownTopicOrPartition
        case .invalidArgument, .invalidUsage, .invalidValue: self = .invalidRequest
        case .topicNotFound, .partitionNotFound: self = .unknownTopicOrPartition
        case .topicExists: self = .topicAlreadyExists
        case .invalidTopicName: self = .invalidTopicException
        case .invalidPartitionCount: self = .invalidPartitions
        case .offsetOutOfRange: self = .offsetOutOfRange
        case .batchTooLarge: self = .messageTooLarge
        case .invalidBatch where fault.refusedRecords.contains(where: \.hasInvalidTimestamp):
            self = .invalidTimestamp
        case .invalidBatch: self = .invalidRecord
        // Consumers do not retry this code: the record stays damaged.
        case .corruptBatch, .dataLoss: self = .corruptMessage
        case .unsupportedCompression: self = .unsupportedCompressionType
        case .invalidSetting, .unknownSetting, .unknownKey: self = .invalidConfig
        case .outOfOrderSequence: self = .outOfOrderSequenceNumber
        case .invalidProducerEpoch: self = .invalidProducerEpoch
        case .groupNotFound: self = .groupIdNotFound
        case .groupNotEmpty: self = .nonEmptyGroup
        case .invalidGroup: self = .invalidGroupId
        case .memberFenced: self = .unknownMemberId
        case .instanceInUse: self = .fencedInstanceId
        case .userNotFound: self = .resourceNotFound
        case .transactionNotFound: self = .invalidProducerIdMapping
        case .invalidTransactionState: self = .invalidTxnState
        // Handlers of other resources than topics replace the code.
        case .accessDenied: self = .topicAuthorizationFailed
        case .notAuthenticated: self = .saslAuthenticationFailed
        case .diskFull, .storageFailed, .partitionReadOnly, .dataDirectoryLocked,
            .dataDirectoryUnusable, .unsupportedFormat:
            self = .kafkaStorageError
        // Clients look up the leader again, and retry.
        case .shuttingDown, .notLeader: self = .notLeaderOrFollower
        case .overloaded, .deadlineExceeded, .cancelled, .unreachable: self = .requestTimedOut
        case .addressInUse, .plaintextRefused, .internalError, .configurationUnreadable,
            .certificateUnusable, .closed, .unexpectedAnswer, .inputUnreadable, .outputFailed,
            .notConfirmed, .memberNotFound, .gossipNotRunning, .joinFailed, .gossipNotEncrypted,
            .keysDiffer:
            self = .unknownServerError
        }
    }

    /// Whether a producer may send a batch again after this code; Java's splits one that is too large.
    var repeatsBatch: Bool {
        switch self {
        case .notLeaderOrFollower, .requestTimedOut, .kafkaStorageError, .notEnoughReplicas,
            .unknownTopicOrPartition, .corruptMessage, .messageTooLarge:
            true
        default: false
        }
    }

    /// Converts a fault of a fetch: Java's consumer treats unexpected codes there as fatal.
    init(ofFetch fault: Fault) {
        switch KafkaErrorCode(fault) {
        // The consumer looks up the leader again and retries, as other clients do after a timeout.
        case .requestTimedOut: self = .kafkaStorageError
        case .invalidTopicException: self = .unknownTopicOrPartition
        case let code: self = code
        }
    }
}
