// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Names the things that a command will delete, asks once, and deletes them in order.
struct Deletion {
    /// One thing to delete.
    struct Item {
        /// The name that the user types if this is the only item.
        var name: String
        /// The thing with its content, such as `orders and its 5 records`.
        var summary: String
        /// Deletes the thing, and returns the message about that.
        var delete: () async throws -> String
    }

    let items: [Item]
    /// The kind of the items, such as `topic`.
    let noun: String
    /// The words after `cordwood` of a command that names one thing; `nil` for other commands.
    var singleCommand: [String]?
    /// Whether a command that names one thing asks too.
    var asksForSingle = true
    /// A sentence about the consequences, for the question.
    var warning: String?

    /// Lists the items for a dry run; otherwise deletes them, up to the first failure.
    func carryOut(_ options: DeletionOptions, in session: Session) async throws {
        guard !options.dryRun else {
            return try await session.output.write(
                HumanText.lines(items.map { "would delete \($0.summary)" }))
        }
        if !options.yes { try await confirm(session) }
        for (index, item) in items.enumerated() {
            do {
                session.console.say(Listing.printable(try await item.delete()))
            } catch  where items.count > 1 {
                session.console.say(
                    "stopped at \(Listing.printable(item.name)), after \(index) of "
                        + HumanText.noun(items.count, noun))
                throw error
            }
        }
    }

    private func confirm(_ session: Session) async throws {
        guard let first = items.first else { return }
        let ending = warning.map { " \($0)" } ?? ""
        if let singleCommand {
            guard asksForSingle else { return }
            let words = ["cordwood"] + singleCommand + ["--yes"]
            return try await Confirmation.ask(
                "This deletes \(first.summary).\(ending)", name: first.name,
                repeated: words.map(ShellWord.quoted).joined(separator: " "), session)
        }
        session.console.write("This deletes:\n" + HumanText.lines(items.map { "  \($0.summary)" }))
        try await Confirmation.ask(
            "This cannot be undone.\(ending)", name: HumanText.noun(items.count, noun),
            repeated: "Repeat the command with --yes.", session)
    }
}
