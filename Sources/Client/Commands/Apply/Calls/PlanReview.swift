// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import CordwoodClient
internal import LogAPI

/// A plan after the server has checked it, with the records that its steps delete.
struct PlanReview {
    private typealias Row = (summary: ClusterChange.Summary, losses: [String])

    private var rows: [Row] = []
    /// The server's warnings about new access rules.
    private(set) var warnings: [String] = []
    /// Whether the server has confirmed that the caller can change access rules.
    private var hasCheckedRules = false

    /// Has the server check each step that it can check in advance; changes nothing.
    init(of plan: ClusterPlan, in cluster: ClusterSnapshot, _ client: CordwoodClient) async throws {
        var configured: Set<String> = []
        for step in plan.steps {
            var losses: [String] = []
            do {
                switch step.change {
                case .configureTopic(let name, let change, let pinned):
                    configured.insert(name)
                    losses = try await Self.losses(
                        of: change.request(for: name, pinning: pinned), client)
                case .configureTopicDefaults(let change):
                    // These topics have their new settings by then.
                    losses = try await Self.losses(
                        of: change.request(for: nil), except: configured, client)
                case .createTopic(let name, let partitions, let change):
                    try await client.createTopic(
                        name, partitions: partitions, settings: change.set, validateOnly: true)
                case .deleteTopic(let name, _):
                    losses = ["deletes \(cluster.topics[name]?.records ?? "its records")."]
                case .addRules(let rules): try await check(rules, client)
                case .removeRule, .setAccessMode: try await checkMayChangeRules(client)
                case .unpinSettings, .addPartitions, .configureGroup, .configureSubject,
                    .registerSchema, .deleteSubject, .setQuotas:
                    break
                }
            } catch {
                throw step.locating(error)
            }
            rows += step.change.summaries.map { ($0, losses) }
        }
    }

    /// The number of changes, as they are shown.
    var count: Int { rows.count }

    /// Whether the plan removes an item or deletes records.
    var deletes: Bool { rows.contains { $0.summary.action == .delete || !$0.losses.isEmpty } }

    func text(as format: OutputFormat) -> String {
        guard format == .table else { return Listing(rows.map(Self.fields)).text(as: format) }
        return HumanText.lines(
            rows.flatMap { summary, losses -> [String?] in
                let sign =
                    switch summary.action {
                    case .create: "+"
                    case .change: "~"
                    case .delete: "-"
                    }
                return ["\(sign) \(summary.item)"] + summary.details.map { "    \($0)" }
                    + losses.map { "    ! \($0)" }
            })
    }

    private static func fields(of row: Row) -> [Listing.Field] {
        [
            .text("action", row.summary.action.rawValue), .text("kind", row.summary.kind),
            .text("name", row.summary.name), .hidden("details", .texts(row.summary.details)),
            .hidden("losses", .texts(row.losses)),
        ]
    }

    private static func losses(
        of request: SettingsQuestion, except topics: Set<String> = [], _ client: CordwoodClient
    ) async throws -> [String] {
        let removals = try await client.previewSettings(
            of: request.topic, set: request.set, reset: request.reset)
        guard let removals else {
            return request.mayDeleteRecords ? [SettingsQuestion.unknownEffect] : []
        }
        return removals.filter { !topics.contains($0.topic) }.map(SettingsQuestion.line)
    }

    private mutating func check(_ rules: [AccessRule], _ client: CordwoodClient) async throws {
        var request = Cordwood_V1_PreviewAccessRulesRequest()
        request.rules = rules.map(Cordwood_V1_AccessRule.init)
        warnings += try await client.readIfImplemented(request)?.warnings ?? []
        hasCheckedRules = true
    }

    private mutating func checkMayChangeRules(_ client: CordwoodClient) async throws {
        if !hasCheckedRules { try await check([], client) }
    }
}

extension SettingsChange {
    /// The values and the names to send for a topic, or for `nil` the defaults.
    func request(for topic: String?, pinning pinned: [String: String] = [:]) -> SettingsQuestion {
        SettingsQuestion(
            topic: topic, set: set.merging(pinned) { $1 }, reset: reset.filter { pinned[$0] == nil }
        )
    }
}

extension ClusterPlan.Step {
    /// An error of the server with the step's line and item before its message.
    func locating(_ error: any Error) -> any Error {
        guard var error = error as? CordwoodError else { return error }
        let summaries = change.summaries
        let place = [source, summaries.count == 1 ? summaries[0].item : ""].filter { !$0.isEmpty }
        error.message = (place + [error.message]).joined(separator: ": ")
        return error
    }
}
