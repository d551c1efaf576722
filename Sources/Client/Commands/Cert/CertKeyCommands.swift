// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import Certificates
internal import CordwoodClient
internal import Faults

/// `cordwood cert refuse`.
struct CertRefuseCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "refuse", abstract: "Refuse all connections that use a certificate's key.",
        usage: "cordwood cert refuse FILE [--note TEXT] [options]",
        discussion: examples(
            "cordwood cert refuse certs/orders-client.pem",
            "cordwood cert refuse stolen.pem --note 'laptop lost on May 4'",
            """
            FILE is a certificate or public key in PEM format. Open connections that use the key \
            are closed immediately. Other certificates with the same key are also refused, so \
            renew with a new key.
            """))

    @Argument(help: "The certificate file.", completion: .file())
    var file: String

    @Option(help: "A note shown by cordwood cert refused. (default: the name in the certificate)")
    var note: String?

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let key = try await CertificateFile.readKey(file)
        try await connection.withClient(in: session) { client in
            try await client.refuseKey(key.fingerprint, note: note ?? key.name)
        }
        let owner = key.name.isEmpty ? "" : " of \(Listing.printable(key.name))"
        session.console.say("refused the key\(owner): \(Hexadecimal.text(key.fingerprint))")
    }
}

/// `cordwood cert accept`.
struct CertAcceptCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "accept", abstract: "Accept a refused key again.",
        usage: "cordwood cert accept FILE|FINGERPRINT [options]",
        discussion: examples(
            "cordwood cert accept certs/orders-client.pem",
            "cordwood cert refused",
            "Use cordwood cert refused to list the fingerprints."))

    @Argument(
        help: "The certificate file, or the fingerprint of its key.", completion: .file())
    var key: String

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let fingerprint: [UInt8]
        if key.utf8.count == 64, let bytes = Hexadecimal.bytes(key) {
            fingerprint = bytes
        } else {
            fingerprint = try await CertificateFile.readKey(key).fingerprint
        }
        let wasRefused = try await connection.withClient(in: session) { client in
            try await client.acceptKey(fingerprint)
        }
        let text = Hexadecimal.text(fingerprint)
        session.console.say(
            wasRefused ? "accepted the key \(text)" : "the key \(text) was not refused")
    }
}

/// `cordwood cert refused`.
struct CertRefusedCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "refused", abstract: "List the refused keys.",
        discussion: examples("cordwood cert refused", "cordwood cert refused -o json"))

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let keys = try await connection.withClient(in: session) { client in
            try await client.listRefusedKeys()
        }
        let listing = Listing(
            keys.map { key in
                [.text("key", Hexadecimal.text(key.fingerprint)), .text("note", key.note)]
            })
        try await session.output.write(listing.text(as: output.format))
    }
}

extension CertificateFile {
    /// Reads the key of a certificate, or a public key.
    fileprivate static func readKey(_ path: String) async throws -> CertificateKey {
        let text = try await read(path)
        do throws(Fault) {
            return try CertificateKey(pem: text)
        } catch {
            throw Fault(error.code, "\(path): \(error.message)", hint: error.hint)
        }
    }
}
