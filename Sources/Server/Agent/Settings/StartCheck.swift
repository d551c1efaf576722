// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
public import Faults
internal import Glibc
internal import Issuers
internal import Logging
internal import Membership
internal import NIOCore
internal import PosixDisk
internal import Synchronization

/// Finds the faults that a start with valid settings would, without changing anything.
///
/// It can run beside the server: it takes no lock, opens no log, and accepts no connection.
public struct StartCheck: Sendable {
    /// The faults that would end a start, or keep all tokens of an issuer from working.
    public private(set) var faults: [Fault] = []
    /// The warnings of a start, and faults that depend on the user or the moment of the check.
    public private(set) var warnings: [String] = []

    /// Runs the checks.
    ///
    /// - Throws: ``Faults/ErrorCode/cancelled``.
    public init(_ settings: Settings) async throws(Fault) {
        let log = WarningLog()
        let logger = Logger(label: "check") { _ in WarningLog.Handler(warnings: log) }
        let (check, inputs) = try await BlockingWork.run {
            let inputs = NodeInputs(settings, logger: logger)
            return (StartCheck(settings, inputs), inputs)
        }
        self = check
        if case .success(let lines) = inputs.ignoredPolicyLines {
            settings.casbin.warn(ofIgnored: lines, logger)
        }
        if case .success(let headers) = inputs.collectorHeaders {
            do throws(Fault) {
                try await NodeTraces.check(settings.telemetry, headers, logger: logger)
            } catch {
                faults.append(error)
            }
        }
        if case .success = inputs.issuerFiles {
            let errors = await settings.tokens.checkEndpoints()
            warnings += errors.filter(\.isTemporary).map(\.reason)
            faults += errors.filter { !$0.isTemporary }.map {
                Fault(
                    .invalidValue, $0.reason,
                    hint: "Check url, keys_url, ca and token_file of this issuer.")
            }
        }
        warnings += log.lines.withLock { $0 }
    }

    private init(_ settings: Settings, _ inputs: NodeInputs) {
        faults = inputs.faults
        checkDataDirectory(settings)
        // Over HTTP, the file is first read when spans are sent.
        let (telemetry, path) = (settings.telemetry, settings.telemetry.authorities)
        if telemetry.protocol == .http, !path.isEmpty, access(path, R_OK) != 0 {
            warnings.append("telemetry.otlp.ca: cannot read \(path); spans would be lost")
        }
        // The faults of both are listed already.
        guard var addresses = try? inputs.addresses.get() else { return }
        if let plan = try? inputs.gossip.get() {
            let serf = plan.settings
            addresses.gossip = ListenAddress(host: serf.bindHost, port: Int(serf.bindPort))
            checkGossip(plan, addresses, settings)
        }
        checkPorts(addresses, isRunning: LocalSocket(in: settings.dataDirectory).isOpen)
    }

    private mutating func checkDataDirectory(_ settings: Settings) {
        let path = settings.dataDirectory
        if let code = Self.errorOfWriting(in: path) {
            let message = "data_dir: cannot write to \(path): \(String(cString: strerror(code)))"
            guard code == EACCES else {
                return faults.append(Fault(.dataDirectoryUnusable, message))
            }
            warnings.append("\(message); the server must run as another user")
        }
        do throws(Fault) {
            // The server may run as another user, who can read the files.
            if access(path + "/store.id", R_OK) == 0 {
                try DataDirectory.checkIdentity(in: path, on: PosixFileSystem())
            }
            if access(path + "/cluster.id", F_OK) == 0 { try NodeInputs.checkMember(settings) }
        } catch {
            faults.append(error)
        }
    }

