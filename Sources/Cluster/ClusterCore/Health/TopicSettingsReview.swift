// SPDX-License-Identifier: Apache-2.0

public import Faults

/// Compares the topic defaults of the servers with each other and with the cluster's, and finds
/// stored settings that cannot be applied.
public struct TopicSettingsReview: Sendable {
    private let survey: ClusterSurvey
    /// The configured defaults of the servers that have reported them, ascending by server.
    private let configured: [(server: UInt32, entries: [TopicOverride])]

    /// Reviews the reports of a survey.
    public init(of survey: ClusterSurvey) {
        self.survey = survey
        configured = survey.numbers.compactMap { server in
            survey.report(of: server)?.topicDefaults.map { (server, TopicDefaults.completed($0)) }
        }
    }

    /// The defaults that every server is configured with; `nil` if they differ or one is unknown.
    public var agreedDefaults: [TopicOverride]? {
        guard configured.count == survey.numbers.count, disputedNames.isEmpty else { return nil }
        return configured.first?.entries
    }

    /// Throws if a server may ignore a change of the cluster's defaults, and so delete records that the
    /// change is meant to keep.
    ///
    /// Recorded defaults show that every server has run a release that applies them, so from then on
    /// servers may be down.
    public func checkChange() throws(Fault) {
        guard outdated.isEmpty else {
            throw Fault(
                .invalidSetting,
                "the topic defaults cannot change while an earlier release runs on "
                    + ClusterSurvey.list(outdated), hint: "Upgrade all servers first.")
        }
        guard survey.cluster.topicDefaults.isEmpty, !unknown.isEmpty else { return }
        throw Fault(
            .invalidSetting,
            "all servers must be up when the topic defaults are first recorded; no response from "
                + ClusterSurvey.list(unknown),
            hint: "Start them with this release, or remove them from the cluster.")
    }

    var problems: [ClusterProblem] {
        let defaults =
            survey.cluster.topicDefaults.isEmpty
            ? unrecordedDefaults : differingConfigurations + outdatedServers
        return defaults + unsupportedSettings
    }

    /// The servers that have not reported their defaults.
    private var unknown: [UInt32] {
        survey.numbers.filter { survey.report(of: $0)?.topicDefaults == nil }
    }

    /// The servers that run a release which ignores the cluster's defaults.
    private var outdated: [UInt32] { unknown.filter(survey.answers) }

    private var outdatedServers: [ClusterProblem] {
        outdated.map { server in
            ClusterProblem(
                .defaultsDiffer, isWarning: true,
                "\(survey.name(server)) runs an earlier release, which applies its own "
                    + "topics.default.* instead of the cluster's topic defaults",
                remedy: "Upgrade it, or give it the values that cordwood topic defaults shows.",
                servers: [server])
        }
    }

    /// The names of the defaults on which servers disagree.
    private var disputedNames: [String] {
        TopicDefaults.names.filter { name in
            Set(configured.map { $0.entries.first { $0.name == name }?.value }).count > 1
        }
    }

    private var differingConfigurations: [ClusterProblem] {
        configured.compactMap { server, entries in
            let own = TopicDefaults.differences(of: entries, from: survey.cluster)
            guard !own.isEmpty else { return nil }
            let recorded = Self.text(
                TopicDefaults.completed(survey.cluster.topicDefaults), named: own.map(\.name))
            return ClusterProblem(
                .defaultsDiffer, isWarning: true,
                "\(survey.name(server)) is configured with the topic defaults \(Self.text(own)), "
                    + "but uses the cluster's: \(recorded)",
                remedy: "Change topics.default.* in its configuration, or change the cluster's "
                    + "defaults: cordwood topic defaults --set NAME=VALUE",
                servers: [server])
        }
    }

    private var unrecordedDefaults: [ClusterProblem] {
        guard survey.numbers.count > 1 else { return [] }
        let suspension = "default retention is suspended until the cluster records its defaults"
        let command = "cordwood topic defaults --set NAME=VALUE"
        let disputed = disputedNames
        guard disputed.isEmpty else {
            let values = configured.map { "server \($0) has \(Self.text($1, named: disputed))" }
            return [
                ClusterProblem(
                    .defaultsDiffer, isWarning: true,
                    "the servers' topics.default.* differ (\(values.joined(separator: "; "))): "
                        + suspension,
                    remedy: "Restart them with equal values, or set the defaults, retention "
                        + "included: \(command)",
                    servers: configured.map(\.server))
            ]
        }
        let hasRetention = configured.contains { _, entries in
            entries.contains { $0.name.hasPrefix("retention.") && $0.value != "-1" }
        }
        guard hasRetention, !unknown.isEmpty else { return [] }
        return [
            ClusterProblem(
                .defaultsDiffer, isWarning: true,
                "the topics.default.* of \(ClusterSurvey.list(unknown)) are unknown: \(suspension)",
                remedy: "Run this release on all servers, and remove those that are lost.",
                servers: unknown)
        ]
    }

    private var unsupportedSettings: [ClusterProblem] {
        let defaults = TopicDefaults(of: survey.cluster, configured: TopicDefaults())
        let affected = survey.cluster.topics
            .map { (name: $0.name, settings: defaults.settings(of: $0).unsupported) }
            .filter { !$0.settings.isEmpty }
        guard let first = affected.first else { return [] }
        return [
            ClusterProblem(
                .unsupportedSettings, isWarning: true,
                "retention of \(ClusterSurvey.list(affected.map(\.name))) is suspended: "
                    + "\(survey.name(survey.asker)) does not support \(Self.text(first.settings))",
                remedy: "Upgrade the server, or remove the setting: cordwood topic config TOPIC "
                    + "--reset NAME",
                servers: [survey.asker])
        ]
    }

    private static func text(_ entries: [TopicOverride], named names: [String]? = nil) -> String {
        entries.filter { names?.contains($0.name) ?? true }.text
    }
}
