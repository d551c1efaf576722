// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
package import Faults
internal import Records

/// `cordwood clients`.
package struct ClientsCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "clients", abstract: "List the clients that are connected to the cluster.",
        discussion: examples(
            "cordwood clients --plaintext", "cordwood clients --expires 30d -o json",
            """
            Shows the connections to all servers: source address, principal, authentication \
            method, TLS version, client software, certificate expiry and Kafka's client.id. With \
            --refused, shows the connections, logins and requests that were rejected in the last hour.
            """))

    @Flag(help: "Only clients without TLS.")
    var plaintext = false

    @Option(
        help: ArgumentHelp(
            "Only clients whose certificate expires within this time, such as 12h or 30d.",
            valueName: "duration"
        ),
        transform: DurationText.duration)
    var expires: Duration?

    @Flag(help: "List rejected connections, logins and requests instead.")
    var refused = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    package init() {}

    package func check() throws(Fault) {
        guard refused, plaintext || expires != nil else { return }
        throw Fault(
            .invalidUsage, "--refused cannot be combined with connection filters",
            hint: "Omit --plaintext and --expires.")
    }

    package func perform(in session: Session) async throws {
        let clients = try await connection.withClient(in: session) { client in
            try await client.listClients()
        }
        let listing = Listing(
            refused
                ? clients.refusals.map(Self.fields)
                : clients.connections.filter { isAskedFor($0, session.now()) }.map(Self.fields))
        try await session.output.write(listing.text(as: output.format))
        for (server, reason) in clients.missingServers.sorted(by: { $0.key < $1.key }) {
            session.console.say(
                "cannot list the clients of server \(server): \(Listing.printable(reason))")
        }
    }

    private func isAskedFor(_ client: ConnectedClients.Connection, _ now: Timestamp) -> Bool {
        if plaintext, client.tlsVersion != nil { return false }
        guard let expires else { return true }
        guard let end = client.certificateEnd else { return false }
        return end.milliseconds(since: now) <= Int64(expires.seconds * 1000)
    }

    static func fields(of client: ConnectedClients.Connection) -> [Listing.Field] {
        [
            .count("server", client.server), .text("protocol", client.protocolName),
            .text("address", client.address), .text("principal", client.principal),
            .text("proof", client.proof), .text("tls", client.tlsVersion),
            .text("software", client.software), .text("since", client.connectTime.text),
            .bytes("received_bytes", Int64(clamping: client.receivedBytes)),
            .bytes("sent_bytes", Int64(clamping: client.sentBytes)),
            .text("certificate_end", client.certificateEnd?.text),
            .text("client_id", client.clientID),
        ]
    }

    static func fields(of refusal: ConnectedClients.Refusal) -> [Listing.Field] {
        [
            .count("server", refusal.server), .text("host", refusal.host),
            .text("principal", refusal.principal), .count("count", Int(clamping: refusal.count)),
            .text("last_time", refusal.lastTime.text), .text("reason", refusal.reason),
        ]
    }
}
