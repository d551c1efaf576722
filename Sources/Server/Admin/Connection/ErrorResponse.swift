// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import Faults
internal import GRPCCore
internal import GRPCProtobuf
internal import HTTPTypes
internal import Hummingbird
internal import NIOCore
internal import Tokens

/// An error with its HTTP status.
struct HTTPFault: Error {
    var status: HTTPResponse.Status
    var fault: Fault

    init(_ status: HTTPResponse.Status, _ fault: Fault) {
        self.status = status
        self.fault = fault
    }

    init(_ refusal: TokenRefusal) {
        switch refusal.kind {
        case .invalid, .expired: status = .unauthorized
        case .unencrypted: status = .forbidden
        case .undecided: status = .serviceUnavailable
        }
        fault = Fault(refusal)
    }
}

/// Turns errors into answers: `{"error":{"code":"CW-1007","message":"…","hint":"…"}}`.
enum ErrorResponse {
    static func make(of error: any Error) -> Response {
        switch error {
        case let error as HTTPFault:
            return make(
                error.status, error.fault.code.text, error.fault.message,
                error.fault.advice ?? "")
        case let fault as Fault:
            return make(
                fault.code == .accessDenied ? .forbidden : .badRequest, fault.code.text,
                fault.message, fault.advice ?? "")
        case let error as RPCError: return make(of: error)
        case is NIOTooManyBytesError:
            return make(
                .contentTooLarge, "", "the request body exceeds \(AdminContext.bodyBytesMax) bytes",
                "")
        case let error as HTTPError:
            return make(error.status, "", error.body ?? error.status.reasonPhrase, "")
        default: return make(.internalServerError, "", "\(error)", "")
        }
    }

    /// The answer for the error of a gRPC service.
    private static func make(of error: RPCError) -> Response {
        let (code, message, hint) = details(of: error)
        return make(status(of: error.code), code, message, hint)
    }

    /// The JSON of an error of a gRPC service.
    static func text(of error: RPCError) -> String {
        let (code, message, hint) = details(of: error)
        return text(code: code, message: message, hint: hint)
    }

    private static func details(of error: RPCError) -> (code: String, message: String, hint: String)
    {
        // A status without readable details is the transport's own.
        let details = (try? error.unpackGoogleRPCStatus())?.details ?? []
        let info = details.lazy.compactMap(\.errorInfo).first
        guard let info else { return ("", error.message, "") }
        // The text for people repeats the code at its end.
        let ending = " [\(info.reason)]"
        let message =
            error.message.hasSuffix(ending)
            ? String(error.message.dropLast(ending.count)) : error.message
        return (info.reason, message, info.metadata["hint"] ?? "")
    }

    private static func status(of code: RPCError.Code) -> HTTPResponse.Status {
        switch code {
        case .invalidArgument, .outOfRange: .badRequest
        case .unauthenticated: .unauthorized
        case .permissionDenied: .forbidden
        case .notFound: .notFound
        case .alreadyExists, .failedPrecondition, .aborted: .conflict
        case .resourceExhausted: .tooManyRequests
        case .unavailable: .serviceUnavailable
        case .deadlineExceeded: .gatewayTimeout
        default: .internalServerError
        }
    }

    private static func make(
        _ status: HTTPResponse.Status, _ code: String, _ message: String, _ hint: String
    ) -> Response {
        var response = Response.json(
            Array(text(code: code, message: message, hint: hint).utf8), status: status)
        if status == .unauthorized {
            response.headers[.wwwAuthenticate] = "Basic realm=\"Cordwood\", charset=\"UTF-8\""
        }
        return response
    }

    /// The JSON of an error.
    static func text(code: String, message: String, hint: String) -> String {
        JSON.object([
            .init(
                "error",
                .object([
                    .init("code", .string(code)), .init("message", .string(message)),
                    .init("hint", .string(hint)),
                ]))
        ]).text
    }
}

extension Response {
    /// An answer in JSON.
    static func json(_ text: [UInt8], status: HTTPResponse.Status = .ok) -> Response {
        Response(
            status: status, headers: [.contentType: "application/json"],
            body: ResponseBody(byteBuffer: ByteBuffer(bytes: text)))
    }
}
