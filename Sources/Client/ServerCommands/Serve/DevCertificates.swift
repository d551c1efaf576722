// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import Bytes
internal import Certificates
internal import Commands
internal import Faults
internal import Foundation

/// The certificates of `cordwood dev --tls`, in a folder of the data directory.
struct DevCertificates: Sendable, Equatable {
    /// The folder's name.
    static let folder = "tls"
    private static let client = "dev"
    private static let days = 3650

    /// The absolute path of the folder, so that the commands work everywhere.
    var directory: String

    private var authority: String { directory + "/ca.pem" }
    private var server: String { directory + "/server.pem" }
    private var certificate: String { directory + "/\(Self.client)-client.pem" }
    private var key: String { directory + "/\(Self.client)-client-key.pem" }

    /// Makes the certificates that are missing, and adds them to the defaults of the settings.
    static func prepare(
        for loader: inout SettingsLoader, in session: Session
    ) async throws -> DevCertificates {
        var first = loader
        // The settings have no TLS yet, which some addresses need.
        first.flags["insecure_allow_plaintext"] = "true"
        let settings = try first.load().settings
        guard settings.tls == TLSSettings() else {
            throw Fault(
                .invalidUsage,
                "--tls generates certificates and conflicts with the configured TLS settings",
                hint: "Omit --tls, or remove all tls.* settings.")
        }
        let data = URL(fileURLWithPath: settings.dataDirectory).standardizedFileURL.path
        let made = DevCertificates(directory: "\(data)/\(folder)")
        let listeners =
            [settings.listen.grpcAddress, settings.listen.kafkaAddress]
            + settings.listen.namedKafka.values.map(\.address)
        try await made.issue(for: listeners.compactMap { $0?.host }, in: session)
        loader.defaults.tls.certificate = made.server
        loader.defaults.tls.key = made.directory + "/server-key.pem"
        loader.defaults.tls.authorities = made.authority
        return made
    }

    private func issue(for listeners: [String], in session: Session) async throws {
        var folder = CertificateFolder()
        (folder.dir, folder.replace) = (directory, true)
        let isNew = !FileManager.default.fileExists(atPath: authority)
        if isNew {
            let issued = try CertificateAuthority.create(
                name: "Cordwood development CA", days: Self.days, now: session.now())
            try await folder.write(issued, as: "ca", in: session)
        }
        let hosts = ["localhost", "127.0.0.1", "::1"] + listeners
        var names: [String] = []
        if !isNew, FileManager.default.fileExists(atPath: server) {
            let text = try await CertificateFile.read(server)
            names = try CertificateDetails.read(pem: text).flatMap(\.names)
        }
        if !hosts.allSatisfy(names.contains) {
            let request = CertificateRequest.server(
                name: "cordwood-server", hosts: hosts, days: Self.days)
            try await folder.issue(request, as: "server", in: session)
        }
        if isNew || !FileManager.default.fileExists(atPath: certificate) {
            let request = CertificateRequest.client(name: Self.client, uri: nil, days: Self.days)
            try await folder.issue(request, as: "\(Self.client)-client", in: session)
        }
    }

    // MARK: Commands

    /// The command after which `cordwood` uses the certificates.
    var exports: String {
        let files = [("CA", authority), ("CERT", certificate), ("KEY", key)]
        let variables = files.map { "CORDWOOD_CLIENT_\($0.0)=\(ShellWord.quoted($0.1))" }
        return "export " + variables.joined(separator: " ")
    }

    /// Commands to try with other clients: grpcurl, kcat and Python's confluent-kafka.
    func commands(grpc: ListenAddress, kafka: ListenAddress?) -> [String] {
        let files = [("-cacert", authority), ("-cert", certificate), ("-key", key)]
        let options = files.map { "\($0.0) \(ShellWord.quoted($0.1))" }.joined(separator: " ")
        let grpcurl = "grpcurl \(options) \(grpc) list"
        guard let kafka else { return [grpcurl] }
        let settings = [
            ("security.protocol", "ssl"), ("ssl.ca.location", authority),
            ("ssl.certificate.location", certificate), ("ssl.key.location", key),
        ]
        let kcat = settings.map { " -X " + ShellWord.quoted("\($0.0)=\($0.1)") }.joined()
        let object = JSON.object(
            ([("bootstrap.servers", "\(kafka)")] + settings).map { .init($0.0, .string($0.1)) })
        let program = """
            from confluent_kafka.admin import AdminClient; \
            print(*AdminClient(\(object.text)).list_topics(timeout=10).topics)
            """
        return [grpcurl, "kcat -b \(kafka) -L\(kcat)", "python3 -c \(ShellWord.quoted(program))"]
    }
}
