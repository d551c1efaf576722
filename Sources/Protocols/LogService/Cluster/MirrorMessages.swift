// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import LogAPI
internal import MirrorCore
internal import SwiftProtobuf

extension MirroredTopic.Phase {
    /// The phase in the API, where sealing is a part of promoting.
    var word: String {
        switch self {
        case .copying: "copying"
        case .promoting, .sealing: "promoting"
        case .promoted: "promoted"
        }
    }
}

extension Cordwood_V1_AddMirrorResponse {
    init(_ plan: MirrorPlan) {
        self.init()
        clusterID = plan.clusterID
        bytesPerSecond = plan.bytesPerSecond
        missingRights = plan.missingRights
        warnings = plan.warnings
        if let time = plan.seconds { seconds = time }
        topics = plan.topics.map { topic in
            .with {
                $0.name = topic.name
                $0.refusedSettings = topic.refusedSettings
                $0.partitions = Int32(clamping: topic.partitionCount)
                if let count = topic.offsetCount { $0.offsets = count }
                if let bytes = topic.bytes { $0.bytes = bytes }
                if let obstacle = topic.skipReason { $0.obstacle = obstacle }
            }
        }
        groups = plan.groups.map { group in
            .with {
                $0.id = group.id
                $0.partitions = Int32(clamping: group.partitionCount)
            }
        }
    }
}

extension Cordwood_V1_MirrorProgress {
    init(_ status: MirrorStatus) {
        self.init()
        let mirror = status.mirror
        name = mirror.name
        clusterID = mirror.clusterID
        paused = mirror.isPaused
        topicPatterns = mirror.topics
        groupPatterns = mirror.groups
        if let time = mirror.startTime { startTimeMs = time }
        failures = status.failures
        groups = Int32(clamping: status.groupCount)
        if let age = status.importAge { importAgeMs = age }
        skipped = status.skipped.map { entry in .with { ($0.topic, $0.reason) = entry } }
        topics = status.topics.map(Cordwood_V1_MirrorTopic.init)
    }
}

extension Cordwood_V1_MirrorTopic {
    init(_ topic: MirrorStatus.Topic) {
        self.init()
        name = topic.name
        phase = topic.phase.word
        refusedSettings = topic.refusedSettings
        sourceSurplus = topic.sourceSurplus
        warnings = topic.warnings
        partitions = topic.partitions.map(Cordwood_V1_MirrorPartition.init)
    }
}

extension Cordwood_V1_MirrorPartition {
    init(_ found: MirrorStatus.Partition) {
        self.init()
        partition = Int32(clamping: found.number)
        state = found.state.rawValue
        reason = found.reason
        start = found.start
        end = found.end
        lagMs = found.lagMilliseconds
        if let server = found.leader { leader = Int32(clamping: server) }
        if let offset = found.sourceEnd { sourceEnd = offset }
        if let lag = found.lagOffsets { lagOffsets = lag }
        guard !found.missed.isEmpty else { return }
        missed = .with {
            $0.first = found.missed.lowerBound
            $0.end = found.missed.upperBound
        }
    }
}

extension Cordwood_V1_SyncMirrorResponse {
    init(_ synced: MirrorCommands.OffsetImportResult) {
        self.init()
        activeGroups = synced.activeGroups
        offsets = synced.offsets.map { entry in
            .with {
                $0.group = entry.group
                $0.topic = entry.topic
                $0.partition = Int32(clamping: entry.partition)
                $0.offset = entry.offset
                $0.imported = entry.isImported
            }
        }
    }
}

extension Cordwood_V1_ListMirrorRulesResponse {
    init(_ found: MirrorCommands.SourceAccessRules) {
        self.init()
        refused = found.refused
        rules = found.rules.map { rule in
            var message = Cordwood_V1_AccessRule(rule)
            if !rule.isForGroup { message.principal = Principal.typePrefix + rule.principal }
            return message
        }
    }
}
