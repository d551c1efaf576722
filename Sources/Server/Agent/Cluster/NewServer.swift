// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Peers

/// Finds the cluster of a new server that has seeds or was invited, until a cluster admits it or it
/// is to found one.
struct NewServer {
    let entrance: ClusterEntrance
    /// The gossip addresses of servers that may know the cluster.
    let seeds: [String]
    /// Whether the first of the configured seeds founds a cluster unless there is one.
    let seedsFound: Bool
    let network: PeerNetwork
    let gossip: NodeGossip
    /// The members that gossip shows.
    let members: ServerRegistry
    /// Tells clients and operators what is waited for.
    let notice: WaitingNotice
    /// The limits for a server that replaces its damaged store; `nil` for others.
    let rejoining: Rejoining?

    /// The pause between two steps.
    private static let pause = Duration.milliseconds(500)
    /// Longer than the asked server waits for the cluster's controller.
    private static let timeout = Duration.seconds(15)

    private var settings: Settings { entrance.settings }
    private var store: ServerStore { entrance.store }

    /// Returns the state of the cluster that has admitted the server; `nil` if the server is to found
    /// one.
    ///
    /// - Throws: ``Faults/ErrorCode/cancelled``, and the errors of the disk and of gossip's start.
    func findCluster() async throws(Fault) -> ClusterState? {
        var founding = Founding(
            seeds: settings.gossip.seeds.map(\.description), list: seedList.hash, position: nil,
            store: store.id, promise: store.promise)
        try await publish(founding)
        let contacts = contactSeeds()
        defer { contacts.cancel() }
        while true {
            if seedsFound, founding.position == nil,
                let position = try await seedList.position(of: gossip)
            {
                founding.position = position
                try await publish(founding)
            }
            // The only seed needs no promises, and so must ask who else answers to its name.
            let isOnlySeed = founding.position == 0 && founding.seeds.count == 1
            let known = isOnlySeed ? await gossip.meet(seeds) : members.directory.members
            switch try await step(of: founding, among: known) {
            case .found: return nil
            case .promise(let first):
                try await BlockingWork.run { () throws(Fault) in try store.promise(toJoin: first) }
                founding.promise = first
                try await publish(founding)
                continue
            case .join(let clusters):
                if let state = try await ask(hosts(of: clusters)) { return state }
            case .wait(let reason): await notice.set(reason)
            }
            try rejoining?.checkTime(waitingFor: notice.text)
            try await notice.listen()
            do {
                // No event tells when a cluster can admit the server.
                try await Task.sleep(for: Self.pause)
            } catch {
                throw Fault(.cancelled, "startup was cancelled")
            }
        }
    }

    // MARK: Founding together

    private var seedList: SeedList {
        SeedList(seeds: settings.gossip.seeds, count: settings.expectedServers)
    }

    private var discovery: ServerDiscovery? { ServerDiscovery(settings.gossip, gossip: gossip) }

    private func step(
        of founding: Founding, among known: [ClusterMember]
    ) async throws(Fault) -> Founding.Step {
        let others = known.filter {
            $0.cluster == settings.clusterName && $0.name != gossip.name
        }.map(Founding.Sighting.init)
        guard seedsFound || founding.promise != nil else {
            let clusters = others.compactMap(\.membership?.cluster)
            return clusters.isEmpty
                ? .wait(
                    "a cluster to admit it; the first server must have no seeds, and each server a unique node.id"
                )
                : .join(clusters)
        }
        guard let discovery else { return founding.step(others) }
        return founding.step(others, discovery: try await discovery.survey(among: known))
    }

    /// Tells the other members about this one.
    private func publish(_ founding: Founding) async throws(Fault) {
        var tags = ServerTags.ofNewServer(settings)
        tags[ClusterMember.TagName.seed] = founding.notice?.text
        _ = try await gossip.publish(tags)
    }

    /// Contacts the seeds and the discovered addresses again while servers are missing.
    ///
    /// Gossip itself stops once another member is in view, so that servers that start at the same
    /// time could see each other in pairs only.
    private func contactSeeds() -> Task<Void, Never> {
        // Unstructured: a seed that is down takes longer to fail than a step.
        Task { [seeds, gossip, members, discovery, name = settings.clusterName] in
            // Seeds do not say that they have started. The sleep fails when the task is cancelled.
            while (try? await Task.sleep(for: Self.pause * 2)) != nil {
                await discovery?.contactOthers(than: members.directory.members)
                let known = members.directory.members.count {
                    $0.status == .alive && $0.cluster == name && $0.name != gossip.name
                }
                guard known < max(1, seeds.count - 1) else { continue }
                // The next round tries again, and the wait's reason names the missing seeds.
                _ = try? await gossip.join(seeds, replayEvents: false)
            }
        }
    }

    // MARK: Joining

    private func hosts(of clusters: [StoreID]) -> [PublishedServer] {
        members.directory.servers
            .filter { $0.status == .alive && $0.cluster == settings.clusterName }
            .compactMap(PublishedServer.init)
            .filter {
                clusters.contains($0.cluster) && (rejoining?.belongs(to: $0.cluster) ?? true)
            }
    }

    /// Asks servers for admission, one after the other.
    private func ask(_ servers: [PublishedServer]) async throws(Fault) -> ClusterState? {
        var reason = "a response from a server of its cluster"
        for server in servers {
            // Each may take its time to refuse, as while the cluster has no controller.
            try await notice.listen()
            do throws(Fault) {
                return try await ask(server)
            } catch {
                reason = "admission by server \(server.number): \(error.message)"
            }
        }
        await notice.set(reason)
        return nil
    }

    private func ask(_ server: PublishedServer) async throws(Fault) -> ClusterState {
        guard let address = ListenAddress(server.address) else {
            throw Fault(.unreachable, "it has no address that other machines can reach")
        }
        let request = entrance.request
        let answer = try await network.call(
            .address(host: address.host, port: address.port),
            kind: Broker.Admission.kind, payload: request.payload, timeout: Self.timeout)
        guard let state = Broker.Admission.state(of: answer), state.clusterID != nil,
            state.servers.contains(where: { $0.store == request.store })
        else {
            throw Fault(
                .unexpectedAnswer, "server \(server.number) sent an invalid admission response")
        }
        return state
    }
}

extension Founding.Sighting {
    init(_ member: ClusterMember) {
        self.init(
            isAlive: member.status == .alive,
            notice: member.tag(ClusterMember.TagName.seed).flatMap { SeedNotice(text: $0) },
            membership: PublishedServer(member).map {
                Membership(cluster: $0.cluster, store: $0.store)
            })
    }
}
