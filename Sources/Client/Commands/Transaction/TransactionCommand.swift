// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient

/// `cordwood transaction`.
package struct TransactionCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "transaction", abstract: "List, describe and abort transactions.",
        discussion: examples(
            "cordwood transaction list", "cordwood transaction abort billing-1",
            "Transactions are started by Kafka producers that have a transactional.id."),
        subcommands: [
            TransactionListCommand.self, TransactionDescribeCommand.self,
            TransactionAbortCommand.self,
        ])

    package init() {}
}

/// `cordwood transaction list`.
struct TransactionListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List open transactions.",
        discussion: examples(
            "cordwood transaction list", "cordwood transaction list --all -o json",
            """
            STATES: Ongoing (open), PrepareCommit and PrepareAbort (decided, completing), \
            CompleteCommit and CompleteAbort (completed), Empty (no transaction since the producer \
            started), Mirrored (open at a mirror's source, which alone can end it).
            """))

    @Flag(help: "Include transactional ids with no transaction in progress.")
    var all = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let list = try await connection.withClient(in: session) { client in
            try await client.listTransactions(all: all)
        }
        let listing = Listing(list.transactions.map { TransactionRows.fields(of: $0) })
        try await session.output.write(listing.text(as: output.format))
        if list.hasMore {
            session.console.say(
                "the list is incomplete: there are too many transactional ids, or a server is down")
        } else if list.transactions.isEmpty, output.format == .table {
            session.console.say(
                all
                    ? "no transactional ids; a producer with a transactional.id creates one"
                    : "no open transactions")
        }
    }
}

/// `cordwood transaction describe`.
struct TransactionDescribeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "Show a transactional id and its open transaction.",
        usage: "cordwood transaction describe ID [options]",
        discussion: examples(
            "cordwood transaction describe billing-1",
            "cordwood transaction describe billing-1 -o json",
            "Topics and groups that you are not authorized to describe are omitted."))

    @Argument(help: "The transactional id.")
    var id: String

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let transaction = try await connection.withClient(in: session) { client in
            try await client.describeTransaction(id)
        }
        guard output.format == .table else {
            let fields =
                TransactionRows.fields(of: transaction) + [
                    .text("coordinator", transaction.coordinator)
                ]
            return try await session.output.write(
                JSON.object(fields.map { .init($0.name, $0.json) }).text + "\n")
        }
        try await session.output.write(TransactionRows.text(of: transaction))
    }
}

/// `cordwood transaction abort`.
struct TransactionAbortCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "abort", abstract: "Abort an open transaction.",
        usage: "cordwood transaction abort ID [--yes]",
        discussion: examples(
            "cordwood transaction abort billing-1", "cordwood transaction abort billing-1 --yes",
            """
            Has the same effect as a transaction timeout: the records and offsets are discarded, \
            the producer is fenced, and read_committed consumers resume. A transaction that is \
            already committing cannot be aborted. Requires write permission on the id, or alter on \
            the cluster.
            """))

    @Argument(help: "The transactional id.")
    var id: String

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let name = Listing.printable(id)
        // The right to abort does not include the right to describe, so nothing is looked up first.
        if !yes {
            try await Confirmation.ask(
                "This discards the open transaction of \(name) and fences its producer.", name: id,
                repeated: "cordwood transaction abort \(ShellWord.quoted(id)) --yes", session)
        }
        try await connection.withClient(in: session) { client in
            try await client.abortTransaction(id)
        }
        session.console.say("aborted the transaction of \(name)")
    }
}
