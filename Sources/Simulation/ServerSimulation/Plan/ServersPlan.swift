// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Replication
internal import SimulationCore

/// The servers, settings and acts that a seed draws, with times in milliseconds.
struct ServersPlan {
    /// The most machines of a run.
    static let machinesMax = 7

    let serverCount: Int
    /// Whether the first server begins without a cluster, and when it founds one; `nil` for never.
    let isStandalone: Bool
    let foundingTime: Int64?
    /// The rack of each machine.
    let racks: [String]
    /// Whether the machines are configured with different topic defaults.
    let defaultsDiffer: Bool
    /// Whether topics may acknowledge records before they are synced.
    let relaxesDurability: Bool
    /// The highest feature level at the beginning; a rolling restart lifts the limit.
    let featureLevelMax: UInt16
    let metadataSnapshotBytes: Int
    let groupSnapshotBytes: Int
    let housekeeping: Int64
    /// The longest deferral of entries; a long one makes the slow clients count as a busy load.
    let deferral: Int64
    let leaderPause: Int64
    let replaceAfter: Int64
    /// The mean times of a message, of a sync, and until a thread wakes.
    let latency: Int64
    let syncTime: Int64
    let wakeTime: Int64
    /// The limit of each machine's constant clock error.
    let skewMax: Int64
    /// The mean pause of a client between two requests.
    let clientPause: Int64
    /// A time without acts and requests.
    let idle: Range<Int64>
    /// When the faults end.
    let duration: Int64
    /// Whether one link is cut after the cluster has come to rest.
    let probesCutLink: Bool
    /// Whether copies of servers are started then.
    let probesCopies: Bool
    /// Whether servers find each other by gossip too.
    let hasGossip: Bool
    let repairs: RepairPlan
    /// `nil` for servers without a write-ahead log.
    let wal: WALSettings?
    /// The numbers of log shards, of which each start of a server draws one.
    let shardCounts: [Int]
    /// Bounds that a long life reaches, often tiny.
    private(set) var limits = HistoryLimits()
    let journalSizeMax: UInt64
    /// `nil` for topics without compaction.
    let compaction: CompactionPlan?
    /// Whether transactional producers run beside the others.
    let hasTransactions: Bool
    /// Whether the members of a consumer group run.
    let hasGroups: Bool
    /// Whether the members of a share group run.
    let hasShares: Bool
    /// Whether the cluster mirrors a source.
    let hasMirror: Bool
    /// Whether an operator deletes records from the front of partitions.
    let trims: Bool
    /// `nil` for servers without a bucket.
    let remote: RemotePlan?
    let acts: [PlannedFault<ActKind>]

    init(_ random: inout SplitMix64, _ options: ServersOptions) {
        // A generator of its own leaves the other draws of a seed as they are.
        var aside = random
        aside = SplitMix64(seed: ~aside.next())
        let drawn = random.pick([1, 1, 2, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 6])
        let needsThree = options.damagesFiles == true || options.probesLiveness
        serverCount = options.serverCount ?? (needsThree ? max(drawn, 3) : drawn)
        isStandalone = random.happens(percent: serverCount == 1 ? 60 : 10)
        let busy = random.time(4000...16_000)
        foundingTime =
            isStandalone && (serverCount > 1 || random.happens(percent: 30))
            ? random.time(0...busy / 2) : nil
        racks =
            serverCount == 6 || random.happens(percent: 20)
            ? ["a", "a", "b", "b", "c", "c", "a"] : Array(repeating: "", count: Self.machinesMax)
        defaultsDiffer = random.happens(percent: 40)
        relaxesDurability = random.happens(percent: 20)
        featureLevelMax =
            random.happens(percent: 15) && !options.hasShares && !options.hasBucket
                && !options.hasMirror && !options.probesLiveness ? 3 : .max
        metadataSnapshotBytes = random.pick([512, 4096, 1 << 20])
        groupSnapshotBytes = random.pick([256, 1 << 20])
        housekeeping = random.pick([500, 1000, 5000])
        leaderPause = random.pick([2000, 60_000])
        replaceAfter = random.pick([3000, 600_000, 600_000])
        latency = random.pick([1, 2, 10])
        syncTime = random.pick([1, 3, 20])
        wakeTime = random.pick([0, 2, 8])
        skewMax = random.pick([0, 0, 300])
        clientPause = random.pick([150, 400, 1000])
        let pause = random.pick([0, 0, 0, 0, 0, 3000, 3000, 6000, 12_000, 35_000] as [Int64])
        let start = random.time(1000...busy)
        idle = start..<(start + pause)
        duration = busy + pause
        probesCutLink = random.happens(percent: 15)
        probesCopies = random.happens(percent: 8)
        hasGossip = random.happens(percent: 80)
        repairs = RepairPlan(&aside, serverCount: serverCount, damages: options.damagesFiles)
        acts = repairs.acts(
            with: Self.drawActs(&random, during: busy, around: idle), &aside, duration: duration)
        wal = options.hasWAL ?? aside.happens(percent: 70) ? Self.drawWAL(&aside) : nil
        shardCounts = options.shardCount.map { [$0] } ?? aside.pick([[1], [1, 2, 5]])
        let isOld = repairs.termsMax < TermHistory.termsMax && aside.happens(percent: 50)
        limits.termsMax = repairs.termsMax
        if isOld { limits.configurationsMax = 3 }
        journalSizeMax = isOld ? 8 << 10 : HardStateJournal.sizeMax
        compaction = options.compacts ?? aside.happens(percent: 25) ? CompactionPlan(&aside) : nil
        hasTransactions = options.hasTransactions ?? aside.happens(percent: 30)
        (hasGroups, hasShares, hasMirror) = (
            options.hasGroups, options.hasShares, options.hasMirror
        )
        trims = aside.happens(percent: repairs.damagesFiles ? 50 : 10)
        remote =
            options.hasBucket
            ? RemotePlan(
                &aside, duration: duration, isCopied: probesCopies,
                losesObjects: options.losesObjects) : nil
        deferral = aside.pick([5, 40, 150])
    }

    var hasMembers: Bool { hasGroups || hasShares }

    /// Limits so small that each is reached.
    private static func drawWAL(_ random: inout SplitMix64) -> WALSettings {
        var settings = WALSettings(size: WALSettings.sizes.lowerBound)
        settings.fileSize = random.pick([16, 64]) << 10
        settings.fileCountMax = random.pick([2, 4, 16])
        settings.recordSizeMax = random.pick([256, 2048])
        settings.flushMilliseconds = random.pick([500, 20_000])
        settings.ageMilliseconds = random.pick([3000, 600_000])
        return settings
    }

    /// A client's delay, extended to the end of the idle time if it ends within that.
    func delay(_ delay: Int64, from now: Int64) -> Int64 {
        idle.contains(now + delay) ? idle.upperBound - now : delay
    }

    /// Each seed has only some kinds of acts, so that no kind always hides another.
    private static func drawActs(
        _ random: inout SplitMix64, during busy: Int64, around idle: Range<Int64>
    ) -> [PlannedFault<ActKind>] {
        let share = random.pick([25, 45, 70])
        let acts = PlannedFault<ActKind>.draw(&random, duration: busy, countMax: 400) {
            kind, random in
            guard kind != .damage else { return nil }
            return random.happens(percent: share) ? kind.interval / random.pick([1, 1, 3]) : nil
        }
        return acts.map { act in
            var act = act
            if act.time >= idle.lowerBound { act.time += Int64(idle.count) }
            return act
        }
    }
}
