// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import CordwoodClient
package import Disk
package import Faults
internal import HostCore

/// An error report for users: the failure, its cause and a remedy.
package struct ErrorReport: Equatable {
    var message: String
    /// The stable code, such as `CW-1002`.
    var code: String
    package var why: String
    package var remedy: String
    package var status: ProgramStatus

    package init(_ fault: Fault) {
        message = fault.message
        code = fault.code.text
        why = fault.code.cause
        remedy = fault.hint ?? fault.code.remedy
        status = ProgramStatus(fault.code)
    }

    init(_ error: CordwoodError) {
        let known = ErrorCode(rawValue: error.code.rawValue)
        message = error.message
        code = "\(error.code)"
        why =
            known?.cause
            ?? "The server is newer than this client and returned an unknown error code."
        if error.hint == Fault.bucketHint {
            why = "The bucket is unreachable, or refuses the request."
        }
        remedy = error.hint.isEmpty ? known?.remedy ?? "cordwood version" : error.hint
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

    /// The report in three lines.
    package func text(isColoured: Bool) -> String {
        let style = Style(isColoured: isColoured)
        return """
            \(style.red("error:")) \(Listing.printable(lines: message))  \(style.dim("[\(code)]"))
              \(style.dim("why:")) \(why)
              \(style.dim("try:")) \(Listing.printable(lines: remedy))

            """
    }
}

extension Fault {
    /// Converts an error of a log that no server has open.
    init(_ error: LogError) {
        switch error {
        case .offsetOutOfRange: self.init(.offsetOutOfRange, "\(error)")
        case .damaged: self.init(.dataLoss, "\(error)")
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
