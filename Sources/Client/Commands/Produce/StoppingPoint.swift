// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient
internal import Faults

/// The position at which an input has failed, and the way to resume from it.
struct StoppingPoint: Equatable {
    /// The number of records before the failed one; all of them are stored.
    var before: Int
    /// The number of stored records after the failed one, which went to other partitions.
    var behind = 0
    /// Whether the failed record may be stored, with others of its batch.
    var mayBeStored = false
    /// The file to resume from; `nil` if its lines cannot be counted.
    var file: String?
    /// The number of lines before the failed record on which no record begins.
    var skipped = 0

    var text: String {
        var parts: [String] = []
        if before + behind > 0 {
            let others = behind > 0 ? ", and \(behind) after it" : ""
            parts.append("Stored: the \(HumanText.noun(before, "record")) before it\(others).")
        } else if !mayBeStored {
            parts.append("No records were stored.")
        }
        if mayBeStored {
            parts.append("Its batch was not acknowledged, but may have been stored.")
        }
        if let file, before > 0 {
            parts.append("Resume with: tail -n +\(before + skipped + 1) \(ShellWord.quoted(file))")
        }
        return parts.joined(separator: " ")
    }

    /// The text after a hint, on a line of its own if the hint ends in a command.
    func text(after hint: String) -> String {
        [hint, text].filter { !$0.isEmpty }.joined(separator: hint.hasSuffix(".") ? " " : "\n")
    }
}

extension Fault {
    /// Adds the position in the input to the hint.
    func stopping(at point: StoppingPoint) -> Fault {
        var fault = self
        fault.hint = point.text(after: advice ?? "")
        return fault
    }
}

extension CordwoodError {
    /// Adds the record's position in the input to the message.
    ///
    /// - Parameter input: The input's name.
    func stopping(at point: StoppingPoint, of input: String) -> CordwoodError {
        var error = self
        let outcome = point.mayBeStored ? "may not have been stored" : "was not stored"
        error.message = "record \(point.before + 1) of \(input) \(outcome): \(message)"
        error.hint = point.text(after: hint)
        return error
    }
}
