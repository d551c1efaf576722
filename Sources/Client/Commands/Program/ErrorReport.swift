// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import CordwoodClient
package import Disk
package import Faults

/// An error report for users: the failure, and its reason and a remedy where they are known.
///
/// The reference texts of a code describe its usual occurrences, so the report never prints them.
package struct ErrorReport: Equatable {
    var message: String
    /// The stable code, such as `CW-1002`.
    var code: String
    /// Background that the message lacks, such as the usage of a command.
    package var why: String?
    package var remedy: String?
    package var status: ProgramStatus

    package init(_ fault: Fault) {
        message = fault.message
        code = fault.code.text
        remedy = fault.advice
        status = ProgramStatus(fault.code)
    }

    init(_ error: CordwoodError) {
        let known = ErrorCode(rawValue: error.code.rawValue)
        message = error.message
        code = "\(error.code)"
        why = known == nil ? "The server is newer than this client, which lacks this code." : nil
        remedy = error.hint.isEmpty ? nil : error.hint
        status = known.map(ProgramStatus.init) ?? .failed
    }

    /// Creates a report for any error of a verb.
    package init(_ error: any Error) {
        switch error {
        case let fault as Fault: self.init(fault)
        case let error as CordwoodError: self.init(error)
        case let error as LogError: self.init(Fault(error))
        case let error as FileError: self.init(Fault(offline: error))
        case is CancellationError: self.init(Fault(.cancelled, "interrupted"))
        default: self.init(Fault(.internalError, "\(error)"))
        }
    }

    /// The report: a line for the message, and one each for the reason and the remedy.
    package func text(isColoured: Bool) -> String {
        let style = Style(isColoured: isColoured)
        var text =
            "\(style.red("error:")) \(Listing.printable(lines: message))  \(style.dim("[\(code)]"))\n"
        if let why { text += "  \(style.dim("why:")) \(why)\n" }
        if let remedy {
            let lines = Listing.printable(lines: remedy).split(separator: "\n")
            text += "  \(style.dim("try:")) \(lines.joined(separator: "\n       "))\n"
        }
        return text
    }
}

extension Fault {
    /// Converts an error of a log that no server has open.
    init(_ error: LogError) {
        switch error {
        case .offsetOutOfRange: self.init(.offsetOutOfRange, "\(error)")
        case .damaged: self.init(.dataLoss, "\(error)", hint: ErrorCode.dataLoss.remedy)
        case .readOnly: self.init(.partitionReadOnly, "\(error)")
        case .diskFull: self.init(.diskFull, "\(error)")
        case .failed: self.init(.storageFailed, "\(error)")
        case .file(let error): self.init(offline: error)
        case .unsupportedFormat: self.init(.unsupportedFormat, "\(error)")
        case .unusable: self.init(.dataDirectoryUnusable, "\(error)")
        case .closed: self.init(.internalError, "\(error)")
        }
    }

    /// Converts an error of files that no server has open.
    package init(offline error: FileError) {
        self.init(error.reason == .noSpace ? .diskFull : .dataDirectoryUnusable, "\(error)")
    }
}
