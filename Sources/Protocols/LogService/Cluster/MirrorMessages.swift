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
        (clusterID, bytesPerSecond) = (plan.clusterID, plan.bytesPerSecond)
        (missingRights, warnings) = (plan.missingRights, plan.warnings)
        if let time = plan.seconds { seconds = time }
        topics = plan.topics.map { topic in
            .with {
                ($0.name, $0.refusedSettings) = (topic.name, topic.refusedSettings)
                $0.partitions = Int32(clamping: topic.partitionCount)
                if let count = topic.offsetCount { $0.offsets = count }
                if let bytes = topic.bytes { $0.bytes = bytes }
                if let obstacle = topic.obstacle { $0.obstacle = obstacle }
            }
        }
        groups = plan.groups.map { group in
            .with { ($0.id, $0.partitions) = (group.id, Int32(clamping: group.partitionCount)) }
        }
    }
}

extension Cordwood_V1_MirrorProgress {
    init(_ status: MirrorStatus) {
        self.init()
        let mirror = status.mirror
        (name, clusterID, paused) = (mirror.name, mirror.clusterID, mirror.isPaused)
        (topicPatterns, groupPatterns) = (mirror.topics, mirror.groups)
        (failures, groups) = (status.failures, Int32(clamping: status.groupCount))
        if let age = status.importAge { importAgeMs = age }
        skipped = status.skipped.map { entry in .with { ($0.topic, $0.reason) = entry } }
        topics = status.topics.map(Cordwood_V1_MirrorTopic.init)
    }
}

extension Cordwood_V1_MirrorTopic {
    init(_ topic: MirrorStatus.Topic) {
        self.init()
        (name, phase) = (topic.name, topic.phase.word)
        (refusedSettings, sourceSurplus) = (topic.refusedSettings, topic.sourceSurplus)
        partitions = topic.partitions.map(Cordwood_V1_MirrorPartition.init)
    }
}

extension Cordwood_V1_MirrorPartition {
    init(_ found: MirrorStatus.Partition) {
        self.init()
        partition = Int32(clamping: found.number)
        (state, reason) = (found.state.rawValue, found.reason)
        (start, end, lagMs) = (found.start, found.end, found.lagMilliseconds)
        if let server = found.leader { leader = Int32(clamping: server) }
        if let offset = found.sourceEnd { sourceEnd = offset }
        if let lag = found.lagOffsets { lagOffsets = lag }
        guard !found.missed.isEmpty else { return }
        missed = .with { ($0.first, $0.end) = (found.missed.lowerBound, found.missed.upperBound) }
    }
}

extension Cordwood_V1_SyncMirrorResponse {
    init(_ synced: MirrorCommands.Synced) {
        self.init()
        activeGroups = synced.activeGroups
        offsets = synced.offsets.map { entry in
            .with {
                ($0.group, $0.topic) = (entry.group, entry.topic)
                $0.partition = Int32(clamping: entry.partition)
                ($0.offset, $0.imported) = (entry.offset, entry.isImported)
            }
        }
    }
}

extension Cordwood_V1_ListMirrorRulesResponse {
    init(_ found: MirrorCommands.Rules) {
        self.init()
        refused = found.refused
        rules = found.rules.map { rule in
            var message = Cordwood_V1_AccessRule(rule)
            if !rule.isForGroup { message.principal = Principal.typePrefix + rule.principal }
            return message
        }
    }
}
