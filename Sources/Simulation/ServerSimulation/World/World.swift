// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import HostCore
internal import SimulatedDisk
internal import SimulationCore

/// The machines of a run, their network and the oracles; starts and ends the servers.
final class World {
    let plan: ServersPlan
    let timeline: Timeline
    let machines: [Machine]
    let network: PeerNetwork
    let history: MetadataHistory
    let settings: SettingsLedger
    let records: RecordLedger
    let compactions: CompactionLedger
    let offsets: OffsetLedger
    let ownership: OwnershipLedger
    let transactions: TransactionLedger
    let replicas: ReplicaLedger
    let schemas: SchemaLedger
    private(set) lazy var shares = ShareLedger(in: self)
    /// The object store, which other clusters may share; `nil` without a bucket.
    let store: BucketService?
    let archives: ArchiveLedger?
    /// The checks of a run whose bucket loses objects; `nil` in others.
    private(set) var copies: CopyLedger?
    private(set) var lossWatch: LossWatch?
    /// The source that the cluster mirrors; `nil` for none.
    var mirror: MirrorWorkload?
    /// Whether the cluster is a new one, which restores another.
    var isHeir = false
    var hasClockJumped = false
    var random: SplitMix64
    /// Whether the faults have ended.
    var isCalm = false
    /// The stores of removed servers; a late request for admission can make one a member that never runs.
    private(set) var removedStores: [StoreID] = []

    /// The stores whose identity was damaged; another one than their successor may take their place.
    var refusableStores: [StoreID] = []

    /// Every process of the run: callbacks may outlive one.
    private var processes: [ServerProcess] = []

    /// The wall clock at the beginning.
    static let epoch: Int64 = 1_700_000_000_000

    init(_ plan: ServersPlan, timeline: Timeline, random: SplitMix64, store: BucketService? = nil) {
        var random = random
        self.plan = plan
        self.timeline = timeline
        machines = plan.racks.enumerated().map { Machine($0, rack: $1, seed: random.next()) }
        for machine in machines { Self.configure(machine, plan, &random) }
        network = PeerNetwork(machines, timeline, latency: plan.latency, random: random.fork())
        settings = SettingsLedger(timeline)
        compactions = CompactionLedger(timeline)
        records = RecordLedger(timeline, skewMax: plan.skewMax, compactions: compactions)
        offsets = OffsetLedger(timeline)
        ownership = OwnershipLedger(timeline)
        transactions = TransactionLedger(timeline, compactions: compactions)
        replicas = ReplicaLedger(timeline)
        schemas = SchemaLedger(timeline)
        history = MetadataHistory(timeline)
        self.store =
            store
            ?? plan.remote.map {
                BucketService($0, timeline, duration: plan.duration, random: random.fork())
            }
        archives = self.store.map { ArchiveLedger(timeline, $0) }
        self.random = random
        if let archives { self.store?.ledgers.append(archives) }
        history.observer = {
            [weak self, settings, records, compactions, replicas, schemas, machines, archives]
            event, before, after in
            self?.mirror?.ledger.note(after)
            if let id = after.clusterID ?? machines[0].store { archives?.note(after, of: id) }
            // An import brings the defaults of another cluster.
            if let event, !before.isImporting { settings.check(event, from: before, to: after) }
            // Defaults that are not recorded act only on a server that is the only one.
            let only = machines.first { $0.name == after.servers.first?.name } ?? machines[0]
            records.noteSettings(of: after, configured: only.topicDefaults)
            compactions.noteSettings(of: after)
            replicas.note(event, from: before, to: after)
            schemas.note(event, from: before.registry, to: after.registry)
        }
    }

    private static func configure(
        _ machine: Machine, _ plan: ServersPlan, _ random: inout SplitMix64
    ) {
        var defaults = TopicSettings()
        defaults.segmentMilliseconds = 2000
        if plan.defaultsDiffer {
            defaults.segmentMilliseconds += Int64(machine.index)
            defaults.retentionMilliseconds = random.pick([-1, -1, 1500])
        }
        machine.topicDefaults = TopicDefaults(defaults)
        machine.featureLevelMax = plan.featureLevelMax
        machine.skew = random.time(-plan.skewMax...plan.skewMax)
        machine.founds = machine.index == 0
        machine.isStandalone = machine.index == 0 && plan.isStandalone
    }

    /// Begins the checks for lost objects, and the work of an operator who follows the status.
    func expectLosses(random: SplitMix64) {
        guard let store, let remote = plan.remote, let losses = remote.losses else { return }
        let copies = CopyLedger(in: self, store)
        store.copyLedgers.append(copies)
        (self.copies, lossWatch) = (copies, LossWatch(in: self, store, remote.points))
        // The timeline keeps the operator.
        _ = BucketOperator(in: self, losses, random: random)
    }

