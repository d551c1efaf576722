// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Completions
import Disk
import Faults
import HostCore
import Records
import Replication
import SimulatedDisk

@testable import ControlCore

/// Server 1 of a cluster with one partition, and the answers that it gets from the others.
///
/// All five servers vote on the metadata log, which server 5 leads.
final class StoppingServer {
    /// The shutdown phase that each other server reports; `serving` by default.
    var phases: [UInt32: Result<ShutdownPhase, Fault>] = [:]
    var controller: UInt32? = 5
    /// The partition's leader.
    var leader: UInt32? = 2
    /// The partition's current voters.
    var voters: [UInt32]
    /// The servers whose replicas of the partition are not in sync.
    var lagging: Set<UInt32> = []
    /// The servers whose replicas of the partition have failed.
    var failed: Set<UInt32> = []
    var hung: Set<UInt32> = []
    private(set) var outcome: ShutdownGate.Outcome?
    /// The logged reasons for delaying the shutdown.
    private(set) var reasons: [String] = []

    let context: ControlContext
    let gate: ShutdownGate
    private var handlers = PeerHandlers()
    private let topic = TopicID(high: 1, low: 1)

    init(voters: [UInt32] = [1, 2, 3], down: Set<UInt32> = []) throws {
        self.voters = voters
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        try disk.createDirectory("/data")
        let identity = NodeIdentity(store: StoreID(rawValue: 1))
        context = ControlContext(
            ControlSettings(name: "s1", identity: identity, layout: .clustered),
            directory: try DataDirectory("/data", on: disk, newID: identity.store),
            now: NodeTime(wall: .none, milliseconds: 0), seed: 1)
        gate = ShutdownGate(context)
        gate.register(in: &handlers)
        var state = ClusterState()
        state.apply(.server(.found(store: identity.store, name: "s1")))
        for other in UInt32(2)...5 {
            let store = StoreID(rawValue: UInt128(other))
            state.apply(.server(.admit(store: store, name: "s\(other)", silent: nil)))
            if !down.contains(other) { context.updateView(.connected(other)) }
        }
        let partitions = [ReplicaSet(voters: voters)]
        state.apply(.topic(.create(id: topic, name: "logs", partitions: partitions, settings: [])))
        context.updateView(.state(state))
        context.updateView(.report(.metadataVoters([1, 2, 3, 4, 5])))
    }

    /// The shutdown phase that this server reports to other servers.
    var phase: ShutdownPhase? {
        var told: ShutdownPhase?
        handlers.answer(ShutdownPhaseCall.kind.rawValue, [], from: PeerCaller()) { result in
            if case .success(let bytes) = result { told = ShutdownPhase(decoding: bytes) }
        }
        return told
    }

    /// Asks the server to stop within 100 s, and lets time pass.
    func stop(seconds: Int = 5) -> ShutdownGate.Outcome? {
        gate.wait(atMost: 100_000) { [weak self] in self?.outcome = try? $0.get() }
        return pass(seconds: seconds)
    }

    func pass(seconds: Int = 5) -> ShutdownGate.Outcome? {
        for _ in 0..<(100 * seconds) {
            context.now.milliseconds += 10
            let outputs = context.outputs
            context.outputs = []
            for case .log(let notice) in outputs { reasons += notice.fields.map { $0.value } }
            for case .call(let server, let kind, _, _, let correlationID) in outputs {
                context.deliverResponse(.peerResponse(correlationID, answer(kind, of: server)))
            }
            while context.resumeWaits() {}
        }
        return outcome
    }

    private func answer(_ kind: PeerCallKind, of server: UInt32) -> Result<[UInt8], Fault> {
        guard kind == .report else {
            return phases[server, default: .success(.serving)].map { $0.encoded }
        }
        if hung.contains(server) { return .failure(Hang(.disk, detail: "for 5 s").refusal) }
        var report = ServerReport(time: 0)
        func lead(_ topic: TopicID, _ voters: [UInt32], lagging: Set<UInt32>) {
            let followers = voters.filter { $0 != server }.map {
                ServerReport.Follower(
                    server: $0, isVoter: true,
                    isInSync: context.view.isConnected($0) && !lagging.contains($0), missingCount: 0
                )
            }
            report.leaderships.append(
                .init(topic: topic, partition: 0, term: 1, followers: followers))
        }
        if server == controller { lead(ServerReport.controller, [1, 2, 3, 4, 5], lagging: []) }
        if server == leader { lead(topic, voters, lagging: lagging.union(failed)) }
        if failed.contains(server) {
            report.failures = [.init(topic: topic, partition: 0, reason: "")]
        }
        return .success(report.encoded)
    }
}
