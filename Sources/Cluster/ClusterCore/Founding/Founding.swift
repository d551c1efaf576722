// SPDX-License-Identifier: Apache-2.0

/// Decides how a new server gets its cluster when several start from the same list of seeds.
///
///     first seed    waits until every other one has promised ──▶ founds
///     other seeds   see the first one ──▶ promise, in writing ──▶ join its cluster
///     others        join
///
/// A promise names the store of the first server, and is never taken back. So no two servers can
/// have all promises, and a first server that has lost its disk does not get those that its old
/// store had. A server that sees a cluster joins it in any case.
public struct Founding: Sendable, Equatable {
    /// Another server, as gossip shows it.
    public struct Sighting: Sendable, Equatable {
        /// A store's place in a cluster.
        public struct Membership: Sendable, Equatable {
            public var cluster: StoreID
            public var store: StoreID

            /// A membership with these values.
            public init(cluster: StoreID, store: StoreID) {
                self.cluster = cluster
                self.store = store
            }
        }

        public var isAlive: Bool
        /// `nil` for a server that belongs to a cluster, and for one that is no seed.
        public var notice: SeedNotice?
        /// `nil` for a new server.
        public var membership: Membership?

        /// A sighting with these values.
        public init(isAlive: Bool, notice: SeedNotice? = nil, membership: Membership? = nil) {
            self.isAlive = isAlive
            self.notice = notice
            self.membership = membership
        }
    }

    /// The state of the addresses behind `gossip.discover`, any of which may have a cluster.
    public enum Discovery: Sendable, Equatable {
        /// Every address has answered, or no name is set.
        case complete
        /// The name has no address.
        case unresolved(name: String)
        /// These addresses of the name have not answered.
        case unanswered(name: String, addresses: [String])
    }

    /// The next action of the server.
    public enum Step: Sendable, Equatable {
        /// Write down that this server joins only the cluster of this store.
        case promise(StoreID)
        /// Found a cluster.
        case found
        /// Ask the servers of these clusters to be admitted.
        case join([StoreID])
        /// Wait for this, which completes "this server waits for".
        case wait(String)
    }

    /// The seeds, as the settings name them.
    public var seeds: [String]
    /// A hash of the list.
    public var list: String
    /// The server's own place in the list; `nil` if it is not known, or none.
    public var position: Int?
    public var store: StoreID
    /// The promise that the store contains.
    public var promise: StoreID?

    /// A server with these values.
    public init(
        seeds: [String], list: String, position: Int?, store: StoreID, promise: StoreID? = nil
    ) {
        self.seeds = seeds
        self.list = list
        self.position = position
        self.store = store
        self.promise = promise
    }

    /// The notice for the other servers; `nil` for one that is no seed.
    public var notice: SeedNotice? {
        position.map { SeedNotice(list: list, position: $0, store: store, promise: promise) }
    }

    /// Decides the next step by the other servers that gossip shows.
    ///
    /// Founding and promising cannot be taken back, so both wait until discovery is complete.
    public func step(_ others: [Sighting], discovery: Discovery = .complete) -> Step {
        let step = stepAmongSeeds(others)
        switch (step, discovery) {
        case (.join, _), (.wait, _), (_, .complete): return step
        case (_, .unresolved(let name)):
            return .wait("\(name) (gossip.discover) to resolve, before bootstrapping a cluster")
        case (_, .unanswered(let name, let addresses)):
            return .wait(
                "all servers at \(name) (gossip.discover), which may already form a cluster: no "
                    + "response from \(addresses.joined(separator: ", "))")
        }
    }

    private func stepAmongSeeds(_ others: [Sighting]) -> Step {
        let memberships = others.compactMap(\.membership)
        if let promise {
            let clusters = Self.clusters(
                memberships.filter { $0.cluster == promise || $0.store == promise })
            return clusters.isEmpty ? .wait(reason(toTrust: promise, others)) : .join(clusters)
        }
        // Members that do not answer are a cluster as well.
        guard memberships.isEmpty else { return .join(Self.clusters(memberships)) }
        guard let position else {
            return .wait("\(seeds[0]) to bootstrap the cluster; this server is not a seed")
        }
        if position > 0 {
            if let flaw = flaw(of: 0, others) {
                return .wait("\(seeds[0]) to bootstrap the cluster: it \(flaw)")
            }
            return .promise(notices(of: 0, others)[0].store)
        }
        // A name with several addresses makes each of their servers the only seed.
        if seeds.count == 1, notices(of: 0, others).contains(where: { $0.store < store }) {
            return .wait("another server at \(seeds[0]) to bootstrap the cluster")
        }
        let flaws = seeds.indices.dropFirst().compactMap { position in
            flaw(of: position, others).map { "\(seeds[position]) \($0)" }
        }
        return flaws.isEmpty
            ? .found
            : .wait("all seeds, to bootstrap the cluster: " + flaws.joined(separator: "; "))
    }

    /// Whether a server that is alone in an unused cluster gives that up, and begins as a new one.
    ///
    /// It keeps the cluster unless another one exists or will be founded: its seeds may be waiting to
    /// join this one.
    ///
    /// - Parameter seedsFound: Whether the first seed founds a cluster, as with `cluster.expect`.
    public func givesUpUnusedCluster(_ others: [Sighting], seedsFound: Bool) -> Bool {
        seedsFound && position != 0
            || others.contains { $0.isAlive && $0.membership.map { $0.cluster != store } == true }
    }

    /// The places of seeds that no server has taken.
    public func missing(_ others: [Sighting]) -> [Int] {
        seeds.indices.filter { $0 != position && notices(of: $0, others).isEmpty }
    }

    private static func clusters(_ memberships: [Sighting.Membership]) -> [StoreID] {
        var clusters: [StoreID] = []
        for membership in memberships where !clusters.contains(membership.cluster) {
            clusters.append(membership.cluster)
        }
        return clusters.sorted()
    }

    private func notices(of position: Int, _ others: [Sighting]) -> [SeedNotice] {
        others.filter(\.isAlive).compactMap(\.notice).filter { $0.position == position }
    }

    /// Why a seed does not count as ready; `nil` if it does.
    private func flaw(of other: Int, _ others: [Sighting]) -> String? {
        let notices = notices(of: other, others)
        guard let notice = notices.first else { return "has not responded" }
        guard notices.count == 1 else { return "is the address of several servers" }
        guard notice.list == list else { return "has a different seed list or cluster.expect" }
        // The first one promises nothing.
        guard position == 0, notice.promise != store else { return nil }
        return notice.promise == nil
            ? "has not agreed to join yet"
            : "has agreed to join a server with a different data directory; if that directory is "
                + "lost, empty the data directory of \(seeds[other])"
    }

    private func reason(toTrust promise: StoreID, _ others: [Sighting]) -> String {
        let first = notices(of: 0, others).first
        guard position != 0, let first, first.store != promise else {
            return "\(seeds[0]) to bootstrap the cluster"
        }
        return "the server that it agreed to join, but \(seeds[0]) now has a different data "
            + "directory; if the old one is lost, empty this server's data directory as well"
    }
}
