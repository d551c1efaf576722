// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
package import Faults

/// A runnable command with its parsed arguments.
package protocol Verb: ParsableCommand, Sendable {
    /// Whether the verb handles SIGINT and SIGTERM itself, as servers do.
    static var handlesSignals: Bool { get }

    /// Rejects contradictory arguments.
    func check() throws(Fault)

    /// Runs the verb.
    ///
    /// The verb reaches its environment only through the session. Ctrl-C cancels the task.
    func perform(in session: Session) async throws
}

extension Verb {
    package static var handlesSignals: Bool { false }
    package func check() throws(Fault) {}
}

/// The discussion in a command's help: two examples, then further text.
package func examples(_ first: String, _ second: String, _ more: String = "") -> String {
    "  \(first)\n  \(second)" + (more.isEmpty ? "" : "\n\n\(more)")
}

/// Parses an option's value, and converts a fault to the parser's error.
func optionValue<Value>(_ read: () throws(Fault) -> Value) throws -> Value {
    do throws(Fault) {
        return try read()
    } catch {
        throw ValidationError(error.message + (error.hint.map { "; expected \($0)" } ?? ""))
    }
}