    /// Ends those checks, for a cluster that has stopped for good.
    func endLossChecks() {
        store?.copyLedgers.removeAll { $0 === copies }
        (copies, lossWatch) = (nil, nil)
    }

    /// The id of the cluster's folder in the bucket.
    var clusterID: StoreID? { history.state.clusterID ?? machines[0].store }

    /// Whether no clock has jumped.
    var areClocksRight: Bool { machines.allSatisfy { abs($0.skew) <= plan.skewMax } }

    /// The servers that clients can reach.
    var running: [ServerProcess] { machines.compactMap { $0.isLost ? nil : $0.process } }

    func process(of server: UInt32) -> ServerProcess? { running.first { $0.number == server } }

    /// The machine with the store of a member; `nil` if its disk is lost.
    func machine(of server: ClusterState.Server) -> Machine? {
        removedStores.contains(server.store)
            ? nil : machines.first { $0.store == server.store && !$0.isLost }
    }

    /// The members whose disks are lost.
    var deadServers: Set<UInt32> {
        Set(history.state.servers.filter { machine(of: $0) == nil }.map(\.number))
    }

    /// Sends an operator's request to a random server, if any runs.
    func request<Value>(
        _ name: String, _ random: inout SplitMix64,
        _ operation: @escaping (ControlNode, @escaping Completion<Value>) throws(Fault) -> Void,
        reply: @escaping Completion<Value> = { _ in }
    ) {
        guard !running.isEmpty else { return }
        let process = random.pick(running)
        process.trace("is asked to \(name)")
        process.control.request(name, operation) { [timeline] result in
            if case .success = result { timeline.report.changes += 1 }
            reply(result)
        }
    }

    // MARK: Starting

    /// Has a server run on a machine from now on.
    func switchOn(_ machine: Machine, after delay: Int64 = 0) {
        machine.isWanted = true
        timeline.after(delay) { [self] in start(machine) }
    }

    private func start(_ machine: Machine) {
        guard machine.isWanted, machine.process == nil else { return }
        attempt(on: machine) { () throws(Fault) in
            let lock = try DataDirectory.lock("/data", on: machine.disk)
            defer { _ = lock }
            let id = StoreID(rawValue: UInt128(random.next()) << 64 | UInt128(random.next()))
            let directory = try DataDirectory("/data", on: machine.disk, newID: id)
            machine.store = directory.storeID
            var membership = try directory.readMembership()
            if membership == nil, !machine.isStandalone {
                guard machine.founds else { return askForAdmission(of: machine, directory) }
                membership = StoreMembership(
                    cluster: directory.storeID, server: ClusterState.founder)
            }
            do throws(Fault) {
                try launch(on: machine, directory, membership)
            } catch  where machine.isDamaged && DamagedStore(directory).isCause(of: error) {
                timeline.trace("\(machine.name) joins anew: \(error)")
                askForAdmission(of: machine, directory, isDamaged: true)
            }
        }
    }

    private func launch(
        on machine: Machine, _ directory: DataDirectory, _ membership: StoreMembership?,
        admission: ClusterState? = nil
    ) throws(Fault) {
        var membership = membership
        if let start = membership?.start {
            membership?.start = StartID(incarnation: start.incarnation + 1, mark: random.next())
        }
        if let membership { try directory.write(membership) }
        let process = ServerProcess(on: machine, in: self, directory, membership)
        processes.append(process)
        do throws(Fault) {
            try process.open(admission: admission)
        } catch {
            process.end()
            throw error
        }
        machine.process = process
        if plan.hasGossip { network.gossip() }
        network.review()
    }

    /// Runs a part of a start, and starts again later after a planned fault of the disk.
    private func attempt(on machine: Machine, _ body: () throws(Fault) -> Void) {
        do throws(Fault) {
            try body()
            guard machine.disk.isStopped else { return }
        } catch {
            guard machine.disk.isStopped || machine.isDiskFull || machine.isDiskFailing else {
                guard machine.damage?.mayBeRefused != true else {
                    return emptyDisk(of: machine, because: "\(error)")
                }
                return timeline.fail("\(machine.name) does not start: \(error)")
            }
        }
        timeline.mark(.startFailed)
        crash(machine, .kill, downFor: 300)
    }

