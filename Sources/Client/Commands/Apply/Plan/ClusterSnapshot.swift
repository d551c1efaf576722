// SPDX-License-Identifier: Apache-2.0

internal import AccessCore

/// The state of a cluster as a client has read it; parts that were not read are empty.
///
/// Settings are an item's own, in the form in which the server reports them.
struct ClusterSnapshot: Sendable {
    struct Topic: Sendable {
        var name: String
        var id = ""
        var partitions: Int
        var settings: [String: String] = [:]
        /// The mirror that still copies the topic.
        var mirror: String?
        /// The topic's content in words, such as `its 3 records`.
        var records = "its records"
    }

    struct Group: Sendable {
        var name: String
        var settings: [String: String]
    }

    /// The client that has read the state, as the access rules see it.
    struct Caller: Sendable {
        var principal = Principal.local
        var host = ""
        var isAdministrator = true
    }

    /// The defaults that differ from the built-in ones.
    var topicDefaults: [String: String] = [:]
    var topics: [String: Topic] = [:]
    var groups: [ExactName: Group] = [:]
    /// The defaults of group settings, as far as the server has reported them.
    var groupDefaults: [String: String] = [:]
    var deadLetterPrefix = ""
    var registry = RegistryCopy()
    var accessMode = AccessRules.Mode.off
    /// The rules with their principals as requests name them.
    var rules: [AccessRule] = []
    var quotas: [ClientQuota] = []
    var caller = Caller()

    var sortedGroups: [Group] { groups.values.sorted { $0.name.isBefore($1.name) } }
}
