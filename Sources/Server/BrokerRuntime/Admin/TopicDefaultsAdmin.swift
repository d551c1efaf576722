// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
public import Coordinators
public import Faults

/// Reads and changes the topic defaults of a cluster.
public struct TopicDefaultsAdmin: Sendable {
    private let control: ControlPlane
    private let view: SharedView
    private let configured: TopicDefaults

    /// Administers the defaults through a server.
    public init(_ broker: Broker) {
        (control, view, configured) = (
            broker.control, broker.view, broker.settings.configuredDefaults
        )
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
    /// - Parameter reset: Defaults to restore to their built-in values.
    public func configure(set: [String: String], reset: [String]) async throws(Fault) {
        try await control.request { (node, completion: @escaping Completion<Void>) throws(Fault) in
            try node.defaults.configure(set: .init(set), reset: reset, then: completion)
        }
        await control.awaitEffect()
    }
}
