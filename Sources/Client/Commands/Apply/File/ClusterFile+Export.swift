// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Schemas

extension ClusterFile {
    /// The file that describes a cluster, without the topics that its mirrors copy.
    init(exporting cluster: ClusterSnapshot) {
        self.init()
        topicDefaults = Settings(values: cluster.topicDefaults)
        topics = cluster.topics.values.filter { $0.mirror == nil }.sorted { $0.name < $1.name }.map
        {
            Topic(name: $0.name, partitions: $0.partitions, settings: Settings(values: $0.settings))
        }
        groups = cluster.sortedGroups.filter { !$0.settings.isEmpty }.map {
            Group(name: $0.name, settings: Settings(values: $0.settings))
        }
        schemaDefaults = Settings(values: cluster.registry.defaults)
        subjects = cluster.registry.liveSubjects.map {
            Subject(exporting: $0, of: cluster.registry)
        }
        access = Access(mode: cluster.accessMode, rules: cluster.rules.map { ($0, "") })
        quotas = cluster.quotas.sorted { $0.isBefore($1) }.map { ($0, "") }
    }
}

extension ClusterFile.Subject {
    /// A subject with its live versions, in a form that an empty registry accepts.
    fileprivate init(exporting subject: RegistryCopy.Subject, of registry: RegistryCopy) {
        let live = subject.liveVersions
        let rules = registry.rules(of: subject.name)
        let versions = live.indices.map { index in
            let schema = live[index].schema
            // A version that states no metadata would inherit that of an earlier one.
            let statesMetadata = live[...index].contains {
                $0.schema.metadata != RegistryCopy.noMetadata
            }
            return ClusterFile.Version(
                type: schema.type, text: schema.text,
                references: schema.references.map {
                    ClusterFile.Reference(exporting: $0, of: registry)
                },
                metadata: statesMetadata ? schema.metadata : nil,
                isUnchecked: !registry.accepts(schema, after: Array(live[..<index]), under: rules))
        }
        self.init(
            name: subject.name, settings: ClusterFile.Settings(values: subject.settings),
            versions: versions)
    }
}

extension ClusterFile.Reference {
    /// A reference by position, since another cluster may give the versions other numbers.
    fileprivate init(exporting reference: RegistryCopy.Reference, of registry: RegistryCopy) {
        let target = registry[reference.subject]
        let position = target.liveVersions.firstIndex { $0.number == reference.version }
        self.init(
            name: reference.name, subject: reference.subject,
            target: position.flatMap { target.isListed ? .entry($0 + 1) : nil }
                ?? .version(reference.version))
    }
}
