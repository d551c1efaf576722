// SPDX-License-Identifier: Apache-2.0

package import Faults

/// An error of the schema registry.
package struct RegistryError: Error, Sendable, Equatable {
    /// The codes of Confluent's API; the first three digits are the HTTP status.
    package enum Code: Int, Sendable {
        case malformed = 400
        case unauthenticated = 40101
        case denied = 40301
        case subjectNotFound = 40401
        case versionNotFound, schemaNotFound, subjectSoftDeleted, subjectNotSoftDeleted
        case versionSoftDeleted, versionNotSoftDeleted, levelNotSet, modeNotSet
        case incompatible = 409
        case invalidSchema = 42201
        case invalidVersion, invalidLevel, invalidMode, notPermitted, referenced
        case invalidSubject = 42208
        case tooLarge, invalidRuleSet
        case storeFailed = 50001
        case unavailable = 50301
    }

    package var code: Code
    package var message: String
    /// The subject whose rules deny a read.
    package private(set) var deniedSubject: String?
    private var cause: Fault?

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package init(_ fault: Fault) {
        code =
            switch fault.code {
            case .accessDenied: .denied
            case .notAuthenticated: .unauthenticated
            case .batchTooLarge: .tooLarge
            case .invalidArgument: .notPermitted
            default: fault.code.isRetryable ? .unavailable : .storeFailed
            }
        (message, cause) = (fault.message, fault)
    }

    static func denied(_ what: String, subject: String) -> RegistryError {
        var error = RegistryError(.denied, "no DESCRIBE access to \(what)")
        error.deniedSubject = subject
        return error
    }

    /// Whether the error may only mean that this server is behind.
    package var isAbsence: Bool { code.rawValue / 100 == 404 }

    /// The error for gRPC and the command line.
    package var fault: Fault {
        if let cause { return cause }
        return switch code {
        case .denied: Fault(.accessDenied, message)
        case .unavailable: Fault(.unreachable, message)
        case .storeFailed: Fault(.internalError, message)
        case .subjectNotFound, .versionNotFound, .schemaNotFound:
            Fault(.topicNotFound, message, hint: "cordwood schema list")
        case .incompatible:
            Fault(
                .invalidArgument, message,
                hint: "Change the schema, or see `cordwood schema level`.")
        default: Fault(.invalidArgument, message, hint: "See `cordwood schema --help`.")
        }
    }
}