    private mutating func checkGossip(
        _ plan: GossipPlan, _ addresses: Addresses, _ settings: Settings
    ) {
        var serf = plan.settings
        // The tags must fit into a packet; only the length of the id matters.
        let (id, listen) = (String(repeating: "0", count: 32), settings.listen)
        serf.tags = ServerTags(
            storeID: id, cluster: plan.cluster, grpc: addresses.grpc,
            grpcAdvertise: listen.grpcAdvertise, kafka: addresses.kafka,
            kafkaAdvertise: listen.kafkaAdvertise, peers: addresses.peers,
            peersAdvertise: listen.peersAdvertise
        ).tags(host: plan.host)
        do throws(MembershipError) {
            try SerfNode.check(serf)
        } catch {
            faults.append(Fault(error, startingOn: serf))
        }
        // A start creates a missing keyring.
        if let path = serf.keyringFile, access(path, F_OK) != 0,
            access(Self.parent(of: path), F_OK) != 0,
            !"\(settings.dataDirectory)/".hasPrefix("\(Self.parent(of: path))/")
        {
            faults.append(
                Fault(
                    .invalidValue,
                    "gossip.keyring: directory \(Self.parent(of: path)) does not exist",
                    hint: "Create it, or keep the keyring in the data directory."))
        }
    }

    private mutating func checkPorts(_ addresses: Addresses, isRunning: Bool) {
        var ports = [
            ("--listen", addresses.grpc), ("--peers", addresses.peers),
            ("--kafka", addresses.kafka),
            ("--gossip", addresses.gossip), ("--admin", addresses.admin),
            ("--schemas", addresses.schemas),
        ].compactMap { flag, address in address.map { (flag: flag, address: $0) } }
        ports += addresses.namedKafka.map { (flag: $0.key("address"), address: $0.address) }
        for (location, (flag, address)) in ports.enumerated() {
            let fault: Fault
            // A server runs without its HTTP ports.
            var isWarning = flag == "--admin" || flag == "--schemas"
            if let other = ports[..<location].first(where: { $0.address.overlaps(address) }) {
                fault = Fault(
                    .addressInUse, "\(other.flag) and \(flag) both listen on \(address)",
                    hint: "Give each listener its own port.")
            } else if let code = Self.errorOfBinding(to: address), code != EADDRINUSE || !isRunning
            {
                fault = Listener.fault(
                    IOError(errnoCode: code, reason: "bind"), listeningOn: address, flag: flag)
                isWarning = isWarning || code == EADDRINUSE
            } else {
                continue
            }
            if isWarning { warnings.append(fault.message) } else { faults.append(fault) }
        }
    }

    /// The error of writing in a directory, which a start creates if it is missing.
    private static func errorOfWriting(in path: String) -> Int32? {
        var path = path
        while access(path + "/.", W_OK) != 0 {
            let (code, parent) = (errno, parent(of: path))
            guard code == ENOENT, parent != path else { return code }
            path = parent
        }
        return nil
    }

    private static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// The error of binding a socket.
    ///
    /// The socket never listens, so it keeps no server from its port.
    private static func errorOfBinding(to address: ListenAddress) -> Int32? {
        // The host was resolved, so only an address with a zone needs the lookup.
        let location =
            (try? SocketAddress(ipAddress: address.host, port: address.port))
            ?? (try? .makeAddressResolvingHost(address.host, port: address.port))
        guard let location else { return EADDRNOTAVAIL }
        return location.withSockAddr { pointer, size in
            let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
            let descriptor = socket(location.protocol.rawValue, type, 0)
            guard descriptor >= 0 else { return errno }
            defer { close(descriptor) }
            var isOn: Int32 = 1
            setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, 4)
            return bind(descriptor, pointer, socklen_t(size)) == 0 ? nil : errno
        }
    }
}

/// Collects the warnings of a log as lines.
private final class WarningLog: Sendable {
    struct Handler: LogHandler {
        let warnings: WarningLog
        var logLevel = Logger.Level.warning
        var metadata: Logger.Metadata = [:]

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            let details = (event.metadata ?? [:]).map { "\($0.key): \($0.value)" }.sorted()
            warnings.lines.withLock {
                $0.append((["\(event.message)"] + details).joined(separator: "; "))
            }
        }
    }

    let lines = Mutex<[String]>([])
}

extension ListenAddress {
    /// Whether two resolved addresses cannot both be listened on.
    fileprivate func overlaps(_ other: Self) -> Bool {
        func covers(_ wide: Self, _ narrow: Self) -> Bool {
            wide.isUnspecified && (wide.host.contains(":") || !narrow.host.contains(":"))
        }
        return port != 0 && port == other.port
            && (host == other.host || covers(self, other) || covers(other, self))
    }
}
