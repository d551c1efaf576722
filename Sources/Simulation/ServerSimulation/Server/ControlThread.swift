// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import DequeModule
internal import Faults
internal import HostCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// The owner of a server's ``ControlCore/ControlNode``: takes inputs after a delay, and performs outputs.
final class ControlThread {
    private(set) var node: ControlNode?
    /// The topics that clients of this server see.
    private(set) var catalog: Set<TopicID> = []
    /// The requests and calls without a reply.
    private(set) var unanswered: [String] = []

    private unowned let process: ServerProcess
    private var inputs: [(ControlNode) -> Void] = []
    private var outputs: Deque<ControlOutput> = []
    private var metadata: LogSnapshot?
    /// Whether the thread waits for replicas to open.
    private var isBlocked = false
    private var stalledUntil: Int64 = 0
    private let (waker, timer): (Alarm, Alarm)

    init(_ process: ServerProcess) {
        self.process = process
        (waker, timer) = (Alarm(process), Alarm(process))
    }

    /// Creates the node; returns whether the server is alone.
    func open(_ settings: ControlSettings, metadata: LogSnapshot) throws(Fault) -> Bool {
        let node = try ControlNode(
            settings, directory: process.directory, metadata: metadata, now: process.time,
            seed: process.random.next())
        (self.node, self.metadata) = (node, metadata)
        let now = process.machineTime
        if let time = node.lastEventTime { process.clocks.noteStored(time, at: now) }
        process.clocks.hasOthers = node.view.state.servers.count > 1
        outputs += node.endTurn()
        isBlocked = true
        process.after(0) { [self] in resume() }
        return node.isAlone
    }

    // MARK: Inputs

    func receive(_ input: ControlInput) {
        submit { $0.receive(input) }
        if case .observed(.notification(.clock(let wall), let server)) = input {
            let now = process.machineTime
            process.clocks.note(wall, of: server, at: now)
        }
        guard case .observed(let change) = input, let command = change.hostCommand else { return }
        process.shards.perform(.host(command))
    }

    /// Takes a new snapshot of the metadata log.
    func publish(_ snapshot: LogSnapshot) {
        let isNews = snapshot.highWatermark != metadata?.highWatermark
        metadata = snapshot
        if isNews { wake() }
    }

    /// Makes a request, and checks that it gets no second reply.
    func request<Value>(
        _ name: String,
        _ operation: @escaping (ControlNode, @escaping Completion<Value>) throws(Fault) -> Void,
        reply: @escaping Completion<Value>
    ) {
        let counted = count(name, reply)
        submit { $0.request(operation, reply: counted) }
    }

    /// Answers a call of a server.
    func answer(
        _ kind: UInt16, _ payload: [UInt8], from caller: PeerCaller = PeerCaller(),
        then reply: @escaping Completion<[UInt8]>
    ) {
        guard kind != StatusReportCall.kind.rawValue else {
            return process.shards.ask(.listLeaderships) { [process] result in
                reply(result.map { StatusReportCall.Response(process.report($0)).encoded })
            }
        }
        let counted = count("call \(kind)", reply)
        submit { $0.answer(kind: kind, payload: payload, from: caller, reply: counted) }
    }

    private func count<Value>(_ name: String, _ reply: @escaping Completion<Value>) -> Completion<
        Value
    > {
        var isAnswered = false
        let label = "\(name) of \(process.timeline.now) ms"
        unanswered.append(label)
        return { [self] result in
            if isAnswered { process.timeline.fail("\(process.name) replies twice to \(name)") }
            isAnswered = true
            if let index = unanswered.firstIndex(of: label) { unanswered.remove(at: index) }
            if case .failure(let fault) = result { process.trace("\(name) fails: \(fault)") }
            reply(result)
        }
    }

    func submit(_ input: @escaping (ControlNode) -> Void) {
        guard process.isAlive, node != nil else { return }
        inputs.append(input)
        wake()
    }

    func stall(for pause: Int64) { stalledUntil = process.timeline.now + pause }

    private func wake() { waker.set(after: process.wakeTime()) { [self] in turn() } }

    // MARK: Turns