    private func askForAdmission(
        of machine: Machine, _ found: DataDirectory, isDamaged: Bool = false
    ) {
        let directory = isDamaged ? DamagedStore(found).successor : found
        let store = directory.storeID
        var isOver = false
        // A power failure ends the request, and may take the files of a new store along.
        let finish: Completion<[UInt8]> = { [self, cuts = machine.powerCutCount] result in
            guard !isOver, machine.store == found.storeID, machine.process == nil, machine.isWanted,
                machine.powerCutCount == cuts
            else {
                return
            }
            isOver = true
            if case .failure(let fault) = result {
                if fault.code == .dataDirectoryUnusable, machine.damage?.mayBeRefused == true {
                    return emptyDisk(of: machine, because: "\(fault)")
                }
                machine.isRefused = !fault.code.isRetryable
            } else {
                machine.isRefused = false
            }
            guard case .success(let bytes) = result,
                let state = AdmitCall.Response(decoding: bytes)?.state,
                let cluster = state.clusterID,
                let own = state.servers.first(where: { $0.store == store })
            else { return timeline.after(random.time(100...700)) { [self] in start(machine) } }
            attempt(on: machine) { () throws(Fault) in
                let admitted = StoreMembership(cluster: cluster, server: own.number)
                if isDamaged {
                    timeline.mark(.storeReplaced)
                    try DamagedStore(found).replace()
                    machine.store = store
                    try directory.write(admitted)
                }
                // An earlier request of this machine may have been granted meanwhile.
                let membership = try directory.readMembership() ?? admitted
                try launch(on: machine, directory, membership, admission: state)
            }
        }
        let unreachable = Fault(.unreachable, "no member answers")
        let members = running.filter { $0.hasPeers && !network.isCut(machine, $0.machine) }
        guard !members.isEmpty else { return finish(.failure(unreachable)) }
        let call = AdmitCall(
            store: store, name: machine.name, start: machine.announcement(.admission))
        random.pick(members).control.answer(AdmitCall.kind.rawValue, call.encoded) {
            [timeline] result in
            timeline.after(1) { finish(result) }
        }
        timeline.after(3000) { finish(.failure(unreachable)) }
    }

    // MARK: Ending

    /// Ends a machine's server at once, and starts it again if it is wanted.
    func crash(_ machine: Machine, _ crash: Machine.Crash, downFor pause: Int64) {
        let crash = machine.disk.isStopped && crash == .kill ? machine.plannedCrash ?? crash : crash
        timeline.trace("\(machine.name): \(crash)")
        if machine.disk.isStopped { timeline.mark(.crashInFileCall) }
        if let process = machine.process {
            machine.process = nil
            network.noteEnd(of: process, isSilent: crash == .powerCut)
            process.end()
        }
        machine.plannedCrash = nil
        machine.disk.crashAfter(calls: nil)
        switch crash {
        case .kill: machine.disk.crashKeepingCache()
        case .powerCut:
            machine.disk.crash()
            machine.powerCutCount += 1
            records.notePowerCut(of: machine.index)
        }
        timeline.after(pause) { [self] in start(machine) }
    }

    /// Ends a server that another one has told to stop; no member may be told so.
    func dismiss(_ process: ServerProcess, because reason: String) {
        if process.machine.isLost {
            timeline.mark(.strangerDismissed)
        } else if history.state.server(process.number) == nil {
            timeline.mark(.removalTold)
            removedStores.append(process.identity.store)
        } else if process.machine.damage?.mayBeRefused == true {
            return emptyDisk(of: process.machine, because: reason)
        } else {
            timeline.fail("the member \(process.number) is told to stop: \(reason)")
        }
        switchOff(process.machine)
    }

    /// Starts a damaged server that is refused with an empty disk, as the refusal says.
    private func emptyDisk(of machine: Machine, because reason: String) {
        timeline.trace("\(machine.name) gets an empty disk: \(reason)")
        timeline.mark(.damageRefused)
        crash(machine, .kill, downFor: 300)
        machine.replaceDisk(seed: random.next())
        machine.damage?.mayBeRefused = false
    }

    /// Ends a machine's server for good.
    func switchOff(_ machine: Machine) {
        machine.isWanted = false
        crash(machine, .kill, downFor: 0)
    }

    /// Releases everything that refers to this world.
    func end() {
        for machine in machines {
            timeline.report.digest.mix(machine.disk.effectsDigest)
            machine.process = nil
        }
        for process in processes { process.end() }
        mirror?.brokers.end()
        timeline.clear()
    }
}

extension Machine {
    /// The description of a start of the machine's server.
    func announcement(_ start: StartID) -> ServerStart {
        var announced = ServerStart(
            incarnation: start.incarnation, mark: start.mark, peersAddress: address,
            grpcAddress: name + ":2", kafkaAddress: "", rack: rack, release: "1",
            featureLevel: ClusterState.knownLevel)
        announced.namedListeners = [NamedListener(name: "outside", address: name + ":3")]
        return announced
    }
}
