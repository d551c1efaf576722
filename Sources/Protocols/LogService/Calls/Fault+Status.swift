// SPDX-License-Identifier: Apache-2.0

public import Faults
internal import GRPCCore
internal import GRPCProtobuf
internal import LogAPI

extension ErrorCode {
    /// The gRPC status for the error code.
    ///
    /// Permanent errors of the request are INVALID_ARGUMENT, even a batch over the limit, because
    /// clients retry RESOURCE_EXHAUSTED. DATA_LOSS means damage on disk or in transit. The details
    /// carry the stable code, which is more specific than the status.
    var status: RPCError.Code {
        switch self {
        case .invalidArgument, .invalidTopicName, .invalidPartitionCount, .batchTooLarge,
            .invalidBatch, .unsupportedCompression, .invalidGroup, .invalidSetting, .unknownSetting:
            .invalidArgument
        case .topicNotFound, .partitionNotFound, .groupNotFound, .memberNotFound, .userNotFound,
            .transactionNotFound:
            .notFound
        case .topicExists: .alreadyExists
        case .accessDenied: .permissionDenied
        case .notAuthenticated: .unauthenticated
        case .offsetOutOfRange: .outOfRange
        case .diskFull, .overloaded: .resourceExhausted
        case .dataLoss, .corruptBatch: .dataLoss
        case .outOfOrderSequence, .invalidProducerEpoch, .invalidTransactionState, .groupNotEmpty,
            .partitionReadOnly, .memberFenced, .instanceInUse,
            .dataDirectoryLocked, .dataDirectoryUnusable,
            .unsupportedFormat, .gossipNotRunning, .gossipNotEncrypted,
            .keysDiffer, .notConfirmed:
            .failedPrecondition
        case .shuttingDown, .notLeader, .unreachable, .joinFailed: .unavailable
        case .deadlineExceeded: .deadlineExceeded
        case .cancelled: .cancelled
        case .storageFailed, .addressInUse, .plaintextRefused, .internalError, .unknownKey,
            .invalidValue, .configurationUnreadable, .certificateUnusable, .closed,
            .unexpectedAnswer, .inputUnreadable, .outputFailed, .invalidUsage:
            .internalError
        }
    }
}

extension Fault {
    /// The domain of the error details.
    static let domain = "cordwood"

    /// Converts the fault to the error of a call.
    ///
    /// The details contain a google.rpc.ErrorInfo with the stable code as its reason.
    ///
    /// - Parameters:
    ///   - localizedMessage: The text for a LocalizedMessage, which clients of log.v1 expect.
    ///   - leaderAddress: The gRPC address of the server to call instead, empty if there is none at
    ///     the moment. Only for calls that were not carried out, so that clients may repeat them.
    func rpcError(localizedMessage: String? = nil, leaderAddress: String? = nil) -> RPCError {
        var metadata: [String: String] = [:]
        if let hint { metadata["hint"] = hint }
        if let leaderAddress { metadata["leader_address"] = leaderAddress }
        if let validOffsets {
            // For data loss the range holds the damaged offsets, otherwise the valid ones.
            let subject = code == .dataLoss ? "damaged_" : ""
            metadata["\(subject)first_offset"] = String(validOffsets.lowerBound)
            metadata["\(subject)next_offset"] = String(validOffsets.upperBound)
        }
        var details: [ErrorDetails] = [
            .errorInfo(reason: code.text, domain: Self.domain, metadata: metadata)
        ]
        if let localizedMessage {
            details.append(.localizedMessage(locale: "en-US", message: localizedMessage))
        }
        return RPCError(
            GoogleRPCStatus(code: code.status, message: description, details: details))
    }

    /// The value for the header `grpc-status-details-bin`.
    ///
    /// For handlers that end a call before it reaches a service.
    public var statusDetails: [UInt8] {
        rpcError().metadata[binaryValues: "grpc-status-details-bin"].first { _ in true } ?? []
    }

    /// Converts the fault to one of several results in a message.
    ///
    /// - Parameter leaderAddress: The gRPC address of the partition's leader, if it is another
    ///   server.
    func errorMessage(leaderAddress: String = "") -> Cordwood_V1_Error {
        var message = Cordwood_V1_Error()
        message.code = code.text
        message.message = self.message
        message.hint = hint ?? ""
        message.grpcCode = Int32(clamping: code.status.rawValue)
        message.retryable = code.isRetryable
        message.leaderAddress = leaderAddress
        return message
    }
}

/// Runs a call's body, and converts its errors to gRPC errors.
///
/// - Parameter wantedOffset: The offset that a log.v1 call asked for, for the text of out-of-range
///   errors.
func withStatus<Value>(
    for wantedOffset: UInt64? = nil, _ body: () async throws -> Value
) async throws -> Value {
    do {
        return try await body()
    } catch let fault as Fault where fault.code != .cancelled {
        guard let wantedOffset, fault.code == .offsetOutOfRange else { throw fault.rpcError() }
        throw fault.rpcError(localizedMessage: "The log has no record at offset \(wantedOffset).")
    } catch let error as RPCError {
        throw error
    } catch  where error is CancellationError || error is Fault {
        throw Fault.connectionClosing.rpcError()
    } catch {
        throw Fault(.internalError, "unexpected failure: \(error)").rpcError()
    }
}

/// Answers a call with the message that its body returns.
func answer<Message>(
    _ body: () async throws -> Message
) async throws -> ServerResponse<Message> {
    ServerResponse(message: try await withStatus(body))
}
