// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import ControlCore
public import Coordinators
public import Faults

/// Reads and changes the topic defaults of a cluster.
public struct TopicDefaultsAdmin: Sendable {
    private let control: ControlPlane
    private let view: SharedView
    private let configured: TopicDefaults
    private let queries: PartitionQueries

    /// Administers the defaults through a server.
    public init(_ broker: Broker) {
        (control, view, configured) = (
            broker.control, broker.view, broker.settings.configuredDefaults
        )
        queries = broker.queries
    }

    /// Whether the cluster has recorded the defaults; otherwise they are this server's own.
    public var areRecorded: Bool { view.read { !$0.state.topicDefaults.isEmpty } }

    /// The defaults that act on this server, sorted by name.
    public var settings: [SettingDescription] {
        let defaults = TopicDefaults(of: view.read { $0.state }, configured: configured)
        return zip(defaults.entries, TopicDefaults().entries).map { entry, builtIn in
            SettingDescription(name: entry.name, value: entry.value, isSet: entry != builtIn)
        }
    }

    /// Changes defaults on all servers, for existing topics too.
    ///
    /// Existing topics keep their cleanup policy and their tiering if they could lose records otherwise.
    ///
    /// - Parameter reset: Defaults to restore to their built-in values.
    public func configure(set: [String: String], reset: [String]) async throws(Fault) {
        _ = try await change(set: set, reset: reset)
    }

    /// Like ``configure(set:reset:)``; returns the values that topics have kept.
    package func change(set: [String: String], reset: [String]) async throws(Fault) -> [KeptSetting]
    {
        let kept: [KeptSetting] = try await control.request { node, completion throws(Fault) in
            try node.defaults.configure(set: .init(set), reset: reset, then: completion)
        }
        await control.awaitEffect()
        return kept
    }

    /// Says what a change would delete, and which values topics would keep.
    package func preview(set: [String: String], reset: [String]) async throws(Fault)
        -> SettingsPreview
    {
        let plan: SettingsPlan = try await control.request { node, completion throws(Fault) in
            try node.defaults.plan(set: .init(set), reset: reset, then: completion)
        }
        return await queries.preview(of: plan)
    }
}
