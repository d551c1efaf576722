// SPDX-License-Identifier: Apache-2.0

internal import Faults
public import Records

/// The only error type that this library throws.
///
/// Branch on ``code`` or ``isRetryable``; show ``message`` and ``hint`` to users. Codes are stable
/// numbers, shared by the server, the command line and the logs. A newer server may send codes that
/// this version has no name for.
public struct CordwoodError: Error, Sendable, Equatable {
    /// The kind of failure.
    public var code: Code
    /// The failure with the values involved: one line, without a full stop.
    public var message: String
    /// A remedy in a sentence or two; empty if none is known.
    public var hint: String
    /// Whether the same request, unchanged, can succeed later.
    ///
    /// After ``Code/unreachable`` and ``Code/deadlineExceeded`` the server may have carried out the
    /// request, because only the response is known to be missing.
    public var isRetryable: Bool
    /// The offsets that the partition holds, for ``Code/offsetOutOfRange``.
    public var validOffsets: Range<Offset>?
    /// The address of the server to call instead, for ``Code/notLeader``.
    ///
    /// Empty if there is none at the moment; `nil` if the request may have been carried out.
    var leaderAddress: String?
    /// The transport's words for its own failure; empty for a server's error, which may quote names.
    var transportText = ""

    /// Creates an error; `isRetryable` defaults to that of the code.
    ///
    /// Without `hint`, the error has a hint only if one applies to every error with its code.
    public init(
        _ code: Code, _ message: String, hint: String? = nil, isRetryable: Bool? = nil,
        validOffsets: Range<Offset>? = nil
    ) {
        self.code = code
        self.message = message
        self.hint = hint ?? code.fault?.generalHint ?? ""
        self.isRetryable = isRetryable ?? code.fault?.isRetryable ?? false
        self.validOffsets = validOffsets
    }
}

extension CordwoodError: CustomStringConvertible {
    /// The message and the code in one line.
    public var description: String { "\(message) [\(code)]" }
}

extension CordwoodError {
    /// The stable number of a kind of failure.
    public struct Code: RawRepresentable, Hashable, Sendable {
        /// The number: 1007 for `CW-1007`.
        public var rawValue: Int

        /// Creates a code from its number, known to this version or not.
        public init(rawValue: Int) { self.rawValue = rawValue }

        init(_ fault: ErrorCode) { rawValue = fault.rawValue }

        /// The server's definition of the code; `nil` if this version does not know it.
        var fault: ErrorCode? { ErrorCode(rawValue: rawValue) }
    }
}

extension CordwoodError.Code: CustomStringConvertible {
    /// The code as users see it, such as `CW-1007`.
    public var description: String { "CW-\(rawValue)" }
}

extension CordwoodError.Code {
    /// An argument is invalid.
    public static let invalidArgument = Self(.invalidArgument)
    /// No topic has that name.
    public static let topicNotFound = Self(.topicNotFound)
    /// A topic with that name exists already.
    public static let topicExists = Self(.topicExists)
    /// The topic name is invalid.
    public static let invalidTopicName = Self(.invalidTopicName)
    /// The partition count is not in the range 1 to 10,000, or a server has no room for the partitions.
    public static let invalidPartitionCount = Self(.invalidPartitionCount)
    /// The topic has no partition with that number.
    public static let partitionNotFound = Self(.partitionNotFound)
    /// The partition does not hold that offset; see ``CordwoodError/validOffsets``.
    public static let offsetOutOfRange = Self(.offsetOutOfRange)
    /// A record or batch exceeds the topic's `max.message.bytes`.
    public static let batchTooLarge = Self(.batchTooLarge)
    /// A batch does not follow the format.
    public static let invalidBatch = Self(.invalidBatch)
    /// A batch was damaged between client and server.
    public static let corruptBatch = Self(.corruptBatch)
    /// The batch uses an unsupported compression codec.
    public static let unsupportedCompression = Self(.unsupportedCompression)
    /// The value of a setting is invalid.
    public static let invalidSetting = Self(.invalidSetting)
    /// No setting has that name.
    public static let unknownSetting = Self(.unknownSetting)
    /// An idempotent producer's batch does not continue its sequence.
    public static let outOfOrderSequence = Self(.outOfOrderSequence)
    /// A newer instance of the producer has replaced this one.
    public static let invalidProducerEpoch = Self(.invalidProducerEpoch)
    /// No consumer group has that name.
    public static let groupNotFound = Self(.groupNotFound)
    /// The consumer group has active members, which the request would disturb.
    public static let groupNotEmpty = Self(.groupNotEmpty)
    /// The consumer group's name is invalid.
    public static let invalidGroup = Self(.invalidGroup)
    /// The consumer is no longer a member of its group, or no longer owns the partition.
    public static let memberFenced = Self(.memberFenced)
    /// Another member of the group has the same instance id.
    public static let instanceInUse = Self(.instanceInUse)
    /// No cluster member has that name.
    public static let memberNotFound = Self(.memberNotFound)
    /// The server's access rules do not allow the request.
    public static let accessDenied = Self(.accessDenied)
    /// The server has to know who calls, and the client has shown no valid certificate.
    public static let notAuthenticated = Self(.notAuthenticated)
    /// No user has that name.
    public static let userNotFound = Self(.userNotFound)
    /// No coordinator knows the transactional id.
    public static let transactionNotFound = Self(.transactionNotFound)
    /// The transactional id has no open transaction, or its commit is decided.
    public static let invalidTransactionState = Self(.invalidTransactionState)
    /// The server's disk is too full to accept records; reads still work.
    public static let diskFull = Self(.diskFull)
    /// The server's disk failed to read or write.
    public static let storageFailed = Self(.storageFailed)
    /// Stored records are damaged.
    public static let dataLoss = Self(.dataLoss)
    /// The partition is read-only because damage was found in it.
    public static let partitionReadOnly = Self(.partitionReadOnly)
    /// The server is stopping, or closed the connection.
    public static let shuttingDown = Self(.shuttingDown)
    /// The server has reached a limit of pending work.
    public static let overloaded = Self(.overloaded)
    /// Another node leads the partition, or it has no leader at the moment.
    public static let notLeader = Self(.notLeader)
    /// Gossip is not running on the server.
    public static let gossipNotRunning = Self(.gossipNotRunning)
    /// None of the addresses could be joined.
    public static let joinFailed = Self(.joinFailed)
    /// Gossip is not encrypted, so there are no keys to change.
    public static let gossipNotEncrypted = Self(.gossipNotEncrypted)
    /// Some members did not apply a change of keys.
    public static let keysDiffer = Self(.keysDiffer)
    /// The server found itself in an invalid state.
    public static let internalError = Self(.internalError)
    /// A file for TLS cannot be used.
    public static let certificateUnusable = Self(.certificateUnusable)
    /// No server answers at the address, or the connection was lost.
    public static let unreachable = Self(.unreachable)
    /// The response did not arrive in time.
    public static let deadlineExceeded = Self(.deadlineExceeded)
    /// The task was cancelled.
    public static let cancelled = Self(.cancelled)
    /// The client, producer or consumer was used outside its scope.
    public static let closed = Self(.closed)
    /// The server sent a response that this version does not understand.
    public static let unexpectedAnswer = Self(.unexpectedAnswer)
}
