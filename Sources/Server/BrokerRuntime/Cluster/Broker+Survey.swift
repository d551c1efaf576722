// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import CommitLog
internal import Disk
public import Faults
internal import RaftCore
internal import Records
internal import Replication
internal import Synchronization

// Reports on this server and on the others.
extension Broker {
    /// The time for all reports: operators wait for them.
    private static let surveyMax = Duration.milliseconds(900)

    /// Asks the servers of the cluster for their reports.
    ///
    /// Returns within a second, whether or not all have answered.
    public func survey() async -> ClusterSurvey {
        let connected = connectedServers
        let (answers, continuation) = AsyncStream<(UInt32, ClusterSurvey.Answer?)>.makeStream()
        for server in connected {
            // Unstructured: a log thread that waits for its disk may answer much later.
            Task { continuation.yield((server, await self.answer(of: server))) }
        }
        let limit = Task {
            // Cancelled once all have answered.
            try? await Task.sleep(for: Self.surveyMax)
            continuation.finish()
        }
        defer { limit.cancel() }
        var survey = ClusterSurvey(
            asker: serverNumber, cluster: threads.cluster.current, connected: Set(connected),
            answers: [:], members: members?.directory.members ?? [],
            clusterName: gossip?.status.cluster ?? "")
        var waiting = Set(connected)
        for await (server, answer) in answers {
            survey.answers[server] = answer
            waiting.remove(server)
            if waiting.isEmpty { break }
        }
        return survey
    }

    /// The number of a server that is given by its number or name.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound``.
    public func serverNumber(named text: String) throws(Fault) -> UInt32 {
        try threads.cluster.current.server(named: text).number
    }

    /// The cluster's state, as far as this server has applied it.
    public var clusterState: ClusterState { threads.cluster.current }

    /// The servers that can be asked, this one included.
    private var connectedServers: [UInt32] {
        let others = threads.cluster.servers.filter(\.isConnected).map(\.number)
        return others.contains(serverNumber) ? others : others + [serverNumber]
    }

    /// A server's report; `nil` if there is none in time.
    private func answer(of server: UInt32) async -> ClusterSurvey.Answer? {
        let asked = threads.clock.now.rawValue
        let report: ServerReport?
        do throws(Fault) {
            report =
                server == serverNumber
                ? try await self.report()
                : ServerReport(
                    try await threads.link?.call(
                        server, kind: ClusterCall.report.rawValue, payload: [],
                        timeout: Self.surveyMax) ?? [])
        } catch {
            // The survey names servers without an answer.
            return nil
        }
        // Its clock was read in the middle, as far as is known.
        let middle = asked + (threads.clock.now.rawValue - asked) / 2
        return report.map { ClusterSurvey.Answer($0, clockLead: $0.time - middle) }
    }

    /// This server's report on itself.
    func report() async throws(Fault) -> ServerReport {
        let (leaderships, space) = try await threads.onLogThread { thread in
            .success((thread.leaderships, thread.guardian.space))
        }
        let gossip = gossip?.status
        var report = ServerReport(
            time: threads.clock.now.rawValue, disk: ServerReport.Disk(diskState),
            freeBytes: space?.free ?? 0, totalBytes: space?.total ?? 0,
            lacksSeeds: gossip?.lacksSeeds ?? false,
            gossipTrouble: gossip?.state == .failed ? gossip?.detail ?? "" : "",
            leaderships: leaderships, failures: failures,
            refusals: refusedServers.present(
                at: threads.clock.monotonic(), besides: threads.cluster.current.servers.map(\.store)
            ), oldCopies: refusedServers.oldCopies(at: threads.clock.monotonic()),
            plaintext: settings.plaintext, key: keys.withLock { $0 }?.own() ?? [],
            ruleFiles: ruleFiles.withLock { $0 }, clientPorts: clientPorts.withLock { $0 })
        report.topicDefaults = settings.configuredDefaults.entries
        report.sharedSettings = settings.sharedSettings.values
        report.copies = threads.link?.refusedCopies ?? []
        return report
    }

    /// The replicas here that take no records.
    private var failures: [ServerReport.Failure] {
        let partitions = catalog.withLock { catalog in
            catalog.cluster.topics.flatMap { catalog[$0.id]?.partitions ?? [] }
        }
        return partitions.compactMap { partition in
            let (state, refusal) = partition.published.withLock { ($0.state, $0.refusal) }
            guard state == .failed || state == .readOnly else { return nil }
            return ServerReport.Failure(
                topic: partition.group.topic,
                partition: partition.group.partition,
                reason: refusal?.message ?? "some of its records are damaged")
        }
    }
}

