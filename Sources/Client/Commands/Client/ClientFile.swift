// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Conventions
internal import CordwoodClient
internal import Faults
internal import Foundation
internal import Glibc
internal import PosixDisk

/// `client.yaml`: the user's servers, files for TLS, and login.
///
/// The keys at the top level are the context `default`, and those below `contexts.NAME` are further ones.
package struct ClientFile {
    typealias TLS = CordwoodClient.Configuration.TLS

    private static let names = [
        "server", "tls.ca", "tls.cert", "tls.key", "auth.user", "auth.password_file",
        "auth.token_file", "auth.issuer", "auth.issuer_ca", "auth.client_id",
        "auth.client_secret_file", "auth.scope", "auth.audience", "auth.flow",
    ]

    /// The addresses of servers; `nil` if the file names none.
    private(set) var servers: [String]?
    /// The absolute paths of the files for TLS.
    private(set) var tls = TLS()
    /// The user, and the absolute path of the file with its password or a token.
    private(set) var login = ClientLogin()
    /// The defaults of `cordwood login`.
    private(set) var registration = ClientRegistration()
    /// The names of the contexts below `contexts`, sorted.
    let contexts: [String]
    private let file: SettingsFile
    /// The beginning of the keys of the context that was read.
    private let prefix: String

    /// The name of the context at the top level.
    static let defaultContext = "default"

    /// The path of the user's file; `nil` if the environment does not tell where it belongs.
    static func path(in session: Session) -> String? {
        // The XDG Base Directory Specification says to ignore relative paths.
        if let folder = session.variable("XDG_CONFIG_HOME"), folder.hasPrefix("/") {
            return folder + "/cordwood/client.yaml"
        }
        return session.variable("HOME").map { $0 + "/.config/cordwood/client.yaml" }
    }

    /// Whether the user has a file.
    package static func exists(in session: Session) -> Bool {
        path(in: session).map { FileManager.default.fileExists(atPath: $0) } ?? false
    }

    /// Reads a context in the user's file; returns `nil` if there is no file and the context is the default.
    static func find(in session: Session, context: String = defaultContext) throws(Fault)
        -> ClientFile?
    {
        guard exists(in: session), let path = path(in: session) else {
            guard context != defaultContext else { return nil }
            throw unknown(context, among: [])
        }
        return try ClientFile(path: path, home: session.variable("HOME"), context: context)
    }

    private static func unknown(_ context: String, among contexts: [String]) -> Fault {
        Fault(
            .invalidUsage, "client.yaml has no context '\(context)'",
            hint: "Use one of: " + ([defaultContext] + contexts).joined(separator: ", "))
    }

    /// Reads a file.
    ///
    /// - Parameter home: The directory that `~` stands for.
    init(path: String, home: String?, context: String = defaultContext) throws(Fault) {
        file = try SettingsFile(path: path, names: Self.names + ["contexts.NAME.server"])
        contexts = Set(file.keys.compactMap { Self.context(of: $0.name) }).sorted()
        prefix = context == Self.defaultContext ? "" : "contexts.\(context)."
        let known = contexts.flatMap { context in Self.names.map { "contexts.\(context).\($0)" } }
        let valid = Self.names + known
        if let key = file.unknownKeys(among: valid).first {
            throw .unknownKey(
                key.name, in: "\(key.source)", among: valid,
                hint: ForeignClientSettings.hint(for: key.name))
        }
        guard !contexts.contains(Self.defaultContext) else {
            throw Fault(
                .invalidValue, "\(path): the context 'default' is the top level of the file",
                hint: "Move its keys there, or rename it.")
        }
        guard prefix.isEmpty || contexts.contains(context) else {
            throw Self.unknown(context, among: contexts)
        }
        servers = try addresses()
        tls = TLS(
            authorities: try fullPath("tls.ca", home), certificate: try fullPath("tls.cert", home),
            key: try fullPath("tls.key", home))
        login = ClientLogin(
            user: try text("auth.user", "user name"),
            passwordFile: try fullPath("auth.password_file", home),
            tokenFile: try fullPath("auth.token_file", home))
        registration = ClientRegistration(
            issuer: try text("auth.issuer", "URL"),
            authorities: try fullPath("auth.issuer_ca", home),
            clientID: try text("auth.client_id", "id"),
            secretFile: try fullPath("auth.client_secret_file", home),
            scope: key("auth.scope")?.texts.joined(separator: " "),
            audience: try text("auth.audience", "audience"), flow: try flow())
        guard (tls.certificate == nil) == (tls.key == nil) else {
            let (present, missing) =
                tls.key == nil ? ("tls.cert", "tls.key") : ("tls.key", "tls.cert")
            throw Fault(
                .invalidValue, "\(location(of: present)): \(present) is set without \(missing)",
                hint: "Add \(missing), or remove \(present).")
        }
    }

    /// Checks that the files can be read which a command takes from here.
    func checkFiles(usedBy command: TLS) throws(Fault) {
        let files = [
            ("tls.ca", tls.authorities, command.authorities),
            ("tls.cert", tls.certificate, command.certificate), ("tls.key", tls.key, command.key),
        ]
        for case (let name, let path?, let used?) in files
        where path == used && access(path, R_OK) != 0 {
            let reason = String(cString: strerror(errno))
            throw Fault(
                .certificateUnusable,
                "\(location(of: name)): \(name) cannot be read: \(path): \(reason)",
                hint: "Correct \(name) in that file, or override it on the command line.")
        }
    }

    // MARK: Values

    /// The context of a key below `contexts`, whose name may have dots.
    private static func context(of key: String) -> String? {
        guard key.hasPrefix("contexts.") else { return nil }
        let rest = key.dropFirst("contexts.".count)
        let name = names.first { rest.hasSuffix(".\($0)") }.map { rest.dropLast($0.count + 1) }
        return String(name ?? rest.prefix { $0 != "." })
    }

    private func addresses() throws(Fault) -> [String]? {
        guard let key = key("server") else { return nil }
        let texts = key.isList ? key.texts : ClientOptions.addresses(key.texts[0])
        let addresses = texts.map { $0.trimmingCharacters(in: .whitespaces) }
        for address in addresses where !Self.isAddress(address) {
            throw Fault(
                .invalidValue, "\(location(of: "server")): server cannot be '\(address)'",
                hint: "Specify host:port, such as db1.example.org:8400.")
        }
        return addresses
    }

    private static func isAddress(_ text: String) -> Bool {
        if text.hasPrefix("unix:/") { return true }
        var host = text[...]
        for scheme in ["https://", "http://"] where text.hasPrefix(scheme) {
            host = text.dropFirst(scheme.count)
            if host.hasSuffix("/") { host.removeLast() }
        }
        // A number alone is a port whose host was forgotten.
        return HostPort(String(host)) != nil || HostPort("\(host):1") != nil && Int(host) == nil
    }

    private func flow() throws(Fault) -> ClientRegistration.Flow? {
        guard let name = try text("auth.flow", "flow") else { return nil }
        guard let flow = ClientRegistration.Flow(rawValue: name) else {
            throw Fault(
                .invalidValue, "\(location(of: "auth.flow")): auth.flow cannot be '\(name)'",
                hint: "Specify device or client-credentials.")
        }
        return flow
    }

    private func text(_ name: String, _ what: String) throws(Fault) -> String? {
        guard let key = key(name) else { return nil }
        guard !key.isList else {
            throw Fault(
                .invalidValue, "\(location(of: name)): \(name) is a list",
                hint: "Specify a single \(what).")
        }
        return key.texts[0]
    }

    private func fullPath(_ name: String, _ home: String?) throws(Fault) -> String? {
        guard let path = try text(name, "path") else { return nil }
        if path.hasPrefix("/") { return path }
        if path.hasPrefix("~/"), let home { return home + path.dropFirst() }
        return URL(fileURLWithPath: file.path).deletingLastPathComponent().path + "/" + path
    }

    /// The key with this name; `nil` if it is missing or has no value.
    private func key(_ name: String) -> SettingsFile.Key? {
        file.keys.first {
            $0.name == prefix + name && !$0.isNull && $0.texts != [""] && $0.texts != []
        }
    }

    private func location(of name: String) -> String {
        "\(SettingSource.file(path: file.path, line: key(name)?.line))"
    }
}

