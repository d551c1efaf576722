// SPDX-License-Identifier: Apache-2.0

internal import GroupCore

/// A deliberate bug in the coordinator that the simulator must find.
public enum GroupSabotage: String, Sendable, CaseIterable {
    /// All generations have the same number.
    case keepsGeneration
    /// Commits are accepted from any member and generation.
    case takesAnyCommit
    /// Appends count as durable when they begin.
    case answersBeforeDurable
    /// A static member's old member id remains valid.
    case forgetsFencing
    /// Heartbeats do not extend a session.
    case ignoresHeartbeats
    /// Timeouts never expire, so silent members stay.
    case ignoresTime
    /// Each member receives the leader's assignment.
    case givesAllToEach
    /// Some records are not written but reported as durable.
    case losesRecords
    /// Tombstones are not written.
    case skipsTombstones
    /// Records are replayed in reverse order.
    case replaysBackwards
    /// A starting coordinator ignores the offsets in its log.
    case replaysNoOffsets
    /// A heartbeat with an old epoch can release partitions.
    case trustsLateHeartbeats
    /// A member that never revokes stays in its group.
    case ignoresRebalanceTimeout
    /// A transaction can commit with an old epoch for a partition that its member has lost.
    case takesAnyEpoch
    /// A transaction cannot commit with an old epoch for a partition that its member has kept.
    case requiresExactEpoch
    /// A new coordinator takes its server's topics for current.
    case trustsStaleTopics
}

/// The coordinator under test, whose requests and replies a sabotage may alter.
struct SabotagedCoordinator {
    private(set) var core: GroupCore
    private let sabotage: GroupSabotage?
    /// The groups of requests whose replies will be altered.
    private var groups: [RequestID: String] = [:]
    /// The latest assignment of each group's leader.
    private var leaderAssignments: [String: [UInt8]] = [:]

    /// Creates a coordinator and replays the log's records.
    init(
        _ settings: GroupSettings, seed: UInt64, replaying records: [GroupRecord],
        at time: GroupTime,
        _ sabotage: GroupSabotage?
    ) {
        self.sabotage = sabotage
        core = GroupCore(settings: settings, seed: seed)
        var records = records
        switch sabotage {
        case .replaysBackwards: records.reverse()
        case .replaysNoOffsets:
            records.removeAll { if case .offset = $0 { true } else { false } }
        default: break
        }
        for record in records { core.replay(record) }
        core.finishReplay(at: time)
    }

    mutating func receive(_ input: GroupCore.Input, into effects: inout [GroupCore.Effect]) {
        switch (sabotage, input) {
        case (.ignoresTime?, .tick): return
        case (.ignoresHeartbeats?, .request(_, .heartbeat, _)):
            // Reply from a copy, whose state is discarded.
            var copy = core
            return copy.receive(input, into: &effects)
        case (_, .request(let id, let request, let time)):
            let changed = change(request, id)
            core.receive(.request(id, changed, at: time), into: &effects)
        default: core.receive(input, into: &effects)
        }
        guard sabotage == .keepsGeneration || sabotage == .givesAllToEach else { return }
        for index in effects.indices {
            if case .answer(let id, let response) = effects[index] {
                effects[index] = .answer(id, change(response, id))
            }
        }
    }

    private mutating func change(_ request: GroupRequest, _ id: RequestID) -> GroupRequest {
        switch (sabotage, request) {
        case (.takesAnyCommit?, .offsetCommit(var commit)):
            guard let group = core.overview(of: commit.groupID) else { return request }
            commit.generation = group.members.isEmpty ? -1 : group.generation
            commit.memberID = group.members.first?.memberID ?? ""
            commit.instanceID = nil
            return .offsetCommit(commit)
        case (.forgetsFencing?, .offsetCommit(var commit)):
            commit.memberID = current(commit.groupID, commit.instanceID) ?? commit.memberID
            return .offsetCommit(commit)
        case (.forgetsFencing?, .heartbeat(var beat)):
            beat.memberID = current(beat.groupID, beat.instanceID) ?? beat.memberID
            return .heartbeat(beat)
        case (.keepsGeneration?, .syncGroup(var sync)):
            sync.generation = core.overview(of: sync.groupID)?.generation ?? sync.generation
            groups[id] = sync.groupID
            return .syncGroup(sync)
        case (.keepsGeneration?, .heartbeat(var beat)):
            beat.generation = core.overview(of: beat.groupID)?.generation ?? beat.generation
            return .heartbeat(beat)
        case (.givesAllToEach?, .syncGroup(let sync)):
            groups[id] = sync.groupID
            if let first = sync.assignments.first {
                leaderAssignments[sync.groupID] = first.assignment
            }
            return request
        default: return request
        }
    }

    private func current(_ group: String, _ instanceID: String?) -> String? {
        guard let instanceID else { return nil }
        return core.overview(of: group)?.members.first { $0.instanceID == instanceID }?.memberID
    }

    private mutating func change(_ response: GroupResponse, _ id: RequestID) -> GroupResponse {
        switch (sabotage, response) {
        case (.keepsGeneration?, .joinGroup(var answer)):
            if answer.generation > 0 { answer.generation = 1 }
            return .joinGroup(answer)
        case (.givesAllToEach?, .syncGroup(var answer)):
            guard answer.error == nil, let group = groups[id] else { return response }
            answer.assignment = leaderAssignments[group] ?? answer.assignment
            return .syncGroup(answer)
        default: return response
        }
    }
}
