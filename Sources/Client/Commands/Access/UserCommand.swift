// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import ArgumentParser
internal import CordwoodClient
internal import Faults
internal import Sasl

/// `cordwood user`.
package struct UserCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "user", abstract: "Manage users and passwords.",
        discussion: examples(
            "cordwood user add bob --password-file bob.txt", "cordwood user list",
            """
            Kafka clients authenticate with SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN. The password is \
            read from a file or standard input, never from the command line, and does not leave \
            this machine: the cluster stores only salted credentials.
            """),
        subcommands: [
            UserAddCommand.self, UserListCommand.self, UserPasswdCommand.self,
            UserRemoveCommand.self,
        ])

    package init() {}
}

/// `cordwood user add`.
struct UserAddCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Add a user.",
        usage: "cordwood user add NAME [--password-file FILE] [options]",
        discussion: examples(
            "cordwood user add bob --password-file bob.txt",
            "openssl rand -base64 24 | tee bob.txt | cordwood user add bob",
            "If access rules are enforced, grant the new user permissions with cordwood acl allow.")
    )

    @Argument(help: "The user's name.")
    var name: String

    @OptionGroup var password: PasswordOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let credentials = try await password.credentials(in: session)
        try await connection.withClient(in: session) { client in
            guard try await !client.listUsers().contains(where: { $0.name.isIdentical(to: name) })
            else {
                throw Fault(
                    .invalidArgument, "user \(Listing.printable(name)) already exists",
                    hint: "To change the password, use cordwood user passwd.")
            }
            try await client.setCredentials(credentials, ofUser: name)
        }
        session.console.say("added the user \(Listing.printable(name))")
    }
}

/// `cordwood user passwd`.
struct UserPasswdCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "passwd", abstract: "Change the password of a user.",
        usage: "cordwood user passwd NAME [--password-file FILE] [options]",
        discussion: examples(
            "cordwood user passwd bob --password-file bob.txt",
            "openssl rand -base64 24 | tee bob.txt | cordwood user passwd bob"))

    @Argument(help: "The user's name.")
    var name: String

    @OptionGroup var password: PasswordOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let credentials = try await password.credentials(in: session)
        try await connection.withClient(in: session) { client in
            guard try await client.listUsers().contains(where: { $0.name.isIdentical(to: name) })
            else {
                throw Fault(.userNotFound, "user \(Listing.printable(name)) does not exist")
            }
            try await client.setCredentials(credentials, ofUser: name)
        }
        session.console.say("changed the password of user \(Listing.printable(name))")
    }
}

/// `cordwood user list`.
struct UserListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the users that have a password.",
        discussion: examples("cordwood user list", "cordwood user list -o json"))

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let users = try await connection.withClient(in: session) { client in
            try await client.listUsers()
        }
        let listing = Listing(
            users.map { user in
                [
                    .text("name", user.name),
                    .text("mechanisms", user.mechanisms.joined(separator: " ")),
                ]
            })
        try await session.output.write(listing.text(as: output.format))
    }
}

/// `cordwood user remove`.
struct UserRemoveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove users.",
        usage: "cordwood user remove [NAME ...] [--pattern REGEX] [options]",
        discussion: examples(
            "cordwood user remove bob", "cordwood user remove --pattern 'test-.*'",
            """
            With several names or a pattern, lists the users and asks. Their access rules are kept: \
            see cordwood acl remove.
            """))

    @Argument(help: ArgumentHelp("The names of the users.", valueName: "name"))
    var names: [String] = []

    @OptionGroup var options: DeletionOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { try options.check(names, noun: "user") }

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            let items = try await select(client).map { name in
                Deletion.Item(name: name, summary: "the user \(name)") {
                    try await client.removeUser(name)
                    return "removed the user \(name)"
                }
            }
            let command = options.isSingle(names) ? ["user", "remove"] + names : nil
            try await Deletion(
                items: items, noun: "user", singleCommand: command, asksForSingle: false
            ).carryOut(options, in: session)
        }
    }

    private func select(_ client: CordwoodClient) async throws -> [String] {
        // The removal of one user needs no right to list the users.
        guard !options.isSingle(names) || options.dryRun else { return names }
        let users = try await client.listUsers().map(\.name)
        if let unknown = names.first(where: { !users.contains($0) }) {
            throw Fault(
                .userNotFound, "user \(unknown) does not exist",
                hint: NamePattern.hint(forName: unknown))
        }
        return try await options.select(names, noun: "user", missing: .userNotFound) { users }
    }
}

/// The option for the file with a password.
struct PasswordOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The password file. (default: standard input)", valueName: "path"),
        completion: .file())
    var passwordFile: String?

    /// The most bytes of a password.
    private static let sizeMax = 1024

    /// Reads the password, and derives what it is checked with, for each mechanism.
    func credentials(in session: Session) async throws -> [ScramCredential] {
        if passwordFile == nil, session.input.isTerminal {
            throw Fault(
                .invalidUsage, "no password specified",
                hint: "Use --password-file or a pipe; a terminal would display the password.")
        }
        let input = try passwordFile.map { try Input.file($0) } ?? session.input
        var password = try await input.readAll(limit: Self.sizeMax)
        // The end of the line belongs to the file.
        if password.last == 0x0a { password.removeLast() }
        if password.last == 0x0d { password.removeLast() }
        guard !password.isEmpty, !password.contains(0) else {
            throw Fault(.inputUnreadable, "\(input.name) contains no password")
        }
        var random = SystemRandomNumberGenerator()
        return ScramMechanism.allCases.map { mechanism in
            let salt = (0..<ScramCredential.saltSizeDefault).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }
            return ScramCredential(password: password, salt: salt, mechanism)
        }
    }
}