    private func turn() {
        guard let node, let metadata, !isBlocked else { return }
        let stall = stalledUntil - process.timeline.now
        guard stall <= 0 else { return waker.set(after: stall) { [self] in turn() } }
        node.now = process.time
        outputs += node.beginTurn(following: metadata)
        performOutputs()
        guard !isBlocked, process.isAlive else { return }
        let taken = inputs
        inputs = []
        for input in taken { input(node) }
        outputs += node.endTurn()
        if process.isAlive { node.checkInvariants() }
        performOutputs()
        timer.set(after: node.idleMilliseconds) { [self] in turn() }
    }

    private func resume() {
        isBlocked = false
        performOutputs()
        wake()
    }

    private func performOutputs() {
        while !isBlocked, process.isAlive, let output = outputs.popFirst() { perform(output) }
    }

    private func perform(_ output: ControlOutput) {
        switch output {
        case .view(.relayedLeaders(let led)):
            if !led.isEmpty { process.timeline.mark(.leaderRelayed) }
        case .view(.state(let state)):
            process.clocks.hasOthers = state.servers.count > 1
            if !state.mirrors.isEmpty { process.mirrors?.submit { _ in } }
        case .view: break
        case .membership(let membership): process.membership = membership
        case .topicsDeleted(let topics):
            catalog.subtract(topics.map(\.id))
        case .positionsObsolete(let ids):
            for id in ids { process.coordinators.noteDeletion(of: id) }
        case .topicsChanged(let topics): catalog.formUnion(topics.map(\.topic.id))
        case .replicas(.open(let specs, let areNew)):
            isBlocked = true
            process.shards.open(specs, areNew: areNew) { [self] in resume() }
        case .replicas(let command): process.shards.perform(command)
        case .askReplicas(let request, let ticket):
            process.shards.ask(request) { [self] in receive(.replicaResponse(ticket, $0)) }
        case .metadata(let command): perform(command)
        case .call(let server, let kind, let payload, let timeout, let ticket):
            process.peers.call(server, kind, payload, timeout: timeout) { [self] in
                receive(.peerResponse(ticket, $0))
            }
        case .bucket(let task, let ticket):
            guard let bucket = process.bucket else {
                preconditionFailure("a task without a bucket")
            }
            process.world.store?.perform(at: process) {
                task(bucket)
            } then: { [self] result in
                if case .success(let inventory as ArchiveInventory) = result {
                    inventory.checkInvariants()
                }
                receive(.bucketResponse(ticket, result))
            }
        case .notify(let servers, let note): process.peers.tell(servers, note)
        case .peers(let servers, let lost, let lastServer):
            process.policy.setLost(lost)
            process.policy.setMembers(servers, lastServer: lastServer)
            process.world.network.review()
        case .log(let notice):
            process.trace("\(notice.message) \(notice.fields)")
            if notice.event == .unrecordedDeletion {
                process.world.replicas.noteUnrecordedDeletion()
            }
        case .reply(let reply): reply()
        }
    }

    private func perform(_ command: MetadataCommand) {
        switch command {
        case .append(let batch, let term, let claim, let ticket):
            process.shards.thread(of: .metadata).append(
                batch, to: .metadata, inTerm: term, claim: claim
            ) { [self] result in
                receive(.metadataResponse(ticket, result.map(\.offsets.upperBound)))
            }
        case .confirm(let ticket):
            process.shards.thread(of: .metadata).confirmLeadership(of: .metadata) { [self] in
                receive(.metadataResponse(ticket, $0))
            }
        case .deleteRecords(let offset):
            process.shards.thread(of: .metadata).deleteRecords(of: .metadata, before: offset)
        case .rebuildIndex: break
        }
    }

    // MARK: Ending

    /// Stops the node, which has to reply to all requests.
    func stop() {
        guard let node else { return }
        node.stop(because: Fault(.shuttingDown, "the server stops"))
        for input in inputs { input(node) }
        for case .reply(let reply) in Array(outputs) + node.endTurn() { reply() }
        guard !unanswered.isEmpty else { return }
        process.timeline.fail("\(process.name) stops without a reply to \(unanswered)")
    }

    func end() {
        // Releases the node's callbacks, which refer to it.
        node?.stop(because: Fault(.shuttingDown, "the server has ended"))
        _ = node?.endTurn()
        (node, metadata, inputs, outputs) = (nil, nil, [], [])
    }
}
