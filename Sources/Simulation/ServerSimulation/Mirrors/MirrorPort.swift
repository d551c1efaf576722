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
final class MirrorPort: MirrorHost {
    static let callKinds = MirrorNode.callKinds.map(\.rawValue)

    private(set) var time: NodeTime
    private unowned let process: ServerProcess
    private var node: MirrorNode?
    private var inputs: [(MirrorNode) -> Void] = []
    private let (waker, timer): (Alarm, Alarm)

    init(_ process: ServerProcess) {
        (self.process, time) = (process, process.time)
        (waker, timer) = (Alarm(process), Alarm(process))
        var (settings, source) = (MirrorSettings(), MirrorSettings.Source())
        (source.topicInterval, source.offsetInterval, settings.quietTime) = (2000, 700, 300)
        source.fetchBytes = process.random.pick([200, 1 << 20])
        // A cluster that was restored from this one lacks the source.
        if process.world.mirror != nil { settings.sources = [SimulatedSource.name: source] }
        node = MirrorNode(self, settings: settings, own: process.number, hasPeers: process.hasPeers)
    }

    func submit(_ input: @escaping (MirrorNode) -> Void) {
        guard process.isAlive, node != nil else { return }
        inputs.append(input)
        waker.set(after: process.wakeTime()) { [self] in turn() }
    }

    private func turn() {
        guard let node, process.control.node != nil else { return }
        time = process.time
        let taken = inputs
        inputs = []
        for input in taken { input(node) }
        node.endTurn()
        guard let deadline = node.nextDeadline else { return }
        timer.set(after: max(0, deadline - time.milliseconds)) { [self] in turn() }
    }

    func end() {
        node?.stop()
        (node, inputs) = (nil, [])
    }

    /// Answers a call of a server; an import may have been long on its way.
    func answer(_ kind: UInt16, _ payload: [UInt8], then completion: @escaping Completion<[UInt8]>)
    {
        let isLate =
            kind == PeerCallKind.importOffsets.rawValue && !process.world.isCalm
            && process.random.happens(percent: 15)
        process.after(isLate ? process.random.time(0...4000) : 0) { [self] in
            submit { $0.answer(kind: kind, payload: payload, then: completion) }
        }
    }

    private func returning<Value>(_ completion: @escaping (Value) -> Void) -> (Value) -> Void {
        { [self] value in submit { _ in completion(value) } }
    }

    // MARK: The host

    var state: ClusterState { process.control.node?.view.state ?? ClusterState() }

    func leader(of group: GroupID) -> ClusterView.Leader? {
        process.control.node?.view.leader(of: group)
    }

    func coordinator(ofPart part: Int) -> Coordinator? {
        let log =
            process.hasPeers ? GroupID(topic: GroupsTopic.id, partition: part) : .consumerGroups
        guard let term = process.coordinators.term(serving: log) else { return nil }
        return { [self] request, completion in
            let finish = returning(completion)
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
        process.world.mirror?.brokers.send(request, then: returning(completion))
    }

    func perform(_ steps: [MirrorStep], then completion: @escaping Completion<[MirrorPosition]>) {
        process.shards.ask(.mirror(steps), then: returning { completion($0.map(\.mirrored)) })
    }

    func confirmLeadership(of group: GroupID, then completion: @escaping Completion<Void>) {
        process.shards.thread(of: group).confirmLeadership(
            of: group, then: returning(finishing(completion)))
    }

    func control(
        _ operation: @escaping ControlNode.Operation, then completion: @escaping Completion<Void>
    ) {
        let finish = returning(completion)
        // Not among the requests that have to end: a mirror always has some.
        process.control.submit { $0.request(operation, reply: finish) }
    }

    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration,
        then completion: @escaping Completion<[UInt8]>
    ) {
        guard server != process.number else {
            return answer(kind.rawValue, payload, then: returning(completion))
        }
        process.peers.call(
            server, kind.rawValue, payload, timeout: timeout, then: returning(completion))
    }

    func log(_ notice: ControlNotice) { process.trace("\(notice.message) \(notice.fields)") }
}
