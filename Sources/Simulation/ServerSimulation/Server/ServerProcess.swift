// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Faults
internal import HostCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// One run of a server on a machine: its threads, from the start until a crash or a stop.
final class ServerProcess {
    unowned let world: World
    let machine: Machine
    let timeline: Timeline
    let directory: DataDirectory
    let identity: NodeIdentity
    let address: String
    /// The bucket that the settings of this start name.
    let bucket: SimulatedBucket?
    var membership: StoreMembership?
    var random: SplitMix64
    var policy: LinkPolicy
    /// Whether the server has entered its cluster after this start, and does not stop.
    private(set) var isReady = false

    private(set) lazy var shards = ShardSet(self, count: shardCount)
    private(set) lazy var control = ControlThread(self)
    private(set) lazy var coordinators = CoordinatorHost(self)
    private(set) lazy var peers = PeerPort(self)
    private(set) lazy var transactions = TransactionPort(self)
    private(set) lazy var groups = GroupPort(self)
    private(set) lazy var shares = world.plan.hasShares ? SharePort(self) : nil
    private(set) lazy var mirrors = world.plan.hasMirror ? MirrorPort(self) : nil
    var clocks: PeerClocks
    private var hasEnded = false
    private let shardCount: Int
    /// The difference between the monotonic clock and the timeline.
    private let uptime: Int64
    private let startTime: Int64

    init(
        on machine: Machine, in world: World, _ directory: DataDirectory,
        _ membership: StoreMembership?
    ) {
        self.world = world
        self.machine = machine
        self.directory = directory
        self.membership = membership
        timeline = world.timeline
        startTime = timeline.now
        address = machine.address
        policy = LinkPolicy(membership, clusterName: machine.clusterName)
        identity = NodeIdentity(store: directory.storeID, membership: membership)
        random = world.random.fork()
        uptime = random.time(0...1_000_000)
        clocks = PeerClocks(since: world.timeline.now + uptime)
        let counts = world.plan.shardCounts
        shardCount = counts.count == 1 ? counts[0] : random.pick(counts)
        if machine.shardCount ?? shardCount != shardCount {
            world.timeline.mark(.shardCountChanged)
        }
        machine.shardCount = shardCount
        // The first server to use a bucket would make the wrong one the cluster's.
        let mayBeWrong =
            world.history.state.remote.token != nil && world.timeline.now < world.plan.duration
            && !world.isHeir
        let isWrong = mayBeWrong ? random.happens(percent: 5) : false
        bucket = !machine.usesBucket ? nil : isWrong ? SimulatedBucket() : world.store?.bucket
        guard isWrong else { return }
        timeline.mark(.wrongBucketNamed)
        after(random.time(500...3000)) { world.crash(machine, .kill, downFor: 10) }
    }

    var number: UInt32 { identity.server }
    var hasPeers: Bool { membership != nil }
    /// `server 2`, for messages.
    var name: String { "server \(number)" }

    /// Whether the process can still affect others.
    var isAlive: Bool { !hasEnded && (machine.plannedCrash == nil || !machine.disk.isStopped) }

    /// The cluster's time at this server.
    var time: NodeTime { clocks.time(at: machineTime) }

    var machineTime: NodeTime {
        NodeTime(
            wall: Timestamp(milliseconds: World.epoch + timeline.now + machine.skew),
            milliseconds: timeline.now + uptime)
    }

    /// The time that a sync, or other work of the disk, takes.
    func diskTime() -> Int64 {
        if let time = machine.lastingDiskTime { return random.time((time - time / 10)...time) }
        return random.exponential(mean: world.plan.syncTime * machine.slowness)
    }

    /// The time that a thread takes to wake.
    func wakeTime() -> Int64 { random.exponential(mean: world.plan.wakeTime) }

    func trace(_ line: @autoclosure () -> String) { timeline.trace("\(name): \(line())") }

