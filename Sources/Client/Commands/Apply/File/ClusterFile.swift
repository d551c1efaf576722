// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ArgumentParser
internal import Schemas

/// The content of a file of `cordwood apply`: the state that a cluster is to have.
///
/// A section that is `nil` is absent, and its part of the cluster is never changed. Values are in the
/// form in which the server reports them. Each `source` is a place such as `cluster.yaml:3`.
struct ClusterFile: Sendable {
    /// The parts of a cluster that a file can describe, by their keys.
    enum Section: String, CaseIterable, Sendable, ExpressibleByArgument {
        case topicDefaults = "topic_defaults"
        case topics, groups
        case schemaDefaults = "schema_defaults"
        case schemas, acl, quotas
    }

    /// Settings by name.
    struct Settings: Sendable {
        /// The value that returns a setting to its default.
        static let resetWord = "default"

        var values: [String: String] = [:]
        var resets: Set<String> = []
        var source = ""

        func mentions(_ name: String) -> Bool { values[name] != nil || resets.contains(name) }
    }

    struct Topic: Sendable {
        var name: String
        /// `nil` accepts the count of an existing topic, and gives a new one the default.
        var partitions: Int?
        var settings: Settings
    }

    struct Group: Sendable {
        var name: String
        var settings: Settings
    }

    struct Subject: Sendable {
        var name: String
        var settings: Settings
        /// The schemas that the subject must have, oldest first.
        var versions: [Version]
    }

    struct Version: Sendable {
        var type: SchemaType
        var text: String
        var references: [Reference] = []
        /// JSON; `nil` matches any metadata, and inherits that of the latest version.
        var metadata: String?
        /// Whether the subject's checks are suspended while the schema is registered.
        var isUnchecked = false
        var source = ""
    }

    struct Reference: Sendable {
        enum Target: Sendable, Equatable {
            /// The last schema of the subject in the file, or else its latest version.
            case latest
            /// A position among the subject's schemas in the file, from 1.
            case entry(Int)
            /// A version in the registry.
            case version(Int32)
        }

        var name: String
        var subject: String
        var target: Target
    }

    struct Access: Sendable {
        var mode: AccessRules.Mode?
        /// `nil` leaves the rules as they are.
        var rules: [Rule]?
        var source = ""
    }

    typealias Rule = (rule: AccessRule, source: String)
    typealias Quota = (quota: ClientQuota, source: String)

    var topicDefaults: Settings?
    var topics: [Topic]?
    /// The topics that stay, with their subjects, although the file does not list them.
    var ignoredTopics: [(pattern: AccessRule.Pattern, source: String)] = []
    var groups: [Group]?
    var schemaDefaults: Settings?
    var subjects: [Subject]?
    var access: Access?
    var quotas: [Quota]?

    /// The sections that are present.
    var sections: Set<Section> {
        Set(
            Section.allCases.filter { section in
                switch section {
                case .topicDefaults: topicDefaults != nil
                case .topics: topics != nil
                case .groups: groups != nil
                case .schemaDefaults: schemaDefaults != nil
                case .schemas: subjects != nil
                case .acl: access != nil
                case .quotas: quotas != nil
                }
            })
    }

    func ignores(topic: String) -> Bool { ignoredTopics.contains { $0.pattern.fits(topic) } }

    func ignores(subject: String) -> Bool {
        ["", "-key", "-value"].contains { suffix in
            subject.hasSuffix(suffix) && ignores(topic: String(subject.dropLast(suffix.count)))
        }
    }

    /// The file without its other sections.
    func keeping(_ sections: Set<Section>) -> ClusterFile {
        var file = self
        for section in Section.allCases where !sections.contains(section) {
            switch section {
            case .topicDefaults: file.topicDefaults = nil
            case .topics: file.topics = nil
            case .groups: file.groups = nil
            case .schemaDefaults: file.schemaDefaults = nil
            case .schemas: file.subjects = nil
            case .acl: file.access = nil
            case .quotas: file.quotas = nil
            }
        }
        return file
    }
}
