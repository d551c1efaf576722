// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import KafkaProtocol

/// A server that Kafka's clients can connect to.
struct Endpoint: Sendable, Equatable {
    /// The broker id: the server's number in its cluster.
    var id: Int32
    var address: KafkaSettings.Address
    /// The server's rack; `nil` if it is not set.
    var rack: String?
}

/// A row of a response that names a server.
protocol EndpointRow {
    var nodeId: Int32 { get set }
    var host: String { get set }
    var port: Int32 { get set }
    var rack: String? { get set }

    init()
}

extension MetadataResponse.MetadataResponseBroker: EndpointRow {}
extension ProduceResponse.NodeEndpoint: EndpointRow {}
extension FetchResponse.NodeEndpoint: EndpointRow {}
extension ShareFetchResponse.NodeEndpoint: EndpointRow {}
extension ShareAcknowledgeResponse.NodeEndpoint: EndpointRow {}

extension EndpointRow {
    /// The row for a server.
    init(_ endpoint: Endpoint) {
        self.init()
        nodeId = endpoint.id
        host = endpoint.address.host
        port = endpoint.address.port
        rack = endpoint.rack
    }
}

extension RequestHandlers {
    /// This server's broker id.
    var brokerID: Int32 { Int32(clamping: broker.serverNumber) }

    /// The servers that clients can connect to now, ascending by broker id.
    ///
    /// With several servers all have their registered addresses, so that clients get the same answer
    /// from each of them. A server that is cut off names the others as well, because clients may
    /// still reach them. Servers without the connection's listener are left out.
    ///
    /// - Parameters:
    ///   - advertised: The address that the client is told for this server if it is alone.
    ///   - withLost: Whether to name servers that were lost within the last 10 s as well.
    ///   - rack: The only rack whose servers count, if there are several servers; `nil` for all.
    func endpoints(
        advertised: KafkaSettings.Address, withLost: Bool = false, inRack rack: String? = nil
    ) -> [Endpoint] {
        let servers = broker.servers
        guard servers.count > 1 else {
            let rack = settings.rack.isEmpty ? nil : settings.rack
            return [Endpoint(id: brokerID, address: advertised, rack: rack)]
        }
        let isCutOff = !broker.reachesCluster
        let named = servers.filter {
            (rack == nil || rack == $0.rack)
                && ($0.isReachable || isCutOff || withLost && broker.isExpected($0))
        }
        return named.compactMap { server in
            // This server's own address is registered a moment after its listener has started.
            let own = server.number == broker.serverNumber ? advertised : nil
            guard let address = registeredAddress(of: server) ?? own else {
                return nil
            }
            return Endpoint(
                id: Int32(clamping: server.number), address: address, rack: server.kafkaRack)
        }
    }

    /// The other servers of the cluster at their last addresses: Kafka's fenced brokers.
    func stoppedEndpoints(beside running: [Endpoint]) -> [Endpoint] {
        broker.servers.compactMap { server in
            let id = Int32(clamping: server.number)
            guard !running.contains(where: { $0.id == id }),
                let address = registeredAddress(of: server)
            else { return nil }
            return Endpoint(id: id, address: address, rack: server.kafkaRack)
        }
    }

    /// A server's address for clients of this listener; `nil` if it has no such listener.
    private func registeredAddress(of server: ServerDescription) -> KafkaSettings.Address? {
        KafkaSettings.Address(server.kafkaAddress(ofListener: settings.listenerName))
    }
}

extension ServerDescription {
    /// The rack as Kafka encodes it: null if it is not set.
    fileprivate var kafkaRack: String? { rack.isEmpty ? nil : rack }
}

extension KafkaSettings.Address {
    /// Parses the address that a server has registered; `nil` if it has none.
    init?(_ text: String) {
        guard let parts = HostPort(text), parts.port > 0 else { return nil }
        self.init(host: parts.host, port: Int32(parts.port))
    }
}
