// SPDX-License-Identifier: Apache-2.0

internal import Callers
internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Coordinators
internal import Disk
internal import Faults
internal import HostCore
internal import Members
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Synchronization
internal import Threading

/// Reports on this server, and collects the reports of the others.
final class ServerReporter: Sendable {
    /// The server's ports for clients, once it listens.
    let clientPorts = Mutex<[ServerReport.ClientPort]>([])
    /// The time that a sync takes while the disk is slow; set by the ``HangWatch``.
    let slowSyncTime = Mutex<Duration?>(nil)
    /// Returns the present faults of the links to other servers.
    let linkInspector = Mutex<@Sendable () -> LinkFaults>({ LinkFaults() })

    /// The most share groups with blocked dead letters that a report names.
    private static let groupsMax = 100
    /// The most lost objects that a report names.
    private static let objectsMax = 20

    private let settings: BrokerSettings
    private let queries: PartitionQueries
    private let access: AccessDirectory
    private let groups: GroupCoordinator
    private let shares: ShareService
    private let mirrors: (any BrokerMirrors)?
    private let limits: ServerLimits
    private let hangState: SharedHangState
    /// The server's gossip, and the members that it shows; `nil` where there is none.
    private let gossip: (any ServerGossip)?
    private let members: ServerRegistry?
    /// The monotonic time of the start, in milliseconds.
    private let started: Int64

    private var view: SharedView { queries.view }
    private var disk: DiskContext { queries.replicas.disk }

    init(
        _ settings: BrokerSettings, queries: PartitionQueries, access: AccessDirectory,
        groups: GroupCoordinator, shares: ShareService, mirrors: (any BrokerMirrors)?,
        clients: ClientTable, limits: ServerLimits, hangState: SharedHangState,
        gossip: (any ServerGossip)?,
        members: ServerRegistry?
    ) {
        self.settings = settings
        self.queries = queries
        self.access = access
        self.groups = groups
        self.shares = shares
        self.mirrors = mirrors
        self.limits = limits
        self.hangState = hangState
        self.gossip = gossip
        self.members = members
        started = queries.view.now()
        queries.peers.register(ClientsCall.self) { _ in ClientsCall.Response(report: clients.report)
        }
        queries.peers.register(StatusReportCall.self) { [self] _ throws(Fault) in
            StatusReportCall.Response(try await report())
        }
    }

    /// Asks the servers of the cluster for their reports; returns within a second.
    func survey() async -> ClusterSurvey {
        let (connected, state) = view.read { ($0.callableServers + [$0.localServer], $0.state) }
        let (answers, continuation) = AsyncStream<(UInt32, Result<ClusterSurvey.Answer, Fault>)>
            .makeStream()
        for server in connected {
            // Unstructured: a log thread that waits for its disk may answer much later.
            Task { continuation.yield((server, await self.answer(of: server))) }
        }
        let limit = Task {
            // Cancelled once all have answered.
            try? await Task.sleep(for: StatusReportCall.timeout)
            continuation.finish()
        }
        defer { limit.cancel() }
        var survey = ClusterSurvey(
            asker: view.own, cluster: state, connected: Set(connected), answers: [:],
            members: members?.directory.members ?? [], clusterName: gossip?.status.cluster ?? "")
        var waiting = Set(connected)
        for await (server, answer) in answers {
            switch answer {
            case .success(let answer): survey.answers[server] = answer
            case .failure(let fault): survey.hangs[server] = Hang(refusal: fault)
            }
            waiting.remove(server)
            if waiting.isEmpty { break }
        }
        return survey
    }

    /// A server's report, or why there is none in time.
    private func answer(of server: UInt32) async -> Result<ClusterSurvey.Answer, Fault> {
        let asked = disk.clock.machine.now.rawValue
        let report: ServerReport
        do throws(Fault) {
            report = try await queries.peers.call(server, StatusReportCall()).report
        } catch {
            return .failure(error)
        }
        // Its clock was read in the middle, as far as is known.
        let middle = asked + (disk.clock.machine.now.rawValue - asked) / 2
        return .success(ClusterSurvey.Answer(report, clockLead: report.time - middle))
    }

    /// Asks all servers of the cluster for their clients; returns within a second.
    func surveyClients() async -> [(server: UInt32, answer: Result<ClientReport, Fault>)] {
        await withTaskGroup(of: (server: UInt32, answer: Result<ClientReport, Fault>).self) {
            group in
            for server in view.read({ $0.otherServers + [$0.localServer] }) {
                group.addTask { (server, await self.clientReport(of: server)) }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.server < $1.server }
        }
    }

    private func clientReport(of server: UInt32) async -> Result<ClientReport, Fault> {
        do throws(Fault) {
            return .success(try await queries.peers.call(server, ClientsCall()).report)
        } catch  where error.code == .invalidArgument {
            return .failure(
                Fault(
                    .invalidArgument,
                    "it runs an earlier release, which does not report its clients"))
        } catch {
            return .failure(error)
        }
    }

