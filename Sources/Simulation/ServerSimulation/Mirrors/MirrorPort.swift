// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import MirrorCore
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// The owner of a server's ``MirrorCore/MirrorNode``: takes its inputs after a delay, and does its I/O.
final class MirrorPort: MirrorHost, SimulatedNodeHost {
    static let callKinds = MirrorNode.callKinds.map(\.rawValue)

    private(set) var time: NodeTime
    private unowned let process: ServerProcess
    private var node: MirrorNode?
    private lazy var thread = SimulatedNodeThread(of: self, in: process, delaysTimers: false)

    init(_ process: ServerProcess) {
        self.process = process
        time = process.time
        var settings = MirrorSettings()
        var source = MirrorSettings.Source()
        source.topicInterval = 2000
        source.offsetInterval = 700
        settings.promotionQuietTime = 300
        source.fetchBytes = process.random.pick([200, 1 << 20])
        // A cluster that was restored from this one lacks the source.
        if process.world.mirror != nil { settings.sources = [SimulatedSource.name: source] }
        node = MirrorNode(
            self, settings: settings, ownServer: process.number, hasPeers: process.hasPeers)
    }

    /// The pace changes with the time, so that a run has appends of all sizes.
    var backgroundPace: BackgroundPace {
        switch time.milliseconds / 500 % 3 {
        case 0: .full
        case 1: .shared(stepSize: 1000)
        default: .yielding(stepSize: 1)
        }
    }

    /// Passes the node to a step in a later turn.
    func submit(_ step: @escaping (MirrorNode) -> Void) {
        guard let node else { return }
        thread.submit { step(node) }
    }

    func end() {
        node?.stop()
        node = nil
        thread.stop()
    }

    /// Answers a call of a server; an import is sometimes delayed by seconds.
    func answer(_ kind: UInt16, _ payload: [UInt8], then completion: @escaping Completion<[UInt8]>)
    {
        let isLate =
            kind == PeerCallKind.importOffsets.rawValue && !process.world.isCalm
            && process.random.happens(percent: 15)
        process.after(isLate ? process.random.time(0...4000) : 0) { [self] in
            submit { $0.answer(kind: kind, payload: payload, then: completion) }
        }
    }

    // MARK: Turns

    var acceptsSteps: Bool { process.isAlive && node != nil }
    var nextDeadline: Int64? { node?.nextDeadline }

    func beginTurn() -> Bool {
        guard node != nil, process.control.node != nil else { return false }
        time = process.time
        return true
    }

    func endTurn() {
        node?.endTurn()
        node?.checkInvariants()
    }

    // MARK: The host

    var state: ClusterState { process.control.node?.view.state ?? ClusterState() }

    func leader(of group: RaftGroupID) -> ClusterView.Leader? {
        process.control.node?.view.leader(of: group)
    }

    func coordinator(ofGroupsPartition part: Int) -> Coordinator? {
        let log =
            process.hasPeers ? RaftGroupID(topic: GroupsTopic.id, partition: part) : .consumerGroups
        guard let term = process.coordinators.term(serving: log) else { return nil }
        return { [self] request, completion in
            let finish = thread.returning(completion)
            guard process.coordinators.term(serving: log) == term else {
                return finish(request.refused(.notCoordinator))
            }
            process.coordinators.request(request, of: log) { response, _ in
                finish(response ?? request.refused(.notCoordinator))
            }
        }
    }

    func send(
        _ request: SourceRequest, to source: String,
        then completion: @escaping Completion<SourceResponse>
    ) {
        process.world.mirror?.brokers.send(request, then: thread.returning(completion))
    }

    func performOnLogs(
        _ steps: [MirrorStep], then completion: @escaping Completion<[MirrorPosition]>
    ) {
        process.shards.ask(
            .mirror(steps), then: thread.returning { completion($0.map(\.mirrored)) })
    }

    func confirmLeadership(of group: RaftGroupID, then completion: @escaping Completion<Void>) {
        process.shards.thread(of: group).confirmLeadership(
            of: group, then: thread.returning { completion($0.map { _ in }) })
    }

    func runOnControlPlane(
        _ operation: @escaping ControlNode.Operation, then completion: @escaping Completion<Void>
    ) {
        let finish = thread.returning(completion)
        // Do not track the request: a mirror always has open requests, even after the faults.
        process.control.submit { $0.request(operation, reply: finish) }
    }

    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration,
        then completion: @escaping Completion<[UInt8]>
    ) {
        guard server != process.number else {
            return answer(kind.rawValue, payload, then: thread.returning(completion))
        }
        process.peers.call(
            server, kind, payload, timeout: timeout, then: thread.returning(completion))
    }

    func log(_ notice: ControlLogLine) { process.trace("\(notice.message) \(notice.fields)") }
}
