// SPDX-License-Identifier: Apache-2.0

// The topic defaults in restore points, which must not depend on a server's configuration.
extension ClusterState {
    /// The state with the defaults that act on it, if it has not recorded any.
    package func recording(_ defaults: TopicDefaults) -> ClusterState {
        var state = self
        if topicDefaults.isEmpty { state.topicDefaults = defaults.entries }
        return state
    }

    /// The state of a restore point, such that no default of the new cluster removes its records.
    ///
    /// Earlier releases left a standalone server's defaults out of its points. A topic of such a point
    /// gets no cleanup policy and no retention unless it has its own, and goes on uploading if it did.
    ///
    /// - Parameters:
    ///   - uploaded: The topics whose records were being uploaded.
    ///   - archived: The topics that have objects in the bucket.
    package func replacingUnknownDefaults(uploaded: Set<TopicID>, archived: Set<TopicID>)
        -> ClusterState
    {
        guard topicDefaults.isEmpty else { return self }
        var state = self
        for (index, topic) in topics.enumerated() where !TopicName.isInternal(topic.name) {
            let remote = TopicDefaults().settings(of: topic).values.remote
            let isEnabled =
                uploaded.contains(topic.id) || remote.isCopyDisabled
                || (remote.deletesOnDisable || remote.downloadsOnDisable)
                    && archived.contains(topic.id)
            let own = Set(((topic.mirror?.settings ?? []) + topic.overrides).map(\.name))
            let harmless = [
                TopicOverride(name: TopicSettingDefinition.policyName, value: ""),
                TopicOverride(name: RemoteTopicSettings.enableName, value: "\(isEnabled)"),
                TopicOverride(name: "retention.bytes", value: "-1"),
                TopicOverride(name: "retention.ms", value: "-1"),
            ]
            state.topics[index].overrides = topic.overrides.merged(
                set: harmless.filter { !own.contains($0.name) })
        }
        return state
    }
}
