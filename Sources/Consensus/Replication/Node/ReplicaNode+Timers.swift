// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records

// Everything that depends on the time alone.
extension ReplicaNode {
    /// Whether clocks run, peers are monitored, or work waits for the next tick.
    private var needsTicks: Bool {
        !awake.isEmpty || !peers.isEmpty || !losses.isEmpty || !deposed.isEmpty || journalIsFull
    }

    /// The milliseconds after ``now`` until the next turn is due, if nothing happens before.
    public var idleMilliseconds: Int64 {
        if scheduler.canBeginRound { return 0 }
        var next = nextHousekeeping
        if settings.vouchMilliseconds != nil, !ahead.isEmpty { next = min(next, nextVouch) }
        if needsTicks { next = min(next, nextTick) }
        if let deadline = deferrals.deadline { next = min(next, deadline) }
        if let delay = copies.delay(at: now.milliseconds) {
            next = min(next, now.milliseconds + delay)
        }
        if let wal, let flush = wal.log.flushTime(at: now.milliseconds, running: wal.flushCount) {
            next = min(next, flush)
        }
        if wal?.log.awaitsUpkeep == true { next = min(next, now.milliseconds + 10) }
        // The end of a round comes as a call.
        if !scheduler.hasRound(in: .partitions), let sync = nextTimedSync { next = min(next, sync) }
        return max(0, next - now.milliseconds)
    }

    func runTimers() {
        tickTimed()
        for replica in deferrals.takeDue(at: now.milliseconds) {
            call(replica) { $0.sendDeferredEntries(into: &$1) }
        }
        if needsTicks, now.milliseconds >= nextTick {
            // Do not make up for missed ticks: after a pause of the process they would cause
            // needless elections.
            let earliest = now.milliseconds - settings.tickMilliseconds + 1
            nextTick = max(nextTick, earliest) + settings.tickMilliseconds
            tick()
        }
        if now.milliseconds >= nextHousekeeping {
            nextHousekeeping = now.milliseconds + settings.housekeepingMilliseconds
            keepHouse()
        }
    }

    /// Advances the clocks of all replicas that are not quiet by one tick.
    private func tick() {
        journalIsFull = false
        while let replica = stalled.popLast() { schedule(replica) }
        syncLatency.tick(
            isSyncing: scheduler.hasRound(in: .partitions) || wal?.recording.isEmpty == false)
        journalLatency.tick(isSyncing: scheduler.hasRound(in: .journal))
        watchPeers()
        introducePeers()
        tellLosses()
        toldCount = 0
        tickDeposed()
        // Other voters may have been lost since a read was asked for.
        let urgent = copies.removeUrgent {
            replicas[$0.group]?.raft.isNeeded($0.request.to) ?? false
        }
        outputs += urgent.map { .read($0) }
        var quiet = false
        let grace = graceTicks
        for replica in awake {
            replica.raft.settings.graceTicks = grace
            call(replica) { $0.tick(into: &$1) }
            if replica.isQuiet {
                replica.isAwake = false
                quiet = true
            }
        }
        if quiet { awake.removeAll { !$0.isAwake } }
    }

    /// Begins new segments, removes old ones, and retries syncs that lacked disk space.
    private func keepHouse() {
        for replica in sortedReplicas {
            replica.log.ageProducers(
                at: now.milliseconds, recordedHorizon: recordedHorizon(of: replica))
            replica.log.limitProducers(by: commons.producers)
            do throws(LogError) {
                try replica.log.rollIfOld(now: now.wall)
            } catch {
                outputs.append(.event(replica, .housekeepingFailed(error)))
            }
            // A quiet replica has no tick that would notice it.
            if replica.log.failure != nil { call(replica) { $0.tellFailure(into: &$1) } }
        }
        // Also after a failed roll: retention is what makes room on a full disk.
        checkRetention()
        for replica in sortedReplicas where replica.log.needsBackgroundSync { schedule(replica) }
    }
}
