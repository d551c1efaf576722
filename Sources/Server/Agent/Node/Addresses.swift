// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Encryption
internal import Faults
internal import Synchronization

/// The resolved addresses that a node listens on.
struct Addresses: Sendable {
    var grpc: ListenAddress
    var kafka: ListenAddress?
    /// The named Kafka listeners, sorted by name.
    var namedKafka: [NamedKafkaPort] = []
    /// The address of the admin port.
    var admin: ListenAddress?
    /// The address of the schema registry's API.
    var schemas: ListenAddress?
    /// The address for the other servers.
    var peers: ListenAddress?
    /// The address of gossip, once it is bound.
    var gossip: ListenAddress?

    /// Resolves names, which blocks.
    init(resolving node: Settings) throws(Fault) {
        let settings = node.listen
        grpc = try Listener.resolve(
            settings.grpcAddress, of: "listen.grpc.address",
            allowPlaintext: node.allowsPlaintext(on: .grpc))
        if let address = settings.kafkaAddress {
            kafka = try Listener.resolve(
                address, of: "listen.kafka.address",
                allowPlaintext: node.allowsPlaintext(on: .kafka))
        }
        for var port in node.namedKafkaPorts {
            port.address = try Listener.resolve(
                port.address, of: port.key("address"),
                allowPlaintext: node.allowsRemoteClients(on: port))
            namedKafka.append(port)
        }
        if let address = settings.adminAddress {
            admin = try Listener.resolve(
                address, of: "listen.admin.address",
                allowPlaintext: node.allowsPlaintext(on: .admin))
        }
        if let address = settings.schemasAddress {
            schemas = try Listener.resolve(
                address, of: "listen.schemas.address",
                allowPlaintext: node.allowsPlaintext(on: .admin))
        }
        if let address = settings.peersAddress {
            peers = try Listener.resolve(
                address, of: "listen.peers.address",
                allowPlaintext: node.allowsPlaintext(on: .servers) || node.gossip.hasKeys,
                protection: .keys)
        }
    }

    /// The addresses where clients on other machines may connect without TLS.
    func open(_ tls: TLSSettings) -> [ListenAddress] {
        let ports: [(ListenAddress?, TLSSettings.Mode)] = [
            (grpc, tls.mode(of: .grpc)), (kafka, tls.mode(of: .kafka)),
            (admin, tls.mode(of: .admin)), (schemas, tls.mode(of: .admin)),
        ]
        let named: [(ListenAddress?, TLSSettings.Mode)] = namedKafka.map {
            ($0.address, $0.tlsMode)
        }
        return (ports + named).compactMap { address, mode in
            mode == .required || address?.isLoopback == true ? nil : address
        }
    }

    /// How clients may connect without TLS.
    func plaintext(_ tls: TLSSettings) -> ServerReport.Plaintext {
        let ports: [TLSProtocol] = kafka == nil ? [.grpc] : [.grpc, .kafka]
        let modes = ports.map(tls.mode(of:)) + namedKafka.map(\.tlsMode)
        if modes.contains(.optional) { return .optional }
        return open(tls).isEmpty ? .refused : .open
    }
}

/// The address that clients are told to connect to, set once the server listens.
final class BoundAddress: Sendable {
    private let state: Mutex<String>
    private let isFixed: Bool

    init(advertised: String) {
        state = Mutex(advertised)
        isFixed = !advertised.isEmpty
    }

    var text: String { state.withLock { $0 } }

    func set(_ address: ListenAddress) {
        if !isFixed { state.withLock { $0 = address.description } }
    }
}
