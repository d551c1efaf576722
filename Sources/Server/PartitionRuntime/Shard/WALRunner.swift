// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import HostCore
internal import Meters
internal import Replication
internal import Threading

/// Runs the I/O of a node's write-ahead log on threads, and reports on it.
///
/// Owned by the log thread.
struct WALRunner {
    private let disk: DiskContext
    private let node: ReplicaNode
    private let queue: BlockingQueue<LogThread.Command>
    /// The threads for batches and for upkeep, started at their first use.
    private var threads: (writer: JobPool, keeper: JobPool)?
    private var batchBegan = Moment.now
    private var flushBegan = Moment.now
    /// A failure that repeats is reported once.
    private var lastFailure: WALError?

    init(of node: ReplicaNode, on shard: LogShard) {
        self.node = node
        disk = shard.disk
        queue = shard.queue
    }

    /// Replays the write-ahead log that a crash has left, and returns a new one; blocks.
    static func open(
        beside journal: HardStateJournal, settings: StorageSettings, on disk: DiskContext
    ) throws(Fault) -> WALWriter? {
        let size = settings.walBytes
        guard WALSettings.isValid(size: size) else {
            throw Fault(
                .invalidArgument,
                "the write-ahead log size must be 4 MiB to 1 GiB, or 0, not \(size) bytes")
        }
        let folder = disk.directory.wal
        func recover() throws(Fault) -> (recordCount: Int, parked: [String]) {
            try folder.recover(expectedBy: journal) { replays in
                disk.syncers.map(replays.count) { replays[$0].run() }
            }
        }
        let found: (recordCount: Int, parked: [String])
        do throws(Fault) {
            found = try recover()
        } catch  where error.code == .diskFull {
            // This gives up the reserve.
            disk.noteFull()
            found = try disk.directory.startReserve.makingRoom(for: recover)
        }
        if found.recordCount > 0 { disk.observe(.walReplayed(recordCount: found.recordCount)) }
        guard size > 0 else { return nil }
        return WALWriter(
            in: folder, settings: WALSettings(size: size), parked: found.parked,
            seed: UInt64.random(in: .min ... .max), shardCount: settings.shardCount,
            locks: SystemLock.make)
    }

    /// Starts the work that the node's turn has begun.
    mutating func startWork() {
        for work in node.takeWALWork() {
            let threads = threads ?? (makeThread(), makeThread())
            self.threads = threads
            let pool: JobPool
            switch work {
            case .batch:
                (pool, batchBegan) = (threads.writer, .now)
                for replica in node.recordingReplicas {
                    replica.partitionReplica?.watch.beginSync()
                }
            case .flush:
                // A log's next ticket waits for its flush, so no background thread may run the flush.
                pool = disk.syncers
                flushBegan = .now
            case .upkeep: pool = threads.keeper
            }
            pool.submit { [queue] in queue.push(.walWorkEnded(work.run())) }
        }
    }

    private func makeThread() -> JobPool {
        JobPool(threadCount: 1) { [threads = disk.threads] in
            threads.addCurrent(as: .pooled("write-ahead-log"))
        }
    }

    mutating func end(_ outcome: WALWork.Outcome) {
        if case .batch(.success) = outcome {
            let now = Moment.now
            disk.meters.syncs.record(nanoseconds: now - batchBegan)
            for replica in node.recordingReplicas {
                replica.partitionReplica?.watch.endSync(at: now)
            }
            if node.recordingReplicas.contains(where: \.servesProducers) {
                disk.pacer.noteSync(from: batchBegan, to: now)
            }
            lastFailure = nil
        }
        if case .flush = outcome {
            let pause = disk.pacer.pace.pause(after: (Moment.now - flushBegan) / 1000)
            node.writeAheadLog?.pauseFlushes(until: node.now.milliseconds + pause / 1000)
        }
        guard let failure = node.end(outcome), failure != lastFailure else { return }
        lastFailure = failure
        disk.observe(.walFailed(failure))
    }

    /// Tells the log of the disk's state, and publishes its figures; called once a second.
    func look() {
        guard let log = node.writeAheadLog else { return }
        log.isShortOfSpace = disk.state != .ok
        log.isDiskFull = disk.state.isCritical
        // Its paths may lead into another directory by now.
        if disk.loss != nil { log.isClosing = true }
        disk.walStats = log.stats(at: node.now.milliseconds)
    }

    /// Ends the threads.
    func close() {
        threads?.writer.close()
        threads?.keeper.close()
    }
}
