// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import Participation
internal import Records
internal import Replication
internal import SimulationCore
internal import TransactionCore

/// Checks that a healthy majority serves each kind of request while a fault lasts.
///
/// The other probes check liveness only after their faults have ended.
final class LivenessProbe {
    private unowned let world: World
    private let fault: LastingFault
    private let requests: TimedRequests
    /// The serial number of the last record, above those of all other clients.
    private var serial: UInt64 = 1 << 56

    private static let group = "probe"
    /// Milliseconds between the two rounds, in which groups fall quiet and leaders are balanced.
    private static let roundPause: Int64 = 8000

    init(in world: World, under fault: LastingFault) {
        self.world = world
        self.fault = fault
        requests = TimedRequests(in: world, under: fault)
    }

    private var timeline: Timeline { world.timeline }
    private var state: ClusterState { world.history.state }

    private var partitions: [RaftGroupID] {
        state.groupPartitions(of: TopicOperator.names).map(\.log)
    }

    /// Whether a partition keeps a majority without any one server.
    private func isFaultTolerant(_ log: RaftGroupID) -> Bool {
        state.placement(of: log)?.replicas.count ?? 0 >= 3
    }

    /// Begins the fault, and makes all requests twice: at once, and after the cluster has adapted.
    func run() {
        timeline.trace("from now on: \(fault.text)")
        fault.begin(in: world)
        runRound(1)
        timeline.run(until: timeline.now + Self.roundPause)
        runRound(2)
    }

    private func runRound(_ round: Int) {
        createTopic("probe-\(round)")
        join(as: "probe-\(round)")
        commitOffset(Offset(Int64(round)))
        for (number, log) in partitions.filter(isFaultTolerant).enumerated() {
            produceAndFetch(at: log)
            // Different ids have different coordinators.
            transact(as: "probe-\(round)-\(number)", at: log)
        }
        awaitReplies()
        guard world.plan.hasShares, partitions.allSatisfy(isFaultTolerant) else { return }
        drainShareGroup()
    }

    private func awaitReplies() {
        while requests.openCount > 0, timeline.failure == nil {
            timeline.run(until: timeline.now + 100)
        }
    }

    // MARK: Administration and groups

    private func createTopic(_ name: String) {
        requests.send("the creation of a topic", toLeaderOf: nil) { process, reply in
            process.control.request("create \(name)") { node, done throws(Fault) in
                try node.topics.create(
                    name, partitionCount: 1, settings: [], replicas: .auto, then: done)
            } reply: { result in
                guard case .failure(let fault) = result else { return reply(true) }
                reply(fault.code == .topicExists)
            }
        }
    }

    private func join(as member: String) {
        let heartbeat = ConsumerHeartbeat(
            groupID: MemberSession.group, memberID: member,
            memberEpoch: ConsumerHeartbeat.joinEpoch,
            rebalanceTimeout: MemberSession.rebalanceTimeout, topics: TopicOperator.names)
        let log = CoordinatorHost.log(of: MemberSession.group, hasPeers: true)
        requests.send("a join", toLeaderOf: log) { process, reply in
            process.groups.handle(.consumerHeartbeat(heartbeat)) { response in
                guard case .consumerHeartbeat(let answer)? = response else { return reply(false) }
                reply(answer.error == nil)
            }
        }
    }

    private func commitOffset(_ offset: Offset) {
        guard let topic = TopicOperator.names.compactMap({ state.topic($0) }).first else { return }
        let entry = OffsetCommit.Entry(
            topic: topic.name, topicID: topic.id.number, partition: 0, offset: offset)
        let request = GroupRequest.offsetCommit(OffsetCommit(groupID: Self.group, entries: [entry]))
        let log = CoordinatorHost.log(of: Self.group, hasPeers: true)
        requests.send("an offset commit", toLeaderOf: log) { process, reply in
            process.coordinators.request(request, of: log) { response, _ in
                guard case .offsetCommit(let answer)? = response else { return reply(false) }
                reply(answer.errors == [nil])
            }
        }
    }

