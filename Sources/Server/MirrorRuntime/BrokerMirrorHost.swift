// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import Logging
internal import MirrorCore
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Synchronization
internal import Threading

/// The owner and host of a server's ``MirrorCore/MirrorNode``, on the thread of the ``MirrorService``.
///
/// It never waits for the disk or for the network: results come back in later turns.
final class BrokerMirrorHost: MirrorHost, NodeHost {
    private(set) lazy var node = MirrorNode(
        self, settings: settings, ownServer: broker.own, hasPeers: broker.hasPeers)
    private(set) var time: NodeTime

    private let service: MirrorService
    private let settings: MirrorSettings
    private let broker: BrokerPort

    private var thread: NodeThread<BrokerMirrorHost> { service.thread }

    init(_ service: MirrorService, settings: MirrorSettings, on broker: BrokerPort) {
        self.service = service
        self.settings = settings
        self.broker = broker
        time = broker.replicas.disk.clock.time
    }

    // MARK: Turns

    var nextDeadline: Int64? { node.nextDeadline }

    func beginTurn() { time = broker.replicas.disk.clock.time }

    func endTurn() {
        node.endTurn()
        service.stats.withLock { [stats = node.stats] in $0 = stats }
    }

    func stop() { node.stop() }

    // MARK: The host

    var state: ClusterState { broker.state }

    var backgroundPace: BackgroundPace { broker.replicas.disk.pacer.pace }

    func leader(of group: RaftGroupID) -> ClusterView.Leader? { broker.leader(of: group) }

    func coordinator(ofGroupsPartition part: Int) -> Coordinator? {
        guard let port = broker.coordinator(ofPart: part) else { return nil }
        return { [unowned self] in port($0, thread.returning($1)) }
    }

    func send(
        _ request: SourceRequest, to source: String,
        then completion: @escaping Completion<SourceResponse>
    ) {
        guard let link = service.links[source] else {
            preconditionFailure("source \(source) has no link")
        }
        link.send(request, then: thread.returning(completion))
    }

    func performOnLogs(
        _ steps: [MirrorStep], then completion: @escaping Completion<[MirrorPosition]>
    ) {
        let finish = thread.returning { [unowned self] (result: Result<HostResponse, Fault>) in
            if case .success(let response) = result { count(steps, response.mirrored) }
            completion(result.map(\.mirrored))
        }
        broker.replicas.request(.mirror(steps), then: finish)
    }

    /// Adds the appended batches to the traffic of their partitions.
    private func count(_ steps: [MirrorStep], _ positions: [MirrorPosition]) {
        let taken = Dictionary(positions.map { ($0.group, $0.takenCount ?? 0) }) { first, _ in first
        }
        for step in steps {
            var counts = PartitionTraffic.Counts()
            for batch in step.append?.batches.prefix(taken[step.group] ?? 0) ?? [] {
                guard let buffer = batch.buffer else { continue }
                counts.recordsIn += Int(BatchHeader(reading: buffer.bytes).recordCount)
                counts.bytesIn += buffer.count
                counts.batchesIn += 1
            }
            if counts.batchesIn > 0 {
                broker.replicas.partition(of: step.group)?.traffic.addAppended(counts)
            }
        }
    }

    func confirmLeadership(of group: RaftGroupID, then completion: @escaping Completion<Void>) {
        guard
            let partition = group == .metadata
                ? broker.metadata : broker.replicas.partition(of: group)
        else {
            return thread.returning(completion)(
                .failure(Fault(.notLeader, "the partition is not on this server")))
        }
        partition.confirmLeadership(thread.returning(completion))
    }

    func runOnControlPlane(
        _ operation: @escaping ControlNode.Operation, then completion: @escaping Completion<Void>
    ) {
        broker.request(operation, then: thread.returning(completion))
    }

    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration,
        then completion: @escaping Completion<[UInt8]>
    ) {
        // Unstructured: this thread never waits for another server.
        Task { [broker, finish = thread.returning(completion)] in
            finish(await broker.call(server, kind, payload, timeout: timeout))
        }
    }

    func log(_ notice: ControlLogLine) { service.logger.log(notice) }
}
