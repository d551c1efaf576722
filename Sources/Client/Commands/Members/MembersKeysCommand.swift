// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults
internal import Foundation

/// `cordwood members keys`.
struct MembersKeysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys", abstract: "Manage gossip encryption keys.",
        discussion: examples(
            "openssl rand -base64 32 > new.key && cordwood members keys install --file new.key",
            "cordwood members keys list",
            """
            Rotate keys in three steps: install the new key, use it, remove the old key. Each step \
            is safe once every member has completed the previous one. Keys are read from a file or \
            standard input, never from the command line, and only their fingerprints are shown.
            """),
        subcommands: [
            MembersKeysListCommand.self, MembersKeysInstallCommand.self, MembersKeysUseCommand.self,
            MembersKeysRemoveCommand.self,
        ])
}

/// `cordwood members keys list`.
struct MembersKeysListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List key fingerprints and how many members have each key.",
        discussion: examples(
            "cordwood members keys list", "cordwood members keys list -o json",
            "A fingerprint is a prefix of the key's SHA-256: base64 -d < new.key | sha256sum."))

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let outcome = try await connection.withClient(in: session) { client in
            try await client.listKeys()
        }
        let listing = Listing(
            outcome.keys.map { MemberRows.fields(of: $0, askedCount: outcome.askedCount) })
        try await session.output.write(listing.text(as: output.format))
        try KeyStep.judge(outcome, session)
    }
}

/// `cordwood members keys install`.
struct MembersKeysInstallCommand: Verb {
    static let configuration = KeyStep.configuration(
        "install", "Install a key on all members, for decryption.")

    @OptionGroup var key: KeyOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        try await KeyStep.perform(.install, "installed", key, connection, session)
    }
}

/// `cordwood members keys use`.
struct MembersKeysUseCommand: Verb {
    static let configuration = KeyStep.configuration(
        "use", "Make an installed key the encryption key of all members.")

    @OptionGroup var key: KeyOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        try await KeyStep.perform(.use, "in use", key, connection, session)
    }
}

/// `cordwood members keys remove`.
struct MembersKeysRemoveCommand: Verb {
    static let configuration = KeyStep.configuration(
        "remove", "Remove an unused key from all members.")

    @OptionGroup var key: KeyOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        try await KeyStep.perform(.remove, "removed", key, connection, session)
    }
}

/// The option for the file with a key.
struct KeyOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "File containing the key in base64. (default: standard input)", valueName: "path"),
        completion: .file())
    var file: String?

    /// Above the size of any encoded key, in bytes.
    private static let sizeMax = 1024

    /// Reads the key; error messages never contain any part of it.
    func read(in session: Session) async throws -> [UInt8] {
        if file == nil, session.input.isTerminal {
            throw Fault(
                .invalidUsage, "no key specified",
                hint: "Use --file or a pipe; a terminal would display the key.")
        }
        let input = try file.map { try Input.file($0) } ?? session.input
        let bytes = try await input.readAll(limit: Self.sizeMax)
        let text = String(decoding: bytes.filter { $0 > 0x20 }, as: UTF8.self)
        guard let key = Data(base64Encoded: text), [16, 24, 32].contains(key.count) else {
            throw Fault(
                .inputUnreadable,
                "\(input.name) contains no valid key: expected 16, 24 or 32 bytes in base64",
                hint: "Generate one with: openssl rand -base64 32")
        }
        return [UInt8](key)
    }
}

/// The common parts of the commands that change keys.
enum KeyStep {
    static func configuration(_ name: String, _ abstract: String) -> CommandConfiguration {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            usage: "cordwood members keys \(name) [--file FILE] [options]",
            discussion: examples(
                "cordwood members keys \(name) --file new.key",
                "cordwood members keys \(name) --file new.key --timeout 1m",
                """
                Without --file the key is read from the standard input. Exits with status 1 if a \
                member failed; repeat the command before the next step.
                """))
    }

    static func perform(
        _ action: KeyAction, _ done: String, _ options: KeyOptions, _ connection: ClientOptions,
        _ session: Session
    ) async throws {
        let key = try await options.read(in: session)
        let outcome = try await connection.withClient(in: session) { client in
            try await client.changeKey(action, key)
        }
        try judge(outcome, session)
        session.console.say("\(done) on \(HumanText.noun(outcome.askedCount, "member"))")
    }

    /// Prints the members that failed, and throws unless all members succeeded.
    static func judge(_ outcome: KeyOutcome, _ session: Session) throws {
        for failure in outcome.failures {
            session.console.say(Listing.printable("\(failure.member): \(failure.reason)"))
        }
        guard outcome.isComplete else {
            let count = max(outcome.failures.count, outcome.askedCount - outcome.answeredCount)
            throw Fault(
                .keysDiffer,
                """
                the operation failed on \(HumanText.noun(count, "member")) of \(outcome.askedCount)
                """)
        }
    }
}