    /// Has new members of the share group finish the records that this probe has produced.
    private func drainShareGroup() {
        let shares = ShareWorkload(in: world)
        let deliveries = timeline.report.deliveries
        requests.send("a share group", toLeaderOf: nil) { [self] _, reply in
            // On slow disks each of the group's many requests may take its time.
            let hasProgress = fault.syncTime > 0 && timeline.report.deliveries > deliveries
            reply(hasProgress || (try? shares.checkDrained()) != nil)
        }
        awaitReplies()
        // The sick server may keep the memory of its sessions.
        try? shares.checkEnded()
    }

    // MARK: Records

    /// A record that is larger than ``LastingFault/smallMTU``.
    private func nextRecord(of producer: Int64) -> Record {
        serial += 1
        var record = Record(
            producer: producer, serial: serial, time: timeline.now, key: 1, deletes: false)
        record.headers.append(.init("padding", Array(repeating: 0, count: LastingFault.smallMTU)))
        return record
    }

    private func produceAndFetch(at log: RaftGroupID) {
        let record = nextRecord(of: 0)
        requests.send("a produce request", toLeaderOf: log) { process, reply in
            var builder = BatchBuilder()
            builder.append(record)
            process.shards.thread(of: log).append(builder.finish(), to: log) {
                reply(try? $0.get())
            }
        } then: { [self] (appended: ReplicaCallers.Appended) in
            fetch(through: appended.offsets.upperBound, at: log)
        }
    }

    /// Waits until a confirmed leader shows an offset to readers of committed records.
    private func fetch(through end: Offset, at log: RaftGroupID) {
        requests.send("a read_committed fetch", toLeaderOf: log) { process, reply in
            process.shards.thread(of: log).confirmLeadership(of: log) { result in
                guard case .success = result, let replica = process.shards.replica(of: log) else {
                    return reply(false)
                }
                reply(replica.log.snapshot.lastStableOffset >= end)
            }
        }
    }

    // MARK: Transactions

    private func transact(as name: String, at log: RaftGroupID) {
        guard let id = TransactionalID(name) else { preconditionFailure("\(name) is no id") }
        ask(.initialize(id, timeout: 600_000, stated: nil), of: id) { [self] producer in
            produce(at: log, as: producer, of: id) { [self] end in
                ask(.endEpoch(id, producer, .commit), of: id) { [self] _ in
                    fetch(through: end, at: log)
                    // The coordinator replies once it knows that the transaction is complete.
                    ask(.initialize(id, timeout: 600_000, stated: nil), of: id) { _ in }
                }
            }
        }
    }

    /// Makes a request whose reply is the producer's next identity.
    private func ask(
        _ request: TransactionRequest, of id: TransactionalID,
        then finish: @escaping (ProducerIdentity) -> Void
    ) {
        let log = CoordinatorHost.log(of: id.text, hasPeers: true)
        requests.send("a request to a transaction coordinator", toLeaderOf: log) { process, reply in
            process.coordinators.request(request, of: log) { response in
                guard case .producer(let producer) = response else { return reply(nil) }
                reply(producer)
            }
        } then: {
            finish($0)
        }
    }

    /// Appends a record in a transaction, and continues with the offset after the record.
    private func produce(
        at log: RaftGroupID, as producer: ProducerIdentity, of id: TransactionalID,
        then finish: @escaping (Offset) -> Void
    ) {
        let record = nextRecord(of: producer.id)
        requests.send("a transactional produce request", toLeaderOf: log) { process, reply in
            let batch = record.batch(of: producer, sequence: 0)
            BatchHeader.seal(
                batch.mutableBytes,
                attributes: BatchAttributes(codec: .none).with(isTransactional: true),
                maxTimestamp: record.timestamp)
            process.shards.thread(of: log).append(batch, to: log, as: .records(id, adds: true)) {
                reply(try? $0.get().offsets.upperBound)
            }
        } then: {
            finish($0)
        }
    }
}
