// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Conventions
internal import CordwoodClient
internal import Faults
internal import Logging
internal import Telemetry

/// The options for connecting to a server.
package struct ClientOptions: ParsableArguments {
    package static let defaultServer = "127.0.0.1:8400"
    private static let socketScheme = "unix:"

    @Option(
        help: ArgumentHelp(
            """
            Server address, or a comma-separated list for a cluster. The prefix https:// selects \
            TLS, http:// plaintext. (default: CORDWOOD_SERVER; else server in client.yaml; else \
            the socket in CORDWOOD_DATA_DIR or \(DefaultPaths.dataDirectory), if a server listens \
            there; else \(defaultServer))
            """,
            valueName: "host:port"))
    var server: String?

    @Option(
        help: ArgumentHelp(
            """
            Use this context of client.yaml, and no CORDWOOD_ variable but the password. (default: \
            CORDWOOD_CONTEXT, else see cordwood context list)
            """, valueName: "name"))
    var context: String?

    @Option(
        name: .customLong("timeout"),
        help: ArgumentHelp(
            "Request timeout, such as 250ms, 10s or 2m. (default: 30s; 2m to create a topic)",
            valueName: "duration"), transform: DurationText.duration)
    var chosenTimeout: Duration?

    @Option(
        help: ArgumentHelp(
            """
            Connect with TLS, and verify servers against these CA certificates. (default: \
            CORDWOOD_CLIENT_CA, else tls.ca in client.yaml)
            """, valueName: "file"), completion: .file(extensions: ["pem", "crt"]))
    var tlsCa: String?

    @Option(
        help: ArgumentHelp(
            "Client certificate. (default: CORDWOOD_CLIENT_CERT, else tls.cert in client.yaml)",
            valueName: "file"), completion: .file(extensions: ["pem", "crt"]))
    var tlsCert: String?

    @Option(
        help: ArgumentHelp(
            """
            Private key of the client certificate. (default: CORDWOOD_CLIENT_KEY, else tls.key in \
            client.yaml)
            """, valueName: "file"), completion: .file(extensions: ["pem", "key"]))
    var tlsKey: String?

    @Option(
        help: ArgumentHelp(
            """
            Authenticate as this user; requires TLS or a local connection. (default: \
            CORDWOOD_CLIENT_USER, else auth.user in client.yaml)
            """, valueName: "name"))
    var authUser: String?

    @Option(
        help: ArgumentHelp(
            """
            File containing the user's password. (default: CORDWOOD_CLIENT_PASSWORD_FILE, else the \
            password in CORDWOOD_CLIENT_PASSWORD, else auth.password_file in client.yaml)
            """, valueName: "file"), completion: .file())
    var authPasswordFile: String?

    @Option(
        help: ArgumentHelp(
            """
            File containing a bearer token; it is read again before the token expires. (default: \
            CORDWOOD_CLIENT_TOKEN_FILE, else the token in CORDWOOD_CLIENT_TOKEN, else \
            auth.token_file in client.yaml, else that of cordwood login)
            """, valueName: "file"), completion: .file())
    var authTokenFile: String?

    @Flag(help: "Print diagnostic messages.")
    var verbose = false

    package init() {}

    var timeout: Duration { chosenTimeout ?? .seconds(30) }

    /// The client's servers, files for TLS, credentials and timeouts.
    func configuration(in session: Session) throws(Fault) -> CordwoodClient.Configuration {
        var (configuration, login, store) = try sources(in: session)
        // A broken password file must not keep the administrator from the socket.
        if configuration.servers.allSatisfy(Self.isSocket) { return configuration }
        configuration.tokenProvider = login.isNamed ? try login.tokenProvider() : store?.provider
        configuration.credentials = try login.credentials()
        return configuration
    }

    /// The configuration without the password, whose file may be a pipe that can be read only once.
    ///
    /// The servers, the authorities, and the certificate with its key each come from the first source
    /// that names them: the options, the variables, `client.yaml`. So a certificate never gets the key
    /// of another one. The file is read only if something is missing.
    ///
    /// - Parameter hasToken: Whether the caller will add a token of its own.
    func sources(
        in session: Session, hasToken: Bool = false
    ) throws(Fault) -> (
        configuration: CordwoodClient.Configuration, login: ClientLogin, store: LoginStore?
    ) {
        let current = context ?? CurrentContext.name(in: session)
        var session = session
        if context != nil {
            session.environment = session.environment.filter {
                !$0.key.hasPrefix("CORDWOOD_") || $0.key == "CORDWOOD_CLIENT_PASSWORD"
            }
        }
        var servers = (server ?? session.variable("CORDWOOD_SERVER")).map(Self.addresses)
        let options = CordwoodClient.Configuration.TLS(tlsCa, tlsCert, tlsKey)
        var tls = options
        tls.complete(
            with: .init(
                session.variable("CORDWOOD_CLIENT_CA"), session.variable("CORDWOOD_CLIENT_CERT"),
                session.variable("CORDWOOD_CLIENT_KEY")))
        var login = ClientLogin(
            user: authUser, passwordFile: authPasswordFile, tokenFile: authTokenFile)
        login.complete(
            with: ClientLogin(
                user: session.variable("CORDWOOD_CLIENT_USER"),
                passwordFile: session.variable("CORDWOOD_CLIENT_PASSWORD_FILE"),
                password: session.variable("CORDWOOD_CLIENT_PASSWORD"),
                tokenFile: session.variable("CORDWOOD_CLIENT_TOKEN_FILE"),
                token: session.variable("CORDWOOD_CLIENT_TOKEN")))
        let isSettled = servers.map { Self.areWithoutTLS($0) || tls.isComplete } ?? false
        if !isSettled || context != nil,
            let file = try ClientFile.find(in: session, context: current)
        {
            servers = servers ?? file.servers
            // The file's user would override a certificate that the command names.
            if tls.certificate == nil || login.user != nil { login.complete(with: file.login) }
            tls.complete(with: file.tls)
            try file.checkFiles(usedBy: tls)
        }
        let store = LoginStore(
            context: current, servers: servers ?? [Self.defaultServer],
            certificate: tls.certificate, in: session)
        // Files for TLS and a login are the client's name, which the socket would replace.
        let isNamed = tls != .init() || login.isNamed || hasToken || store?.login != nil
        let addresses = servers ?? [isNamed ? Self.defaultServer : Self.localServer(in: session)]
        if Self.areWithoutTLS(addresses) {
            guard options == .init() || !addresses.contains(where: Self.isPlaintext) else {
                throw Fault(
                    .invalidUsage, "TLS options cannot be used with an http:// address",
                    hint: "Prefix the server address with https://.")
            }
            tls = .init()
        }
        var configuration = CordwoodClient.Configuration(
            servers: addresses.map(Self.withoutPlaintextScheme))
        configuration.tls = tls == .init() ? nil : tls
        configuration.requestTimeout = timeout
        configuration.connectTimeout = min(timeout, configuration.connectTimeout)
        configuration.retryTimeout = min(timeout, configuration.retryTimeout)
        return (configuration, login, store)
    }

    /// The address of the first server.
    func address(in session: Session) throws(Fault) -> String {
        try sources(in: session).configuration.server
    }

    /// Whether the servers are on this machine.
    func isLocal(in session: Session) throws(Fault) -> Bool {
        try sources(in: session).configuration.servers.allSatisfy { address in
            if address.hasPrefix(Self.socketScheme) { return true }
            let address = address.hasPrefix("https://") ? String(address.dropFirst(8)) : address
            let listed = ListenAddress(address) ?? ListenAddress(host: address, port: 0)
            return listed.isLoopback ?? false
        }
    }

    /// Passes a connected client to `body`.
    ///
    /// - Parameter logger: Replaces the logger of `--verbose`.
    func withClient<Value>(
        in session: Session, logger: Logger? = nil, _ body: (CordwoodClient) async throws -> Value
    ) async throws -> Value {
        try await withClient(configuration(in: session), in: session, logger: logger, body)
    }

    /// The same with another configuration.
    func withClient<Value>(
        _ configuration: CordwoodClient.Configuration, in session: Session, logger: Logger? = nil,
        _ body: (CordwoodClient) async throws -> Value
    ) async throws -> Value {
        let logger = logger ?? self.logger(in: session)
        do {
            return try await CordwoodClient.withClient(configuration, logger: logger, body)
        } catch let error as CordwoodError where error.code == .unreachable && !error.isUnsent {
            guard let found = await PortProbe.find(configuration, logger: logger) else {
                throw error
            }
            let port = found == .kafka ? "a Kafka port" : "an HTTP port, such as the console's"
            throw Fault(
                .unreachable,
                "\(configuration.server) is \(port); this command needs the gRPC port",
                hint: "Specify listen.grpc.address with --server; its default port is 8400.")
        }
    }

    private func logger(in session: Session) -> Logger {
        guard verbose else {
            return Logger(label: "cordwood.client") { _ in SwiftLogNoOpLogHandler() }
        }
        let output = LogOutput.standardError(
            format: .auto, identity: .init(nodeID: "cordwood", version: Version.number),
            environment: session.environment)
        return output.logger(label: "cordwood.client", level: .debug)
    }
}

