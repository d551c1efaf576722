// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import GRPCCore
internal import GRPCProtobuf
internal import GoAway
internal import LogAPI
internal import Records

extension CordwoodError {
    /// Converts an error of the transport or of a task.
    ///
    /// - Parameters:
    ///   - error: Any error that a call threw.
    ///   - server: The server's address, for the message.
    init(_ error: any Error, server: String) {
        switch error {
        case let error as CordwoodError:
            self = error
        case let error as RPCError:
            self =
                (error.cause as? TokenInterceptor.Failure)?.error ?? Self(named: error)
                ?? Self(transport: error, server: server)
        case is CancellationError:
            self.init(.cancelled, "the call was cancelled")
        case let error as RuntimeError where error.code == .clientIsStopped:
            self.init(.closed, "the client is closed")
        default:
            self.init(.unreachable, "the connection to \(server) failed: \(error)")
            transportText = "\(error)"
        }
    }

    /// The error that the server named in the status details; `nil` without such details.
    private init?(named error: RPCError) {
        // Without readable details the status code still tells the kind of failure.
        guard let status = try? error.unpackGoogleRPCStatus() else { return nil }
        for detail in status.details {
            guard let info = detail.errorInfo, let code = Code(text: info.reason) else { continue }
            // The server appends the code to its message, for clients that ignore the details.
            let suffix = " [\(code)]"
            let message =
                error.message.hasSuffix(suffix)
                ? String(error.message.dropLast(suffix.count)) : error.message
            self.init(
                code, message, hint: info.metadata["hint"],
                isRetryable: code.fault == nil ? error.code == .unavailable : nil,
                validOffsets: Self.offsets(in: info.metadata))
            leaderAddress = info.metadata["leader_address"]
            return
        }
        return nil
    }

    /// Converts an error without a Cordwood code: a transport failure, or another kind of server.
    private init(transport error: RPCError, server: String) {
        let text = Self.text(of: error)
        switch error.code {
        case .cancelled:
            self.init(.cancelled, "the call was cancelled")
        case .deadlineExceeded:
            self.init(
                .deadlineExceeded, "the request to \(server) timed out",
                hint: "Try again, or allow more time with --timeout. "
                    + "A requested change may have taken effect already.")
        case .unavailable:
            self.init(
                .unreachable, "no response from \(server): \(text)",
                hint: Self.hint(forUnavailable: text))
        case .resourceExhausted:
            self.init(.batchTooLarge, "a message exceeds the size limit: \(text)")
        case .unknown where error.cause != nil, .internalError where error.cause != nil:
            // The transport sets a cause where it failed itself; a server's status has none.
            self.init(.unreachable, "the connection to \(server) failed: \(text)")
        default:
            self.init(
                .unexpectedAnswer, "\(server) returned \(error.code): \(text)",
                hint: "Check the address, and the versions of client and server.")
        }
        transportText = text
    }

    /// Converts the error of one batch in a stream.
    init(_ error: Cordwood_V1_Error) {
        let code = Code(text: error.code) ?? .unexpectedAnswer
        self.init(
            code, error.message, hint: error.hint.isEmpty ? nil : error.hint,
            isRetryable: error.retryable)
        if !error.leaderAddress.isEmpty { leaderAddress = error.leaderAddress }
    }

    /// Whether another server may do better: this one is gone, stopping or silent.
    var isLoss: Bool { [.unreachable, .shuttingDown, .deadlineExceeded].contains(code) }

    /// Whether a server may have stored the records of a batch that failed with this error.
    var leavesOutcomeOpen: Bool { isLoss || code == .notLeader || code == .storageFailed }

    /// Whether the request has certainly not reached a server.
    package var isUnsent: Bool {
        code == .unreachable
            && (transportText.hasSuffix(Self.refusal) || isFromClosing
                || message.hasPrefix("the server takes no calls yet"))
    }

    /// Whether the connection, or the session of its token, was closing when the request came.
    var isFromClosing: Bool {
        RPCError(code: .unavailable, message: transportText).isUnprocessed
            || transportText == TokenInterceptor.outdatedToken
    }

    /// Whether the connection was lost under the call; a server that is down causes other errors.
    var isFromLostStream: Bool { transportText.contains("Stream unexpectedly closed") }

    private static let refusal = "connection refused"

    /// The hint for a server that does not respond, for an unknown reason.
    static let silenceHint = "Check the address, the network, and that the server is running."

    /// The hint for the transport's description of a server that is unavailable.
    private static func hint(forUnavailable text: String) -> String {
        if text == refusal {
            return "Start a server with `cordwood dev`, or specify its address with --server."
        }
        // The transport's words for a server that ends a connection without speaking HTTP/2.
        guard text.contains("connection preface") else { return silenceHint }
        return "The server may require TLS: see docs/guides/security.md."
    }

    /// The message of the innermost cause: the transport nests its errors several levels deep.
    private static func text(of error: RPCError) -> String {
        var innermost: any Error = error
        while let cause = (innermost as? RPCError)?.cause { innermost = cause }
        let text = (innermost as? RPCError)?.message ?? "\(innermost)"
        // The most frequent cause, which the transport wraps in a longer message.
        return text.contains("Connection refused") ? refusal : text
    }

    private static func offsets(in metadata: [String: String]) -> Range<Offset>? {
        guard let first = metadata["first_offset"].flatMap(Int64.init),
            let next = metadata["next_offset"].flatMap(Int64.init), first <= next
        else { return nil }
        return Offset(first)..<Offset(next)
    }
}

extension CordwoodError.Code {
    /// Parses a code such as `CW-1007`, even if this version does not know it.
    init?(text: String) {
        guard text.hasPrefix("CW-"), let number = Int(text.dropFirst(3)) else { return nil }
        self.init(rawValue: number)
    }
}