    /// This server's report on itself.
    ///
    /// - Throws: ``ClusterCore/Hang/refusal`` while the server is hung.
    func report() async throws(Fault) -> ServerReport {
        if let hang = hangState.value.hang { throw hang.refusal }
        let replicas = try await queries.replicas.request(.listLeaderships)
        // The disk guardian reports a disk that cannot be measured.
        let space = try? await self.space()
        let (gossip, now) = (gossip?.status, view.now())
        let (refusals, members) = view.read { ($0.refusals, $0.state.servers.map(\.store)) }
        var report = ServerReport(
            time: disk.clock.machine.now.rawValue, disk: ServerReport.Disk(disk.state),
            freeBytes: space?.free ?? 0, totalBytes: space?.total ?? 0,
            lacksSeeds: gossip?.lacksSeeds ?? false,
            gossipTrouble: gossip?.state == .failed ? gossip?.detail ?? "" : "",
            leaderships: replicas.leaderships, failures: failures(besides: replicas.failures),
            refusals: refusals.recentRefusals(at: now, besides: members),
            oldCopies: refusals.oldCopies(at: now),
            plaintext: settings.plaintext, key: access.ownKey ?? [], ruleFiles: access.ruleFiles,
            clientPorts: clientPorts.withLock { $0 })
        report.topicDefaults = settings.configuredDefaults.entries
        report.sharedSettings = settings.sharedSettings.values
        report.add(replicas.cleaningStatuses)
        report.copies = queries.peers.link.refusedCopies
        report.limits = limits.reported
        report.issuerFailures = access.tokens.withLock { $0 }?.failures ?? []
        report.deadLetterFailures = Array(
            shares.stats.withLock { $0.failures }.prefix(Self.groupsMax))
        report.bucket = bucketReport(of: replicas)
        report.mirrorFailures = mirrors?.failures ?? []
        report.linkFaults = linkFaults
        report.cutLinks = cutLinks(given: report.linkFaults)
        report.slowSyncTime = slowSyncTime.withLock { $0 }.map {
            UInt32(clamping: Int64($0 / .milliseconds(1)))
        }
        return report
    }

    var linkFaults: LinkFaults {
        let inspect = linkInspector.withLock { $0 }
        return inspect()
    }

    /// The running servers to which this one cannot connect.
    func cutLinks(given faults: LinkFaults) -> [UInt32] {
        view.read { $0.cutLinks }.filter { !faults.contains($0) } + faults.inboundOnly
    }

    /// The report on the bucket, from a response with the leaderships; `nil` if none is used.
    func bucketReport(of replicas: HostResponse) -> BucketReport? {
        guard disk.remote != nil || !replicas.archiveFailures.isEmpty else { return nil }
        var report = BucketReport(
            pointInterval: disk.remote == nil ? 0 : settings.points.interval,
            uptime: view.now() - started)
        (report.backlog, report.failures) = (replicas.uploadBacklog, replicas.archiveFailures)
        if let failure = disk.remote?.readFailure { report.failures.append(failure) }
        let lost = queries.catalog.all.flatMap(\.partitions).compactMap { partition in
            partition.remoteDamage.map { damage in
                ServerReport.Failure(
                    topic: partition.group.topic, partition: partition.group.partition,
                    reason: "offsets from \(damage.offsets.lowerBound) and before "
                        + "\(damage.offsets.upperBound) cannot be read: \(damage.reason)")
            }
        }
        report.lostObjects = Array((lost + replicas.unrecordedLosses).prefix(Self.objectsMax))
        return report
    }

    /// The size and the free space of the data directory's disk, in bytes.
    func space() async throws(Fault) -> (total: UInt64, free: UInt64) {
        try await disk.readers.run { [directory = disk.directory] () throws(Fault) in
            do throws(FileError) {
                let space = try directory.fileSystem.space(at: directory.path)
                return (space.total, space.free)
            } catch {
                throw Fault(error)
            }
        }
    }

    /// The replicas here that are being repaired, and all others that have failed or are damaged.
    private func failures(besides repaired: [ServerReport.Failure]) -> [ServerReport.Failure] {
        let known = Set(repaired.map { RaftGroupID(topic: $0.topic, partition: Int($0.partition)) })
        let unloaded = groups.loadFailure.map {
            [ServerReport.Failure(topic: GroupsTopic.id, partition: 0, reason: $0.message)]
        }
        return repaired + (unloaded ?? [])
            + queries.catalog.all.flatMap(\.partitions).compactMap { partition in
                let glance = partition.glance
                guard glance.state == .failed || glance.state == .readOnly || glance.isDamaged,
                    !known.contains(partition.group)
                else { return nil }
                return ServerReport.Failure(
                    topic: partition.group.topic, partition: partition.group.partition,
                    reason: partition.withdrawal?.message ?? "some of its records are damaged")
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