    /// Runs an action later if the process still lives, and ends the process if its disk stops.
    func after(_ delay: Int64, _ action: @escaping () -> Void) {
        timeline.after(delay) { [self] in
            guard !hasEnded else { return }
            action()
            if !hasEnded, !isAlive { world.crash(machine, .kill, downFor: random.time(10...1500)) }
        }
    }

    /// The server's report on itself, with the response of its replicas.
    func report(_ replicas: HostResponse) -> ServerReport {
        var report = ServerReport(
            time: machineTime.wall.rawValue, disk: machine.isDiskFull ? .full : .hasRoom,
            leaderships: replicas.leaderships, failures: replicas.failures)
        report.topicDefaults = machine.topicDefaults.entries
        report.cutLinks = control.node?.view.cutLinks ?? []
        if let points = world.plan.remote?.points {
            report.bucket = BucketReport(
                pointInterval: points.interval, uptime: timeline.now - startTime)
            report.bucket?.failures = replicas.archiveFailures
        }
        return report
    }

    // MARK: Starting

    /// Opens the journal and the metadata log, and starts the threads.
    ///
    /// - Parameter admission: The cluster's state, if it has just admitted this server.
    func open(admission: ClusterState?) throws(Fault) {
        trace("starts on \(machine.name)")
        let plan = world.plan
        policy.setLost(try directory.readLostServers())
        if let admission {
            policy.setMembers(admission.peers(of: identity.store), lastServer: admission.lastServer)
        }
        try shards.open()
        try coordinators.open()
        var settings = ControlSettings(
            name: machine.name, identity: identity, layout: hasPeers ? .clustered : .standalone)
        settings.topicDefaults = machine.topicDefaults
        settings.replaceAfterMilliseconds = plan.replaceAfter
        settings.metadataSnapshotBytes = plan.metadataSnapshotBytes
        settings.featureLevelMax = machine.featureLevelMax
        settings.postponesGroupLogMoves = coordinators.isMoving
        settings.bucket = bucket == nil ? nil : plan.remote?.points
        if bucket !== world.store?.bucket { settings.bucket?.location = "another bucket" }
        let metadata = try shards.thread(of: .metadata).openInternal(
            .metadata(of: identity, segmentSize: plan.metadataSnapshotBytes * 2, hasPeers: hasPeers)
        )
        world.history.read(metadata, of: self)
        if metadata.highWatermark.rawValue < world.history.end { timeline.mark(.startedBehind) }
        let isAlone = try control.open(settings, metadata: metadata)
        // A real server holds its replicas back until the others have accepted it.
        if !isAlone {
            let pause = random.time(0...300)
            for thread in shards.threads { thread.stall(for: pause) }
        }
        join()
    }

    private func join() {
        guard let membership else {
            timeline.mark(.standalone)
            isReady = true
            return
        }
        let start = machine.announcement(membership.start)
        control.request("join") { node, done in
            node.joiner.join(start, then: done)
        } reply: { [self] (result: Result<Void, Fault>) in
            guard case .success = result else { return after(200) { [self] in join() } }
            isReady = true
        }
    }

    // MARK: Ending

    /// Hands the leaderships over, makes everything durable and ends.
    func stop(downFor pause: Int64, then afterwards: @escaping () -> Void = {}) {
        control.request("hand over") { node, done in
            node.leaders.handOver(within: 2000, then: done)
        } reply: { [self] (_: Result<Void, Fault>) in
            after(0) { [self] in
                timeline.mark(.handedOver)
                isReady = false
                mirrors?.end()
                shares?.end()
                control.stop()
                control.end()
                coordinators.end()
                shards.close { [self] in
                    world.crash(machine, .kill, downFor: pause)
                    afterwards()
                }
            }
        }
    }

    /// Drops the state of all threads.
    func end() {
        guard !hasEnded else { return }
        hasEnded = true
        control.end()
        shards.end()
        coordinators.end()
        mirrors?.end()
        shares?.end()
        peers.end()
    }
}
