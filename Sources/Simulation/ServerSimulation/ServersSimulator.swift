// SPDX-License-Identifier: Apache-2.0

public import SimulationCore

/// The options of a run.
public struct ServersOptions: RunOptions {
    /// The number of servers at the beginning; 1 to 6, drawn from the seed, if `nil`.
    public var serverCount: Int?
    /// Whether the servers have a write-ahead log; drawn from the seed if `nil`.
    public var hasWAL: Bool?
    /// Whether files are damaged, which takes three servers; drawn from the seed if `nil`.
    public var damagesFiles: Bool?
    /// The log shards of each server; 1, 2 or 5, drawn from the seed, if `nil`.
    public var shardCount: Int?
    /// Whether topics are compacted; drawn from the seed if `nil`.
    public var compacts: Bool?
    /// Whether transactional producers run; drawn from the seed if `nil`.
    public var hasTransactions: Bool?
    /// Whether the members of a consumer group run.
    public var hasGroups = false
    /// Whether the members of a share group run.
    public var hasShares = false
    /// Whether syncs of stores often lack room, so that logs are reopened.
    package var hasShortages = false
    /// Whether a power cut is noticed only when the keepalive of each connection times out.
    package var waitsForKeepalive = false
    /// Whether the servers have a bucket, for tiering and restore points.
    package var hasBucket = false
    /// Whether that bucket loses objects; drawn from the seed if `nil`.
    package var losesObjects: Bool?
    /// Whether the cluster mirrors a faulty source, and promotes its topics.
    package var hasMirror = false
    /// Whether the run ends with a fault that lasts, under which all requests must be served.
    package var probesLiveness = false
    public var profileName: String? { nil }
    public var leftOut: [Int] = []
    public var report: (@Sendable (String) -> Void)?
    public var reportFrom: UInt64 = 0

    public init() {}
}

/// A path that the seeds should reach.
public enum ServersMark: UInt8, CaseIterable, Sendable {
    case standalone, grownFromStandalone, groupsMoved, fiveVoters, racksSpread
    case crashInFileCall, startFailed, startedBehind, handedOver, diskWasFull, logReopened
    case metadataSnapshot, snapshotInstalled, groupSnapshot, levelHeld, levelReleased
    case settingChanged, concurrentSettings, defaultsChanged, recordsExpired, duplicateBatch
    case topicRecreated, partitionsAdded, replicaMoved, balanced, folderRemoved
    case maintenance, serverRemoved, placeTakenOver, recovered, recordsLost, metadataLost
    case lostServerReturned, leaderRelayed, linkCutSurvived, allQuiet, offsetsLoaded
    case strangerDismissed, removalTold, copiesRefused
    case damagedWhileRunning, damagedAfterKill, damagedAfterStop, leaderDamaged, followerDamaged
    case metadataDamaged, groupLogDamaged, rangeRepaired, replicaRebuilt, metadataRebuilt
    case storeReplaced, healthProbed
    case walBatch, walFlush, walReplayed, walFailed, walDamaged
    case shardCountChanged, shardHung, entriesDeferred
    case recordSuperseded, tombstonePurged
    case transactionCommitted, transactionAborted, transactionTimedOut, producerFenced
    case delayedEndRefused, transactionOffsetsChecked, orphanEnded
    case stopsTookTurns
    case partitionRevoked, sessionExpired, rebalanceTimedOut, mixedGroup
    case memberCommitted, commitFenced
    case pairDamaged, diskRolledBack, damageRefused, purgeMissed, recordsTrimmed
    case lockRenewed, lockExpired, lockMoved, gapAcknowledged
    case shareGroupReset, shareResumed, shareOffsetReused, lateShareWriteFenced
    case deadLetterCopied, deadLettersBlocked, deadLettersInherited
    case segmentEvicted, manifestPaged, uploadFenced, lateObjectWrite, wrongBucketNamed
    case pointKept, objectSwept, bucketDisputed, recoveredFromBucket
    case restoreBegun, restoreInterrupted, clusterRestored, restoredOutputChecked, heirRestored
    case offsetImported, mirrorMissed, mirrorDiverged, mirrorStale, mirrorOvertaken
    case mirrorPromoted, promotionForced, positionChecked, positionInherited, conflictResolved
    case lateTrialChecked
    case segmentLost, tailLost, pageLost, manifestLost, pointLost, identityLost
    case bucketEmptied, writeDropped, lastCopyDestroyed, lossReported, lostRecordsGivenUp
    case restoreRefused, restoreHalted, restoreSkipped, recoveredWithoutBucket
    case identityPutBack
}

/// The result of a run.
public struct ServersReport: RunReport {
    /// A digest of all events and disks; the same seed gives the same digest in any process.
    public var digest: UInt64 = 0
    public var events: UInt64 = 0
    /// The simulated duration, in milliseconds.
    public var time: Int64 = 0
    /// The numbers of acknowledged records, offset commits and administrative requests.
    public var records = 0
    public var commits = 0
    public var changes = 0
    /// The number of transactions whose commit was acknowledged.
    public var transactions = 0
    /// The number of deliveries to share consumers.
    public var deliveries = 0
    public var marks = MarkSet<ServersMark>()

    public init() {}

    public mutating func add(_ other: ServersReport) {
        digest.mix(other.digest)
        events += other.events
        time += other.time
        records += other.records
        commits += other.commits
        changes += other.changes
        transactions += other.transactions
        deliveries += other.deliveries
        marks.formUnion(other.marks)
    }
}

/// Runs simulated clusters of whole servers.
public enum ServersSimulator: SeededSimulator {
    public static func run(
        seed: UInt64, _ options: ServersOptions
    ) throws(RunFailure) -> ServersReport {
        try ServersRun(seed: seed, options: options).run()
    }

    /// Compares the words of the messages that have no digits: other words are another bug.
    public static func areAlike(_ one: RunFailure, _ other: RunFailure) -> Bool {
        func words(_ failure: RunFailure) -> [Substring] {
            failure.message.split(separator: " ").filter { !$0.contains(where: \.isNumber) }
        }
        return words(one) == words(other)
    }
}
