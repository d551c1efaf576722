// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import LogAPI
internal import Meters
internal import Records
internal import SwiftProtobuf

extension Cordwood_V1_ServerFigures {
    /// The figures of this server.
    init(of broker: Broker) async {
        self.init()
        let process = ProcessStats.now
        let (requests, failures) = broker.requests.counts
        server = Int32(clamping: broker.serverNumber)
        name = broker.nodeID
        timeMs = broker.time.rawValue
        uptimeMs = Int64(broker.meters.uptimeSeconds * 1000)
        self.requests = UInt64(requests)
        failedRequests = UInt64(failures)
        connections = Int32(clamping: broker.clients.connectionCounts.reduce(0) { $0 + $1.count })
        memoryBytes = process.residentBytes
        memoryLimitBytes = UInt64(broker.memory.settings.limit)
        budgets = broker.limits.budgets.map { budget in
            .with {
                $0.setting = budget.setting
                $0.sizeBytes = UInt64(budget.size)
                $0.usedBytes = UInt64(budget.used)
                $0.waiting = Int32(clamping: budget.waitingCount)
            }
        }
        cpuMs = UInt64(process.processorSeconds * 1000)
        disk =
            switch broker.diskState {
            case .ok: "ok"
            case .low: "low"
            case .critical: "full"
            }
        do throws(Fault) {
            let space = try await broker.space()
            diskFreeBytes = space.free
            diskTotalBytes = space.total
        } catch {
            // The sizes stay 0, which means unknown.
        }
        let meters = broker.meters
        durations = [
            ("produce", meters.produce), ("queue", meters.stages.queue),
            ("append", meters.stages.append), ("sync", meters.stages.sync),
            ("replicate", meters.stages.replicate), ("answer", meters.stages.answer),
            ("consume", broker.requests.kind("Fetch", .kafka).durations),
        ].map { Cordwood_V1_Durations($0, $1.counts) }
        topics = broker.topicFigures.map(Cordwood_V1_TopicFigures.init)
        // Keyed by bytes, because `String` equality would merge two spellings of a group's id.
        var indexes: [[[UInt8]]: Int] = [:]
        for lag in await broker.groupLags() {
            let key = [Array(lag.group.utf8), Array(lag.topic.utf8)]
            let index = indexes[key] ?? groups.count
            if index == groups.count {
                indexes[key] = index
                groups.append(
                    .with {
                        $0.group = lag.group
                        $0.topic = lag.topic
                    })
            }
            groups[index].partitions += 1
            groups[index].lagRecords += lag.lagRecords
            groups[index].lagMs = max(groups[index].lagMs, lag.lagMilliseconds)
        }
    }
}

extension Cordwood_V1_Durations {
    fileprivate init(_ name: String, _ durations: HistogramCounts) {
        self.init()
        self.name = name
        count = durations.count
        sumSeconds = durations.sum
        counts = durations.filled.map { bucket in
            .with {
                $0.upToSeconds = bucket.bound
                $0.count = bucket.count
            }
        }
    }
}

extension Cordwood_V1_TopicFigures {
    fileprivate init(_ stats: TopicFigures) {
        self.init()
        topic = stats.topic
        recordsIn = UInt64(stats.recordsIn)
        bytesIn = UInt64(stats.bytesIn)
        recordsOut = UInt64(stats.recordsOut)
        bytesOut = UInt64(stats.bytesOut)
        batchesIn = UInt64(stats.batchesIn)
        produceSeconds = stats.produceSeconds
    }
}

extension Cordwood_V1_PartitionStorage {
    /// The storage of a partition that a server leads.
    init(_ storage: PartitionStorage, at server: UInt32) {
        self.init()
        partition = Int32(clamping: storage.number)
        leader = Int32(clamping: server)
        term = Int64(clamping: storage.term.rawValue)
        logStartOffset = storage.logStartOffset.rawValue
        highWatermark = storage.highWatermark.rawValue
        segments = storage.segments.map(Cordwood_V1_SegmentDescription.init)
        let own = Cordwood_V1_ReplicaDescription.with {
            $0.server = Int32(clamping: server)
            $0.role = "leader"
            $0.endOffset = storage.highWatermark.rawValue
            $0.inSync = true
        }
        let end = storage.highWatermark.rawValue
        replicas =
            [own]
            + storage.followers.sorted { $0.server < $1.server }.map { follower in
                .with {
                    $0.server = Int32(clamping: follower.server)
                    $0.role = follower.isVoter ? "follower" : "learner"
                    $0.lagRecords = min(end, Int64(clamping: follower.missingCount))
                    $0.endOffset = end - $0.lagRecords
                    $0.inSync = follower.isInSync
                }
            }
    }
}

extension Cordwood_V1_SegmentDescription {
    fileprivate init(_ segment: SegmentStorage) {
        self.init()
        baseOffset = segment.baseOffset.rawValue
        endOffset = segment.endOffset.rawValue
        sizeBytes = segment.size
        cleaned = segment.isCleaned
        if segment.maxTimestamp > .none { lastTimeMs = segment.maxTimestamp.rawValue }
        if let time = segment.removalTime { removalTimeMs = time.rawValue }
        if let bytes = segment.bytesUntilRemoval { bytesUntilRemoval = bytes }
    }
}
