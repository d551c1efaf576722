// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Logging

/// The part that a node has in its cluster.
extension Node {
    /// Records this start in the cluster, and creates the book's topic in a new one.
    ///
    /// A server that comes back does so in the background: it may be the first that is up again.
    /// Closes the node if it throws.
    func joinCluster(_ parts: NodeParts) async throws(Fault) {
        let (broker, settings) = (parts.broker, parts.settings)
        if broker.knowsCluster { parts.gate.open() }
        guard let cluster else { return }
        cluster.setStop { [weak self] fault in self?.fail(fault) }
        let start = ServerStart(self, cluster.membership, parts)
        let isNew = cluster.membership.start.incarnation == 1
        // A later start finds the topic, or creates it whoever is up.
        let foundingServers =
            isNew
            ? max(settings.foundingServers, settings.expectedServers) : settings.foundingServers
        if isNew {
            do throws(Fault) {
                try await cluster.record(start, by: broker)
                parts.gate.open()
                if foundingServers == 1 { try await createBookTopic(settings) }
            } catch {
                stop()
                // It closes everything; the start's error is the one to report.
                try? await run()
                throw error
            }
        }
        guard !isNew || foundingServers > 1 else { return }
        // Unstructured: it may take until other servers are up, and ends with the node.
        cluster.add(
            Task {
                do throws(Fault) {
                    if !isNew {
                        try await cluster.record(start, by: broker)
                        parts.gate.open()
                    }
                } catch {
                    return fail(error)
                }
                do throws(Fault) {
                    try await waitForServers(foundingServers, orTopic: settings.bookTopic)
                    try await createBookTopic(settings)
                } catch  where isAskedToStop {
                    // The next start creates it.
                } catch {
                    logger.error(
                        "cannot create the topic for log.v1.Log", metadata: ["error": "\(error)"])
                }
            })
    }

    /// Creates the book's topic if this server has founded the cluster and the topic is missing.
    private func createBookTopic(_ settings: Settings) async throws(Fault) {
        guard let cluster, broker.serverNumber == ClusterState.founder else { return }
        let broker = broker
        do throws(Fault) {
            try await cluster.insist { () throws(Fault) in
                try await Self.createBookTopic(settings.bookTopic, in: broker)
            }
        } catch  where error.code == .topicExists {
            // A client was faster.
        }
    }

    /// Waits until a number of servers of the cluster are connected, or a topic exists.
    private func waitForServers(_ count: Int, orTopic topic: String) async throws(Fault) {
        while broker.servers.count(where: \.isConnected) < count,
            !broker.topics.contains(where: { $0.name == topic })
        {
            do {
                // Only while a cluster is founded, which takes a second.
                try await Task.sleep(for: .milliseconds(20))
            } catch {
                throw Fault(.cancelled, "the server is stopping")
            }
        }
    }

    /// Whether one of some servers of this server's cluster knows that it was removed.
    func isRemoved(accordingTo nodes: [Node]) -> Bool {
        nodes.contains { $0.broker.clusterState.hasRemoved(broker.serverNumber) }
    }

    /// Whether this server reaches a number of servers, and all partitions of a topic have leaders.
    public func isReady(with serverCount: Int, leading topic: String) -> Bool {
        guard broker.servers.count(where: \.isConnected) >= serverCount,
            let topic = broker.topics.first(where: { $0.name == topic })
        else { return false }
        return (0..<topic.partitionCount).allSatisfy { number in
            broker.leadership(of: topic.topicID, partition: number)?.leader != nil
        }
    }
}

extension ServerStart {
    /// The start of a node that listens.
    fileprivate init(_ node: Node, _ membership: StoreMembership, _ parts: NodeParts) {
        var addresses = parts.addresses
        addresses.grpc = node.grpcAddress
        addresses.kafka = node.kafkaAddress
        addresses.peers = node.peersAddress
        let tags = ServerTags(addresses, parts).tags(host: parts.host)
        self.init(
            incarnation: membership.start.incarnation, mark: membership.start.mark,
            peersAddress: tags[ClusterMember.TagName.peers] ?? "",
            grpcAddress: tags[ClusterMember.TagName.grpc] ?? "",
            kafkaAddress: tags[ClusterMember.TagName.kafka] ?? "", rack: parts.settings.rack,
            release: Release.number, featureLevel: Release.featureLevel)
        namedListeners = node.kafka?.announced ?? []
    }
}