// MARK: - Addresses

extension ClientOptions {
    private static let plaintextScheme = "http://"

    /// Splits a list of addresses.
    static func addresses(_ text: String) -> [String] {
        text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    }

    /// The server of commands that nothing tells another one.
    static func localServer(in session: Session) -> String {
        let socket = LocalSocket(
            in: session.variable("CORDWOOD_DATA_DIR") ?? DefaultPaths.dataDirectory)
        return socket.isOpen ? socketScheme + socket.path : defaultServer
    }

    private static func areWithoutTLS(_ addresses: [String]) -> Bool {
        addresses.allSatisfy { isPlaintext($0) || isSocket($0) }
    }

    private static func isSocket(_ address: String) -> Bool {
        // Without a slash, `unix:8400` is a host with this name.
        address.hasPrefix(socketScheme) && address.contains("/")
    }

    private static func isPlaintext(_ address: String) -> Bool {
        address.hasPrefix(plaintextScheme)
    }

    /// The address without `http://`, and without the slash that browsers add.
    private static func withoutPlaintextScheme(_ address: String) -> String {
        guard isPlaintext(address) else { return address }
        let host = address.dropFirst(plaintextScheme.count)
        return String(host.hasSuffix("/") ? host.dropLast() : host)
    }
}

// MARK: - Files for TLS