extension LogThread {
    /// The groups that are led here, with the other replicas.
    fileprivate var leaderships: [ServerReport.Leadership] {
        logs.filter(\.replica.isReady).map { log in
            let group = log.partition.group
            let commit = log.replica.raft.commit
            return ServerReport.Leadership(
                topic: group.topic, partition: group.partition,
                term: log.replica.raft.term.rawValue,
                followers: log.replica.raft.followers.map { follower in
                    ServerReport.Follower(
                        server: UInt32(truncatingIfNeeded: follower.id.node),
                        isVoter: follower.isVoter, isInSync: follower.isInSync,
                        missingCount: commit.rawValue - min(commit, follower.match).rawValue)
                })
        }
    }
}

extension ServerReport.Disk {
    fileprivate init(_ state: DiskState) {
        switch state {
        case .ok: self = .hasRoom
        case .low: self = .low
        case .critical: self = .full
        }
    }
}

extension Broker {
    /// Runs a request for admission, and keeps the reason of a refusal for reports.
    func notingRefusals(
        of payload: [UInt8], _ admit: () async throws(Fault) -> [UInt8]
    ) async throws(Fault) -> [UInt8] {
        let newcomer = Admission.newcomer(in: payload)
        do throws(Fault) {
            let answer = try await admit()
            if let newcomer { refusedServers.forget(newcomer.store) }
            return answer
        } catch {
            if let newcomer, !error.code.isRetryable {
                refusedServers.note(
                    newcomer.store, newcomer.name, refusedBecauseOf: error,
                    at: threads.clock.monotonic())
            }
            throw error
        }
    }
}

extension Broker.Admission {
    /// The store and the name in a request.
    fileprivate static func newcomer(in payload: [UInt8]) -> (store: StoreID, name: String)? {
        let size = payload.prefix(4).reduce(0) { $0 << 8 | Int($1) }
        guard
            case .server(.admit(let store, let name, _))? =
                ClusterEvent(Array(payload.dropFirst(4).prefix(size)))
        else { return nil }
        return (store, name)
    }
}

/// The new servers whose admission was refused for a reason that does not pass by itself, and members
/// that were refused because they run on old copies of their data directories.
final class RefusedServers: Sendable {
    private struct Entry {
        var refusal: ServerReport.Refusal
        var time: Int64
    }

    /// Milliseconds for which a refusal is reported: a server whose name is taken cannot ask again,
    /// since it has lost its gossip as well.
    private static let age: Int64 = 600_000
    /// Limit of refusals, since strangers may ask.
    private static let countMax = 16

    private let entries = Mutex<[StoreID: Entry]>([:])
    /// The times of the latest refusals of members.
    private let copies = Mutex<[UInt32: Int64]>([:])

    func note(_ store: StoreID, _ name: String, refusedBecauseOf fault: Fault, at now: Int64) {
        entries.withLock { entries in
            entries = entries.filter { now - $0.value.time < Self.age }
            guard entries[store] != nil || entries.count < Self.countMax else { return }
            entries[store] = Entry(refusal: .init(name: name, reason: fault.message), time: now)
        }
    }

    func forget(_ store: StoreID) { entries.withLock { $0[store] = nil } }

    func noteOldCopy(of server: UInt32, at now: Int64) { copies.withLock { $0[server] = now } }

    func forgetOldCopy(of server: UInt32) { copies.withLock { $0[server] = nil } }

    /// The members whose refusals still count, ascending.
    func oldCopies(at now: Int64) -> [UInt32] {
        copies.withLock { copies in
            copies = copies.filter { now - $0.value < Self.age }
            return copies.keys.sorted()
        }
    }

    /// The refusals that still count, by name.
    ///
    /// - Parameter members: The stores of the cluster. Another server may have admitted one later.
    func present(at now: Int64, besides members: [StoreID]) -> [ServerReport.Refusal] {
        entries.withLock { entries in
            entries = entries.filter {
                now - $0.value.time < Self.age && !members.contains($0.key)
            }
            return entries.values.map(\.refusal).sorted { $0.name < $1.name }
        }
    }
}
