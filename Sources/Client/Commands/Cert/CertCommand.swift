// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Certificates
internal import Faults
internal import Records

/// `cordwood cert`.
package struct CertCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "cert", abstract: "Create, inspect and revoke TLS certificates.",
        discussion: examples(
            "cordwood cert server db1.example.org 10.0.0.7",
            "cordwood cert check db1.example.org:8400 --ca certs/ca.pem",
            """
            A certificate authority (CA) signs the certificates of servers and clients. Programs that \
            trust its ca.pem accept them. Keep ca-key.pem away from servers: with it, anyone can issue \
            certificates.
            """),
        subcommands: [
            CertCACommand.self, CertServerCommand.self, CertClientCommand.self,
            CertShowCommand.self, CertCheckCommand.self, CertRefuseCommand.self,
            CertAcceptCommand.self, CertRefusedCommand.self,
        ])

    package init() {}
}

/// `cordwood cert ca`.
struct CertCACommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "ca", abstract: "Create a certificate authority.",
        discussion: examples(
            "cordwood cert ca", "cordwood cert ca --dir /etc/cordwood/certs --name 'Orders CA'",
            "Writes ca.pem and ca-key.pem."))

    @Option(help: "The name of the CA.")
    var name = "Cordwood CA"

    @Option(help: "Validity period in days.")
    var days = 3650

    @OptionGroup var folder: CertificateFolder

    func perform(in session: Session) async throws {
        let issued = try CertificateAuthority.create(name: name, days: days, now: session.now())
        // --replace must not reach a CA in the current directory, which was not named.
        var folder = folder
        folder.dir = folder.named ?? "certs"
        try await folder.write(issued, as: "ca", in: session)
    }
}

/// `cordwood cert server`.
struct CertServerCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "server", abstract: "Issue a certificate for servers.",
        usage: "cordwood cert server [HOST ...] [options]",
        discussion: examples(
            "cordwood cert server db1.example.org db2.example.org db3.example.org",
            "cordwood cert server db1.example.org --uri spiffe://example.org/server/db1 --file db1",
            """
            Writes server.pem and server-key.pem, signed by the CA in the same directory. Each \
            HOST is a name or IP address that clients and other servers connect to; localhost, \
            127.0.0.1 and ::1 are always included. The servers of a cluster can share one \
            certificate.
            """))

    @Argument(help: "Names and IP addresses of servers.")
    var hosts: [String] = []

    @Option(help: "The common name with which servers authenticate to each other.")
    var name = "cordwood-server"

    @Option(help: "The server's SPIFFE id, if each server has its own certificate.")
    var uri: String?

    @Option(help: ArgumentHelp("The base name of the files, without .pem.", valueName: "name"))
    var file = "server"

    @Option(help: "Validity period in days.")
    var days = 365

    @OptionGroup var folder: CertificateFolder

    func check() throws(Fault) { try CertificateFolder.check(file) }

    func perform(in session: Session) async throws {
        let request = CertificateRequest.server(
            name: name, hosts: hosts + ["localhost", "127.0.0.1", "::1"], uri: uri, days: days)
        try await folder.issue(request, as: file, in: session)
    }
}

/// `cordwood cert client`.
struct CertClientCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "client", abstract: "Issue a certificate for a client.",
        usage: "cordwood cert client NAME [options]",
        discussion: examples(
            "cordwood cert client orders --save",
            "cordwood cert client orders --uri spiffe://example.org/orders",
            """
            Writes NAME-client.pem and NAME-client-key.pem, signed by the CA in the same \
            directory. The certificate is not valid for servers. --save adds the paths to \
            ~/.config/cordwood/client.yaml, so that later cordwood commands use them. With --save, \
            existing files are kept unless --replace is given.
            """))

    private static let defaultDays = 365

    @Argument(help: "The client's name (the certificate's common name).")
    var name: String

    @Option(help: "The client's SPIFFE id.")
    var uri: String?

    @Option(help: "Validity period in days.")
    var days = CertClientCommand.defaultDays

    @Flag(help: "Save the paths in client.yaml for later commands.")
    var save = false

    @OptionGroup var folder: CertificateFolder

    func check() throws(Fault) { try CertificateFolder.check(name) }

    func perform(in session: Session) async throws {
        let request = CertificateRequest.client(name: name, uri: uri, days: days)
        let file = "\(name)-client"
        let change =
            save
            ? try ClientFileChange(
                to: folder.clientFiles(file), replace: folder.replace, in: session) : nil
        // Options for a new certificate must not be ignored, so they lead to "exists already".
        if save, !folder.replace, uri == nil, days == Self.defaultDays, folder.contains(file) {
            session.console.say("kept the existing certificate of \(Listing.printable(name))")
        } else {
            try await folder.issue(request, as: file, in: session)
        }
        try await change?.write(in: session)
    }
}
