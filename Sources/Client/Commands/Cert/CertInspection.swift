// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import Certificates
internal import Conventions
internal import Faults
internal import Records

/// `cordwood cert show`.
struct CertShowCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the contents of certificates.",
        usage: "cordwood cert show FILE ... [options]",
        discussion: examples(
            "cordwood cert show certs/server.pem", "cordwood cert show certs/*.pem -o json"))

    @Argument(help: "Certificate files in PEM format.", completion: .file())
    var files: [String]

    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        var rows: [[Listing.Field]] = []
        for file in files {
            let text = try await CertificateFile.read(file)
            // `certs/*.pem` has keys too.
            if files.count > 1, text.contains("PRIVATE KEY"), !text.contains("CERTIFICATE") {
                continue
            }
            do throws(Fault) {
                rows += try CertificateDetails.read(pem: text).map {
                    CertificateRows.fields(of: $0, now: session.now())
                }
            } catch {
                throw Fault(error.code, "\(file): \(error.message)", hint: error.hint)
            }
        }
        try await session.output.write(Listing(rows).text(as: output.format))
    }
}

/// `cordwood cert check`.
struct CertCheckCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Verify a server's certificate as a client would.",
        usage: "cordwood cert check HOST:PORT [options]",
        discussion: examples(
            "cordwood cert check db1.example.org:8400 --ca certs/ca.pem",
            "cordwood cert check db1.example.org:9092 --ca certs/ca.pem -o json",
            "Exits with status 1 if verification fails."))

    @Argument(help: "The server address that clients use.")
    var server: String

    @Option(
        help: ArgumentHelp(
            "The CA certificate that clients trust. (default: the system trust store)",
            valueName: "path"),
        completion: .file())
    var ca: String?

    @Option(
        help: ArgumentHelp("Connection timeout, such as 250ms or 10s.", valueName: "duration"),
        transform: DurationText.duration)
    var timeout = Duration.seconds(10)

    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        guard let address = ListenAddress(server) else {
            throw Fault(
                .invalidUsage, "invalid address '\(Listing.printable(server))'",
                hint: "Specify a host and port, such as db1.example.org:8400")
        }
        var authorities: String?
        if let ca { authorities = try await CertificateFile.read(ca) }
        let shown = try await ServerCertificates.get(
            host: address.host, port: address.port, timeout: timeout)
        let check = try await CertificateReview(
            of: shown, authorities: authorities, now: session.now())
        try await session.output.write(
            output.format == .table ? text(of: check) : json(of: check, session.now()))
        if !check.problems.isEmpty { throw Outcome(status: .failed) }
    }

    private func text(of check: CertificateReview) -> String {
        let certificate = check.certificate
        let verdict = check.problems.isEmpty ? "good" : "refused"
        return Listing.printable(
            "\(verdict): \(certificate.name), issued by \(certificate.issuer)") + "\n"
            + check.problems.map { problem in
                """
                error: \(Listing.printable(problem.message))
                  try: \(Listing.printable(problem.remedy))

                """
            }.joined()
    }

    private func json(of check: CertificateReview, _ now: Timestamp) -> String {
        let fields = CertificateRows.fields(of: check.certificate, now: now)
        return JSON.object([
            .init("accepted", .bool(check.problems.isEmpty)),
            .init("certificate", Listing([fields]).objects[0]),
            .init(
                "problems",
                .array(
                    check.problems.map { problem in
                        .object([
                            .init("aspect", .string(problem.aspect.rawValue)),
                            .init("message", .string(problem.message)),
                            .init("remedy", .string(problem.remedy)),
                        ])
                    })),
        ]).text + "\n"
    }
}

/// Certificates as rows.
enum CertificateRows {
    static func fields(of certificate: CertificateDetails, now: Timestamp) -> [Listing.Field] {
        [
            .text("name", certificate.name), .text("issuer", certificate.issuer),
            .text("for", purpose(of: certificate)),
            .text("expires", certificate.notAfter.text),
            .count("days_left", certificate.daysLeft(at: now)),
            .text("names", certificate.names.joined(separator: " ")),
            .hidden("not_before", .string(certificate.notBefore.text)),
            .hidden("sha256", .string(certificate.fingerprint)),
        ]
    }

    private static func purpose(of certificate: CertificateDetails) -> String {
        if certificate.isAuthority { return "ca" }
        return certificate.purposes.isEmpty ? "any" : certificate.purposes.joined(separator: " ")
    }
}
