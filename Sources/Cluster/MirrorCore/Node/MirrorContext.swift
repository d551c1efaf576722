// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// The things that all parts of a ``MirrorNode`` share: the host, timers and the sources.
final class MirrorContext {
    unowned let host: any MirrorHost
    let settings: MirrorSettings
    /// This server's number.
    let own: UInt32
    let hasPeers: Bool

    /// The number of imports that this server has begun.
    var roundCount: UInt32 = 0

    private var timers: [(time: Int64, action: () -> Void)] = []
    private var sources: [String: SourceCluster] = [:]

    init(_ host: any MirrorHost, _ settings: MirrorSettings, own: UInt32, hasPeers: Bool) {
        (self.host, self.settings, self.own, self.hasPeers) = (host, settings, own, hasPeers)
    }

    /// The monotonic time, in milliseconds.
    var now: Int64 { host.time.milliseconds }
    var wall: Timestamp { host.time.wall }
    var state: ClusterState { host.state }

    /// The numbers of all servers, ascending.
    var servers: [UInt32] { Set(state.servers.map(\.number) + [own]).sorted() }

    func source(_ name: String) -> SourceCluster {
        let source = sources[name] ?? SourceCluster(name, self)
        // Any name can come from a request.
        if settings.sources[name] != nil { sources[name] = source }
        return source
    }

    func settings(of source: String) -> MirrorSettings.Source {
        settings.sources[source] ?? .init()
    }

    /// The topics of a mirror.
    func topics(of mirror: String) -> [ClusterState.Topic] {
        state.topics.filter { $0.mirror?.source == mirror }
    }

    /// The term in which this server leads a group, as far as it knows.
    func term(leading group: GroupID) -> Term? {
        host.leader(of: group).flatMap { $0.server == own ? $0.term : nil }
    }

    // MARK: Groups

    /// The number of logs with consumer groups.
    var partCount: Int { hasPeers ? GroupsTopic.partitionCount : 1 }

    func part(of group: String) -> Int { hasPeers ? GroupsTopic.partition(of: group) : 0 }

    /// The server that coordinates a log of groups; this one if none is known, which then refuses.
    func coordinator(ofPart part: Int) -> UInt32 {
        host.leader(of: GroupID(topic: GroupsTopic.id, partition: part))?.server ?? own
    }

    // MARK: Timers

    func after(_ milliseconds: Int64, _ action: @escaping () -> Void) {
        timers.append((now + milliseconds, action))
    }

    var nextDeadline: Int64? { timers.lazy.map(\.time).min() }

    func runTimers() {
        let (now, all) = (now, timers)
        timers.removeAll { $0.time <= now }
        for timer in all where timer.time <= now { timer.action() }
    }

    /// Drops the callbacks, which refer to the node.
    func abandon() { (timers, sources) = ([], [:]) }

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
        self.call(host.leader(of: .metadata)?.server ?? own, call, then: completion)
    }

    /// Continues once this server has applied every change that was acknowledged before the call.
    func catchUp(then completion: @escaping Completion<Void>) {
        host.control({ $0.proposals.catchUp(then: $1) }, then: completion)
    }

    func commit(_ actions: [MirrorChange.Action], then completion: @escaping Completion<Void>) {
        host.control(
            { node, done throws(Fault) in try node.mirrors.commit(actions, then: done) },
            then: completion)
    }
}
