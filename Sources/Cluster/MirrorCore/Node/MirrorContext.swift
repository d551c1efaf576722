// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// The host, timers and sources that all components of a ``MirrorNode`` share.
final class MirrorContext {
    static let noCoordinator = Fault(.notLeader, "some groups currently have no coordinator")

    unowned let host: any MirrorHost
    let settings: MirrorSettings
    /// This server's number in its cluster.
    let ownServer: UInt32
    /// Whether the server is a member of a cluster, rather than standalone.
    let hasPeers: Bool
    /// The commits of groups without members, which outlast the terms of controllers.
    var commitIntervals = CommitIntervals()

    /// The number of offset imports that this server has begun.
    private var importCount: UInt32 = 0
    private var timers: [(time: Int64, action: () -> Void)] = []
    /// The client of each configured source cluster that has been used, by the source's name.
    private var sources: [String: SourceClient] = [:]

    init(_ host: any MirrorHost, _ settings: MirrorSettings, ownServer: UInt32, hasPeers: Bool) {
        self.host = host
        self.settings = settings
        self.ownServer = ownServer
        self.hasPeers = hasPeers
    }

    /// The monotonic time, in milliseconds.
    var now: Int64 { host.time.milliseconds }
    /// The wall-clock time.
    var wallTime: Timestamp { host.time.wall }
    var state: ClusterState { host.state }

    /// The numbers of all servers, ascending.
    var servers: [UInt32] { Set(state.servers.map(\.number) + [ownServer]).sorted() }

    /// Returns the client that sends requests to the source cluster with the given name.
    func sourceClient(_ name: String) -> SourceClient {
        let source = sources[name] ?? SourceClient(name, self)
        // Cache only configured sources: requests can name any number of other sources.
        if settings.sources[name] != nil { sources[name] = source }
        return source
    }

    func settings(of source: String) -> MirrorSettings.Source {
        settings.sources[source] ?? .init()
    }

    /// The mirror with a name; `nil` if it has been removed.
    func mirror(_ name: String) -> Mirror? { state.mirrors.first { $0.name == name } }

    /// The topics of a mirror, including the promoted topics.
    func topics(of mirror: String) -> [ClusterState.Topic] {
        state.topics.filter { $0.mirror?.source == mirror }
    }

    /// Returns the term in which this server leads a Raft group.
    ///
    /// The result is `nil` if another server leads the group, or no leader is known.
    func term(leading group: RaftGroupID) -> Term? {
        host.leader(of: group).flatMap { $0.server == ownServer ? $0.term : nil }
    }

    // MARK: Consumer groups

    /// The number of partitions of the internal topic that stores consumer groups.
    ///
    /// Each partition has its own group coordinator.
    var groupsPartitionCount: Int { hasPeers ? GroupsTopic.partitionCount : 1 }

    /// Returns the partition of the internal groups topic that stores a consumer group.
    func groupsPartition(of group: String) -> Int {
        hasPeers ? GroupsTopic.partition(of: group) : 0
    }

    /// Returns the server that is the group coordinator for a partition of the internal groups
    /// topic.
    ///
    /// The coordinator is the partition's leader. If no leader is known, the result is this server,
    /// which then rejects the call.
    func coordinator(ofGroupsPartition groupsPartition: Int) -> UInt32 {
        host.leader(of: RaftGroupID(topic: GroupsTopic.id, partition: groupsPartition))?.server
            ?? ownServer
    }

    /// Returns the sequence number for a new import of committed offsets.
    ///
    /// The number includes the controller's term, so it is higher than the numbers of all earlier
    /// controllers.
    func nextImportRound(in term: Term) -> UInt64 {
        importCount += 1
        return term.rawValue << 32 | UInt64(importCount)
    }

    /// The groups of a mirror's source whose commits the quiet time of a promotion could miss.
    func commitHabits(of mirror: String) -> [CommitIntervals.Habit] {
        // Frequent commits are seen once in each import, which can be a little late.
        let polling = settings(of: mirror).offsetInterval * 3 / 2
        return commitIntervals.habits(
            of: mirror, above: max(settings.promotionQuietTime, polling), at: now)
    }

    /// Passes the reason why this cluster cannot track positions to `completion`; `nil` if it can.
    ///
    /// - Parameter willStore: Whether the caller is going to store positions with origins.
    func checkPositionsLevel(willStore: Bool, then completion: @escaping Completion<Fault?>) {
        let check: ControlNode.Operation = { node, done throws(Fault) in
            done(.success(try node.mirrors.checkPositionsLevel(willStore: willStore)))
        }
        host.runOnControlPlane(check) { result in
            guard let fault = result.failure else { return completion(.success(nil)) }
            completion(fault.code == .unsupportedFormat ? .success(fault) : .failure(fault))
        }
    }

    /// Returns this server's coordinator for a partition of the internal groups topic.
    func localCoordinator(ofGroupsPartition groupsPartition: Int) throws(Fault)
        -> MirrorHost.Coordinator
    {
        guard let coordinator = host.coordinator(ofGroupsPartition: groupsPartition) else {
            throw Self.noCoordinator
        }
        return coordinator
    }

    /// Confirms that this server still leads a partition of the internal groups topic.
    func confirmLeadership(
        ofGroupsPartition groupsPartition: Int, then completion: @escaping Completion<Void>
    ) {
        guard hasPeers else { return completion(.success(())) }
        let log = RaftGroupID(topic: GroupsTopic.id, partition: groupsPartition)
        host.confirmLeadership(of: log, then: completion)
    }

    // MARK: Timers

    /// Schedules an action to run after a delay.
    func schedule(after milliseconds: Int64, _ action: @escaping () -> Void) {
        timers.append((now + milliseconds, action))
    }

    var nextDeadline: Int64? { timers.lazy.map(\.time).min() }

    func runTimers() {
        let now = now
        let due = timers.filter { $0.time <= now }
        timers.removeAll { $0.time <= now }
        for timer in due { timer.action() }
    }

    /// Drops the timers and sources, to break their reference cycles with the node.
    func dropCallbacks() {
        timers = []
        sources = [:]
    }

    // MARK: Calls

    func call<Call: PeerCall>(
        _ server: UInt32, _ call: Call, then completion: @escaping Completion<Call.Response>
    ) {
        host.call(server, Call.kind, call.encoded, timeout: Call.timeout) { result in
            completion(Result { () throws(Fault) in try Call.response(result.get(), of: server) })
        }
    }

    func callController<Call: PeerCall>(
        _ call: Call, then completion: @escaping Completion<Call.Response>
    ) {
        self.call(host.leader(of: .metadata)?.server ?? ownServer, call, then: completion)
    }

    /// Calls `completion` once this server has applied every metadata change that was acknowledged
    /// before the call.
    func catchUpWithMetadata(then completion: @escaping Completion<Void>) {
        host.runOnControlPlane({ $0.proposals.catchUp(then: $1) }, then: completion)
    }

    /// Calls `completion` once the servers have applied the metadata changes that this server has
    /// committed.
    func awaitMetadataApplied(then completion: @escaping Completion<Void>) {
        host.runOnControlPlane({ $0.proposals.awaitEffect(then: $1) }, then: completion)
    }

    /// Commits changes of mirrors and mirrored topics to the metadata log.
    func commit(_ actions: [MirrorChange.Action], then completion: @escaping Completion<Void>) {
        host.runOnControlPlane(
            { node, done throws(Fault) in try node.mirrors.commit(actions, then: done) },
            then: completion)
    }
}