extension CordwoodClient.Configuration.TLS {
    /// The files that one source names; an empty path counts as none.
    fileprivate init(_ authorities: String?, _ certificate: String?, _ key: String?) {
        func named(_ path: String?) -> String? { path == "" ? nil : path }
        self.init(
            authorities: named(authorities), certificate: named(certificate), key: named(key))
    }

    fileprivate var isComplete: Bool {
        authorities != nil && (certificate != nil || key != nil)
    }

    /// Takes from another source what this one does not name.
    fileprivate mutating func complete(with other: Self) {
        authorities = authorities ?? other.authorities
        guard certificate == nil, key == nil else { return }
        (certificate, key) = (other.certificate, other.key)
    }
}

/// Durations as option values.
enum DurationText {
    /// Parses text such as `15m`; throws for zero.
    static func duration(_ text: String) throws -> Duration {
        guard let milliseconds = SettingText.milliseconds(text), milliseconds > 0 else {
            throw ValidationError("expected a duration such as 250ms, 10s, 15m, 12h or 7d")
        }
        return .milliseconds(milliseconds)
    }
}

/// Sizes as option values.
enum SizeText {
    /// Parses text such as `64KiB`.
    static func bytes(_ text: String) throws -> Int {
        guard let bytes = SettingText.bytes(text) else {
            throw ValidationError("expected a size such as 512, 64KiB, 10GiB or 5MB")
        }
        return bytes
    }
}
