// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Buckets
import ClusterCore
import CommitLog
import Completions
import Disk
import Faults
import HostCore
import Records
import Replication
import SimulatedDisk
import Testing

@testable import ControlCore

/// The control plane of a standalone server, with a real metadata log and an in-memory bucket.
///
/// The server makes a restore point every 2 s, retains two, and may sweep after each point.
final class StandaloneServer {
    static let cluster = StoreID(rawValue: 1)

    let node: ControlNode
    let bucket = SimulatedBucket()
    /// Errors for the next appends to the metadata log, in order.
    var appendFailures: [Fault] = []
    /// The times of all attempts to append, in milliseconds.
    private(set) var appendTimes: [Int64] = []
    /// The last upload permit that the replicas were given.
    private(set) var permit = ArchivePermit()
    /// The number of bucket tasks that run before one is held back; `nil` holds none.
    var tasksBeforeHold: Int?

    private var heldTask: ControlOutput?
    private let log: Log
    private var inputs: [ControlInput] = []

    init(hasBucket: Bool = true, pointsPerSweep: UInt64 = 1) throws {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        try disk.createDirectory("/data")
        try disk.createDirectory("/metadata")
        var logSettings = LogSettings()
        logSettings.commitRule = .byCaller
        let now = NodeTime(wall: Timestamp(rawValue: 1_000_000), milliseconds: 0)
        log = try Log(
            directory: "/metadata", group: 0, on: disk, settings: logSettings, now: now.wall,
            seed: 1)
        log.beginTerm(Term(1))

        var points = RestorePointSettings()
        points.interval = 2000
        points.retainedCount = 2
        points.pointsPerSweep = pointsPerSweep
        var settings = ControlSettings(
            name: "s1", identity: NodeIdentity(store: Self.cluster), layout: .standalone)
        settings.bucket = hasBucket ? points : nil
        node = try ControlNode(
            settings, directory: try DataDirectory("/data", on: disk, newID: Self.cluster),
            metadata: log.snapshot, now: now, seed: 1)
        setControlling(true)
    }

    deinit { node.stop(because: Fault(.shuttingDown, "the test has ended")) }

    var remote: RemoteState { node.view.state.remote }
    var folder: ClusterFolder { ClusterFolder(of: Self.cluster, in: bucket) }

    /// The numbers of the restore points in the bucket.
    var storedPoints: [UInt64] {
        get throws { try folder.points().map(\.number) }
    }

    func setControlling(_ isControlling: Bool) {
        inputs.append(
            .observed(.report(.metadataLeadership(isControlling ? (Term(1), .zero) : nil))))
        settle()
    }

    /// Submits a request, and lets time pass until the reply comes.
    func request<Value>(
        _ operation: (ControlNode, @escaping Completion<Value>) throws(Fault) -> Void
    ) throws -> Result<Value, Fault> {
        var reply: Result<Value, Fault>?
        node.request(operation) { reply = $0 }
        settle()
        for _ in 0..<1000 where reply == nil { advance() }
        return try #require(reply)
    }

    func pass(seconds: Int64) {
        let end = node.now.milliseconds + seconds * 1000
        while node.now.milliseconds < end { advance() }
    }

    /// Lets time pass until the restore point with the given number is retained, and its sweep has
    /// ended.
    func pass(untilPoint number: UInt64) throws {
        for _ in 0..<1000 where remote.points.last?.name.number != number { advance() }
        try #require(remote.points.last?.name.number == number)
    }

    /// Lets time pass until a bucket task is held back, runs `body`, and then runs the task.
    func whileTaskIsHeld(_ body: () throws -> Void) throws {
        for _ in 0..<1000 where heldTask == nil { advance() }
        let task = try #require(exchange(&heldTask, with: nil))
        try body()
        perform(task)
        settle()
    }

    /// Moves the clock to the node's next deadline.
    private func advance() {
        let step = max(1, node.idleMilliseconds)
        node.now = NodeTime(
            wall: node.now.wall.advanced(by: step), milliseconds: node.now.milliseconds + step)
        settle()
    }

    /// Runs turns until the node has nothing left to do at the current time.
    private func settle() {
        var outputs: [ControlOutput]
        repeat {
            outputs = node.beginTurn(following: log.snapshot)
            for input in exchange(&inputs, with: []) { node.receive(input) }
            outputs += node.endTurn()
            node.checkInvariants()
            for output in outputs { perform(output) }
        } while !outputs.isEmpty
    }

    private func perform(_ output: ControlOutput) {
        switch output {
        case .metadata(.append(let batch, _, _, let correlationID)):
            inputs.append(.metadataResponse(correlationID, append(batch)))
        case .metadata(.confirm(let correlationID)):
            inputs.append(.metadataResponse(correlationID, .success(log.nextOffset)))
        case .call(_, let kind, let payload, _, let correlationID):
            node.answer(kind: kind.rawValue, payload: payload, from: PeerCaller()) { [weak self] in
                self?.inputs.append(.peerResponse(correlationID, $0))
            }
        case .askReplicas(_, let correlationID):
            inputs.append(.replicaResponse(correlationID, .success(HostResponse())))
        case .bucket where tasksBeforeHold == 0:
            tasksBeforeHold = nil
            heldTask = output
        case .bucket(let task, let correlationID):
            tasksBeforeHold? -= 1
            inputs.append(.bucketResponse(correlationID, task(bucket)))
        case .replicas(.host(.permitArchiving(let permit))): self.permit = permit
        case .reply(let reply): reply()
        default: break
        }
    }

    private func append(_ batch: BatchBuffer) -> Result<Offset, Fault> {
        appendTimes.append(node.now.milliseconds)
        guard appendFailures.isEmpty else { return .failure(appendFailures.removeFirst()) }
        #expect(log.append([batch], now: node.now.wall).failure == nil)
        log.commit(upTo: log.lastIndex)
        return .success(log.nextOffset)
    }
}
