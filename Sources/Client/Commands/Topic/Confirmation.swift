// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// Asks for confirmation before a destructive operation.
package enum Confirmation {
    /// Asks the user to type a name.
    ///
    /// - Parameters:
    ///   - question: The consequences of the operation.
    ///   - name: The name to type.
    ///   - repeated: The hint for sessions without a user.
    /// - Throws: ``Faults/ErrorCode/notConfirmed`` unless the name was typed.
    package static func ask(
        _ question: String, name: String, repeated: String, _ session: Session
    ) async throws {
        guard session.isInteractive else {
            throw Fault(.notConfirmed, "confirmation required", hint: repeated)
        }
        let shown = Listing.printable(name)
        session.console.write(Listing.printable(lines: "\(question) Type \(shown) to confirm: "))
        let answer = try await session.input.read(upTo: 4096)
        let typed = String(decoding: answer.prefix { $0 != 0x0a && $0 != 0x0d }, as: UTF8.self)
        guard typed == shown else {
            throw Fault(
                .notConfirmed, "the confirmation did not match \(name); nothing was changed",
                hint: repeated)
        }
    }
}
