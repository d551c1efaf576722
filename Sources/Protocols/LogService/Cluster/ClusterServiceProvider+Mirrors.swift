// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import MirrorCore
internal import MirrorRuntime
internal import Records
internal import SwiftProtobuf

extension ClusterServiceProvider {
    /// Returns the broker, for a change that the audit records.
    private func broker(
        for change: AuditChange, _ metadata: Metadata, _ context: ServerContext
    ) throws(Fault) -> Broker {
        try serviceContext.scope(of: metadata, context).recording(change).broker(for: .alter)
    }

    func addMirror(
        request: ServerRequest<Cordwood_V1_AddMirrorRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_AddMirrorResponse> {
        try await answer {
            let message = request.message
            let startTime = message.hasStartTimeMs ? message.startTimeMs : nil
            let change = AuditChange(
                "add mirror \(message.name)" + Self.clause("of topics", message.topics)
                    + Self.clause("and groups", message.groups)
                    + (startTime.map { " from time \($0)" } ?? "")
            ).dryRun(message.dryRun)
            let plan = try await broker(for: change, request.metadata, context).operateMirrors {
                $0.add(
                    message.name, topics: message.topics, groups: message.groups,
                    startTime: startTime, isDryRun: message.dryRun, then: $1)
            }
            return Cordwood_V1_AddMirrorResponse(plan)
        }
    }

    func listMirrors(
        request: ServerRequest<Cordwood_V1_ListMirrorsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListMirrorsResponse> {
        try await answer {
            let name = request.message.name.isEmpty ? nil : request.message.name
            let mirrors =
                if request.message.inventory {
                    try await broker(for: .alter, request.metadata, context)
                        .operateMirrors { $0.statusWithInventory(of: name, then: $1) }
                } else {
                    try await broker(for: .describe, request.metadata, context)
                        .operateMirrors { $0.status(of: name, then: $1) }
                }
            return .with { $0.mirrors = mirrors.map(Cordwood_V1_MirrorProgress.init) }
        }
    }

    func pauseMirror(
        request: ServerRequest<Cordwood_V1_PauseMirrorRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_PauseMirrorResponse> {
        try await answer {
            let name = request.message.name
            try await broker(for: AuditChange("pause mirror \(name)"), request.metadata, context)
                .operateMirrors { $0.pause(name, then: $1) }
            return Cordwood_V1_PauseMirrorResponse()
        }
    }

    func resumeMirror(
        request: ServerRequest<Cordwood_V1_ResumeMirrorRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ResumeMirrorResponse> {
        try await answer {
            let name = request.message.name
            let accepts = request.message.accept
            let change = AuditChange("resume mirror \(name)" + (accepts ? ", accept losses" : ""))
            try await broker(for: change, request.metadata, context)
                .operateMirrors { $0.resume(name, acceptsLoss: accepts, then: $1) }
            return Cordwood_V1_ResumeMirrorResponse()
        }
    }

    func removeMirror(
        request: ServerRequest<Cordwood_V1_RemoveMirrorRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_RemoveMirrorResponse> {
        try await answer {
            let name = request.message.name
            let confirmed = request.message.confirmedTopics
            guard request.message.deleteTopics else {
                try await broker(
                    for: AuditChange("remove mirror \(name)"), request.metadata, context
                )
                .operateMirrors { $0.remove(name, then: $1) }
                return Cordwood_V1_RemoveMirrorResponse()
            }
            let deleted = try await serviceContext.scope(of: request.metadata, context)
                .abandonMirror(name, confirmed: confirmed.isEmpty ? nil : Set(confirmed))
            return Cordwood_V1_RemoveMirrorResponse.with { $0.deletedTopics = deleted }
        }
    }

    func syncMirror(
        request: ServerRequest<Cordwood_V1_SyncMirrorRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_SyncMirrorResponse> {
        try await answer {
            let name = request.message.name
            let groups = request.message.groups
            let policy = try ConflictPolicy(request.message)
            let change = AuditChange(
                "sync mirror \(name)" + Self.clause("for groups", groups)
                    + (policy == .report ? "" : ", \(policy) positions"))
            let synced = try await broker(for: change, request.metadata, context)
                .operateMirrors { $0.importOffsets(name, groups: groups, policy: policy, then: $1) }
            return Cordwood_V1_SyncMirrorResponse(synced)
        }
    }

    func promoteTopics(
        request: ServerRequest<Cordwood_V1_PromoteTopicsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_PromoteTopicsResponse> {
        try await answer {
            let message = request.message
            let change = AuditChange(
                "promote" + (message.force ? " by force with gap \(message.gap)" : "")
                    + Self.clause("topics", message.topics)
            ).dryRun(message.dryRun)
            let ends = Dictionary(message.comparisons.map { ($0.topic, $0.ends) }) { first, _ in
                first
            }
            let result = try await broker(for: change, request.metadata, context).operateMirrors {
                $0.promote(
                    message.topics, isForced: message.force, gap: message.gap, comparedEnds: ends,
                    isDryRun: message.dryRun, then: $1)
            }
            return .with {
                $0.topics = result.topics.map(Cordwood_V1_MirrorTopic.init)
                $0.warnings = result.warnings
            }
        }
    }

    func listMirrorRules(
        request: ServerRequest<Cordwood_V1_ListMirrorRulesRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListMirrorRulesResponse> {
        try await answer {
            let name = request.message.name
            let broker = try broker(for: .alter, request.metadata, context)
            let review = broker.ruleReview()
            let rules = try await broker.operateMirrors {
                $0.readAccessRules(of: name, review: review, then: $1)
            }
            return Cordwood_V1_ListMirrorRulesResponse(rules)
        }
    }

    func describeMirrorSource(
        request: ServerRequest<Cordwood_V1_DescribeMirrorSourceRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DescribeMirrorSourceResponse> {
        try await answer {
            let found = try await serviceContext.scope(of: request.metadata, context)
                .readSource(of: request.message.topic) { $0.describe(then: $1) }
            return .with {
                $0.partitions = Int32(clamping: found.partitionCount)
                $0.compacted = found.isCompacted
                $0.promotionEnds = found.promotionEnds ?? []
            }
        }
    }

    func readMirrorSource(
        request: ServerRequest<Cordwood_V1_ReadMirrorSourceRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ReadMirrorSourceResponse> {
        try await answer {
            let message = request.message
            let found = try await serviceContext.scope(of: request.metadata, context)
                .readSource(of: message.topic) {
                    $0.read(partition: message.partition, from: Offset(message.offset), then: $1)
                }
            return .with {
                $0.start = found.start.rawValue
                $0.end = found.end.rawValue
                $0.next = found.next.rawValue
                $0.batchBytes = found.bytes
            }
        }
    }

    /// A part of an audit record; empty without patterns.
    private static func clause(_ title: String, _ patterns: [String]) -> String {
        patterns.isEmpty ? "" : " \(title) \(patterns.joined(separator: ", "))"
    }
}