/// The change of `client.yaml` after which commands use a certificate.
struct ClientFileChange {
    private let path: String
    /// The new content; `nil` if the file names the certificate already.
    private let text: String?

    /// Prepares the change, so that nothing is written if it is refused.
    ///
    /// The servers in the file stay. Its user does not, since that would override the certificate.
    ///
    /// - Parameter replace: Whether a file with another certificate may be replaced.
    init(to tls: ClientFile.TLS, replace: Bool, in session: Session) throws(Fault) {
        guard let path = ClientFile.path(in: session) else {
            throw Fault(
                .invalidUsage, "cannot locate client.yaml: neither HOME nor XDG_CONFIG_HOME is set",
                hint: "Set HOME, or omit --save.")
        }
        self.path = path
        var old: ClientFile?
        do {
            old = try ClientFile.find(in: session)
        } catch {
            // A file that cannot be used has nothing to keep.
            guard replace else { throw error }
        }
        guard old?.tls != tls else {
            text = nil
            return
        }
        guard old?.contexts.isEmpty != false else {
            throw Fault(
                .invalidUsage, "\(path) has contexts, which --save would remove",
                hint: "Omit --save, and add the certificate to a context.")
        }
        guard old == nil || replace else {
            throw Fault(
                .notConfirmed, "\(path) already exists and does not use this certificate",
                hint: "Overwrite it with --replace, or omit --save.")
        }
        text = Self.text(old?.servers, tls)
    }

    /// Writes the file, unless it names the certificate already.
    func write(in session: Session) async throws {
        guard let text else { return session.console.say("\(path) already uses this certificate") }
        try await BlockingCalls(label: "client-file").run { [path] in
            let folder = URL(fileURLWithPath: path).deletingLastPathComponent()
            try PosixFileSystem().createDirectory(folder.deletingLastPathComponent().path)
            // If this fails, so does the write, which says why.
            mkdir(folder.path, 0o700)
            try AtomicFile.write(Array(text.utf8), to: path, isPrivate: true)
        }
        session.console.say("wrote \(path): cordwood now connects with this certificate")
    }

    private static func text(_ servers: [String]?, _ tls: ClientFile.TLS) -> String {
        // A JSON string is a YAML string as well.
        func line(_ key: String, _ value: String?) -> String {
            value.map { "\(key): \(JSON.string($0).text)\n" } ?? ""
        }
        return line("server", servers?.joined(separator: ",")) + "tls:\n"
            + line("  ca", tls.authorities) + line("  cert", tls.certificate)
            + line("  key", tls.key)
    }
}
