// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Faults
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
        inventory = Cordwood_V1_MirrorInventory(plan.inventory)
        groups = plan.inventory.groups.compactMap { group in
            let count = group.positions.count { $0.sourceOffset != nil }
            guard group.isSelected, count > 0 else { return nil }
            return .with {
                $0.id = group.id
                $0.partitions = Int32(clamping: count)
            }
        }
    }
}

extension Cordwood_V1_MirrorInventory {
    init(_ inventory: MirrorInventory) {
        self.init()
        groups = inventory.groups.map(Cordwood_V1_MirrorGroup.init)
        items = inventory.items.map { item in
            .with {
                $0.kind = item.kind.rawValue
                $0.name = item.name
                $0.consequence = item.consequence ?? ""
            }
        }
    }
}

extension Cordwood_V1_MirrorGroup {
    init(_ group: InventoryGroup) {
        self.init()
        id = group.id
        kind = group.kind.rawValue
        state = group.state.rawValue
        active = group.isActive
        consequences = group.consequences
        remedy = group.remedy ?? ""
        positions = group.positions.map { position in
            .with {
                $0.topic = position.topic
                $0.partition = position.partition
                $0.state = position.state.rawValue
                if let offset = position.sourceOffset { $0.sourceOffset = offset }
                if let offset = position.offset { $0.offset = offset }
            }
        }
    }
}

extension ConflictPolicy {
    init(_ request: Cordwood_V1_SyncMirrorRequest) throws(Fault) {
        guard !(request.overwrite && request.keep) else {
            throw Fault(.invalidArgument, "overwrite and keep exclude each other")
        }
        self = request.overwrite ? .overwrite : request.keep ? .keep : .report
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
        if let found = status.inventory { inventory = Cordwood_V1_MirrorInventory(found) }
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
        needsComparison = topic.needsComparison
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
        decidedGroups = synced.decidedGroups
        warnings = synced.warnings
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
    init(_ found: SourceAccessRules) {
        self.init()
        refused = found.refused
        lostDenyRules = Int32(clamping: found.lostDenialCount)
        rules = found.rules.map { rule in
            var message = Cordwood_V1_AccessRule(rule)
            if !rule.isForGroup { message.principal = Principal.typePrefix + rule.principal }
            return message
        }
    }
}
