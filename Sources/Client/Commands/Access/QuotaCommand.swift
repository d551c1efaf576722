// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood quota`.
package struct QuotaCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "quota", abstract: "Manage client quotas.",
        discussion: examples(
            "cordwood quota set --user bob --write 10MB", "cordwood quota list",
            """
            A client that exceeds its quota is throttled, not rejected. Quotas apply per server: a \
            client of three servers can use three times its quota.
            """),
        subcommands: [QuotaSetCommand.self, QuotaListCommand.self, QuotaRemoveCommand.self])

    package init() {}
}

/// `cordwood quota set`.
struct QuotaSetCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Set quotas, leaving unspecified limits unchanged.",
        usage: """
            cordwood quota set --user NAME [--client-id ID] [--write SIZE] [--read SIZE] [options]
                   cordwood quota set --client-id ID [--write SIZE] [--read SIZE] [options]
                   cordwood quota set --ip ADDRESS --connections COUNT [options]
            """,
        discussion: examples(
            "cordwood quota set --user bob --write 10MB --read 50MB",
            "cordwood quota set --ip '*' --connections 20",
            """
            \(QuotaOptions.explanation) If several quotas match a client, the order of precedence \
            is: user and client id, user, client id.
            """))

    @OptionGroup var clients: QuotaOptions

    @Option(
        help: ArgumentHelp("Maximum bytes produced per second.", valueName: "size"),
        transform: SizeText.bytes)
    var write: Int?

    @Option(
        help: ArgumentHelp("Maximum bytes consumed per second.", valueName: "size"),
        transform: SizeText.bytes)
    var read: Int?

    @Option(
        help: ArgumentHelp("Maximum new connections per second.", valueName: "count"))
    var connections: Int?

    @OptionGroup var connection: ClientOptions

    private func quotas() throws(Fault) -> [ClientQuota] {
        let limits: [(QuotaKind, Int?)] = [
            (.producedBytes, write), (.consumedBytes, read), (.connections, connections),
        ]
        let quotas = limits.compactMap { kind, limit in
            limit.map { ClientQuota(clients.subject, kind, limit: UInt64(max(0, $0))) }
        }
        guard !quotas.isEmpty else {
            throw Fault(
                .invalidUsage, "no limit specified",
                hint: "Specify --write, --read or, with --ip, --connections.")
        }
        do throws(Fault) {
            for quota in quotas { try quota.check() }
        } catch {
            throw Fault(.invalidUsage, error.message, hint: error.hint)
        }
        return quotas
    }

    func check() throws(Fault) { _ = try quotas() }

    func perform(in session: Session) async throws {
        let quotas = try quotas()
        try await connection.withClient(in: session) { client in
            try await client.setQuotas(quotas)
        }
        session.console.say("set the quota of \(clients.text), on each server")
    }
}

/// `cordwood quota list`.
struct QuotaListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the quotas.",
        discussion: examples("cordwood quota list", "cordwood quota list -o json"))

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let quotas = try await connection.withClient(in: session) { client in
            try await client.listQuotas()
        }
        let listing = Listing(
            quotas.map { quota in
                [
                    .text("user", quota.subject.user),
                    .text("client_id", quota.subject.clientID),
                    .text("ip", quota.subject.address),
                    .text("kind", quota.kind.kafkaName),
                    quota.kind == .connections
                        ? .count("limit", Int(clamping: quota.limit))
                        : .bytes("limit", Int64(clamping: quota.limit)),
                ]
            })
        try await session.output.write(listing.text(as: output.format))
    }
}

/// `cordwood quota remove`.
struct QuotaRemoveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove all quotas of a user, client id or address.",
        usage: "cordwood quota remove --user NAME|--client-id ID|--ip ADDRESS [options]",
        discussion: examples(
            "cordwood quota remove --user bob", "cordwood quota remove --client-id '*'",
            QuotaOptions.explanation))

    @OptionGroup var clients: QuotaOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { try clients.check() }

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            let all = try await client.listQuotas()
            var subject = clients.subject
            // The server stores a user without the prefix `User:`.
            if !all.contains(where: { $0.subject == subject }) {
                subject.user = subject.user.map {
                    $0.removingBytes(prefix: Principal.typePrefix) ?? $0
                }
            }
            var quotas = all.filter { $0.subject == subject }
            guard !quotas.isEmpty else {
                throw Fault(
                    .invalidArgument, "no quota is set for \(clients.text)",
                    hint: "List the quotas with: cordwood quota list")
            }
            for index in quotas.indices { quotas[index].limit = 0 }
            try await client.setQuotas(quotas)
        }
        session.console.say("removed the quota of \(clients.text)")
    }
}

/// The options that name the clients of a quota.
struct QuotaOptions: ParsableArguments {
    static let explanation = """
        The name '*' is the default quota, which applies separately to each user, client id or \
        address without its own quota.
        """

    @Option(help: ArgumentHelp("The user or certificate.", valueName: "name"))
    var user: String?

    @Option(help: ArgumentHelp("The client.id of Kafka clients.", valueName: "id"))
    var clientId: String?

    @Option(help: ArgumentHelp("The IP address.", valueName: "address"))
    var ip: String?

    var subject: QuotaSubject { QuotaSubject(user: user, clientID: clientId, address: ip) }

    /// The clients in words.
    var text: String {
        [("user", user), ("client id", clientId), ("address", ip)].compactMap { what, name in
            name.map { "\(what) \(Listing.printable($0))" }
        }.joined(separator: ", ")
    }

    func check() throws(Fault) {
        do throws(Fault) {
            try subject.check()
        } catch {
            throw Fault(.invalidUsage, error.message, hint: "Specify --user, --client-id or --ip.")
        }
    }
}
