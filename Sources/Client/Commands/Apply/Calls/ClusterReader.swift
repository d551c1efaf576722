// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Schemas

/// Reads the parts of a cluster that some sections of a file describe.
struct ClusterReader: Sendable {
    /// The most calls in flight.
    private static let callsMax = 16

    let client: CordwoodClient
    let console: Console
    let sections: Set<ClusterFile.Section>
    /// The file that is applied; `nil` for an export.
    var file: ClusterFile?

    func read() async throws -> ClusterSnapshot {
        var cluster = ClusterSnapshot()
        if sections.contains(.topicDefaults) {
            cluster.topicDefaults = Self.own(try await client.topicDefaults().settings)
        }
        // The settings of a group can name a dead-letter topic.
        if sections.contains(.topics) || file?.groups != nil {
            try await readTopics(into: &cluster)
        }
        if sections.contains(.groups) { try await readGroups(into: &cluster) }
        if !sections.isDisjoint(with: [.schemaDefaults, .schemas]) {
            cluster.registry = try await readRegistry()
        }
        if sections.contains(.acl) {
            (cluster.rules, cluster.accessMode) = try await client.listAccessRules()
            cluster.caller = try await readCaller()
        }
        if sections.contains(.quotas) { cluster.quotas = try await client.listQuotas() }
        return cluster
    }

    private func readTopics(into cluster: inout ClusterSnapshot) async throws {
        let listed = file.map { Set(($0.topics ?? []).map(\.name)) }
        let names = try await client.listTopics().map(\.name)
        let descriptions = try await Self.each(names) { [client] name -> TopicDescription? in
            do throws(CordwoodError) {
                return try await client.describeTopic(name)
            } catch {
                // The topic was deleted meanwhile.
                guard error.code == .topicNotFound else { throw error }
                return nil
            }
        }
        for case let description? in descriptions {
            let topic = description.topic
            guard !topic.settings.isEmpty || listed?.contains(topic.name) == false else {
                throw Fault(
                    .accessDenied, "no DESCRIBE_CONFIGS access to the topic \(topic.name)")
            }
            cluster.topics[topic.name] = ClusterSnapshot.Topic(
                name: topic.name, id: topic.id, partitions: topic.partitionCount,
                settings: Self.own(topic.settings),
                mirror: description.mirrorPhase == "promoted" ? nil : description.mirror,
                records: TopicDeleteCommand.records(of: description))
        }
    }

    private func readGroups(into cluster: inout ClusterSnapshot) async throws {
        var names = (file?.groups ?? []).map(\.name)
        if let list = try await client.readIfImplemented(Cordwood_V1_ListConfiguredGroupsRequest())
        {
            names += list.groups
            cluster.deadLetterPrefix = list.deadLetterPrefix
        } else {
            names += try await client.listGroups().map(\.name)
            console.say(
                "warning: the server's release cannot list the settings of groups that do not exist"
            )
        }
        var seen: Set<ExactName> = []
        names.removeAll { !seen.insert(ExactName($0)).inserted }
        let all = try await Self.each(names) { [client] in try await client.groupSettings($0) }
        for (name, settings) in zip(names, all) {
            cluster.groups[ExactName(name)] = .init(name: name, settings: Self.own(settings))
            for setting in settings where !setting.isSet {
                cluster.groupDefaults[setting.name] = setting.value
            }
        }
    }

    private func readCaller() async throws -> ClusterSnapshot.Caller {
        let answer: Cordwood_V1_DescribeCallerResponse
        do throws(CordwoodError) {
            answer = try await client.read(Cordwood_V1_DescribeCallerRequest())
        } catch {
            // A server that enforces its rules describes only callers with a name.
            guard error.code == .notAuthenticated else { throw error }
            return ClusterSnapshot.Caller(principal: .anonymous, isAdministrator: false)
        }
        var principal = Principal(name: answer.principal, proof: .nothing)
        principal.groups = answer.groups
        return ClusterSnapshot.Caller(
            principal: principal, host: answer.host,
            isAdministrator: answer.isAdministrator || answer.proof == "\(Principal.Proof.local)")
    }

    // MARK: Schemas

    private func readRegistry() async throws -> RegistryCopy {
        var registry = RegistryCopy()
        let defaults = try await client.describeSubject("")
        registry.defaults = Self.own(defaults, inheritsNormalize: false)
        registry.mode = defaults.mode
        guard sections.contains(.schemas) else { return registry }
        var names = try await client.allSubjects(includingDeleted: true).map(\.name)
        let known = Set(names.map(ExactName.init))
        // A subject without versions is not listed, and may have settings.
        names += (file?.subjects ?? []).map(\.name).filter { !known.contains(ExactName($0)) }
        let subjects = try await Self.each(names) { try await readSubject($0, in: defaults) }
        for subject in subjects { registry[subject.name] = subject }
        // A schema can reference a subject that the caller may not describe.
        while let reference = registry.missingReferences.first {
            var subject = registry[reference.subject]
            subject.isListed = subject.mode != nil
            let schema = try await readSchema(reference.version, of: subject.name)
            subject.versions.append(.init(number: reference.version, schema: schema))
            subject.versions.sort { $0.number < $1.number }
            registry[subject.name] = subject
        }
        return registry
    }

    private func readSubject(_ name: String, in registry: Cordwood_V1_Subject) async throws
        -> RegistryCopy.Subject
    {
        let found = try await client.describeSubject(name)
        let settings = Self.own(found, inheritsNormalize: registry.normalize)
        var subject = RegistryCopy.Subject(name: name, settings: settings, mode: found.mode)
        for version in found.versions {
            let schema = try await readSchema(version.version, of: name)
            subject.versions.append(
                .init(number: version.version, isDeleted: version.deleted, schema: schema))
        }
        return subject
    }

    private func readSchema(_ version: Int32, of subject: String) async throws
        -> RegistryCopy.Content
    {
        var request = Cordwood_V1_GetSchemaRequest()
        request.subject = subject
        request.version = version
        let schema = try await client.read(request).schema
        guard let type = SchemaType(name: schema.type) else {
            throw Fault(
                .unexpectedAnswer, "\(subject) has a schema of the unknown type \(schema.type)")
        }
        return RegistryCopy.Content(
            type: type, text: schema.text,
            references: schema.references.map {
                .init(name: $0.name, subject: $0.subject, version: $0.version)
            },
            metadata: ClusterFile.Version.plain(metadata: schema.metadata)
                ?? RegistryCopy.noMetadata)
    }

    private static func own(_ subject: Cordwood_V1_Subject, inheritsNormalize: Bool) -> [String:
        String]
    {
        var settings = subject.options
        if subject.isLevelSet { settings[SettingKind.levelName] = subject.level }
        // Servers of earlier releases report only the value that applies.
        if subject.normalize != inheritsNormalize {
            settings[SettingKind.normalizeName] = "\(subject.normalize)"
        }
        return settings
    }

    private static func own(_ settings: [Topic.Setting]) -> [String: String] {
        Dictionary(settings.filter(\.isSet).map { ($0.name, $0.value) }) { $1 }
    }

    /// Calls a function for each name, several at a time, and returns the results in their order.
    private static func each<Value: Sendable>(
        _ names: [String], _ body: @escaping @Sendable (String) async throws -> Value
    ) async throws -> [Value] {
        try await withThrowingTaskGroup(of: (index: Int, value: Value).self) { group in
            var results: [(index: Int, value: Value)] = []
            for (index, name) in names.enumerated() {
                if index >= callsMax, let result = try await group.next() { results.append(result) }
                group.addTask { (index, try await body(name)) }
            }
            for try await result in group { results.append(result) }
            return results.sorted { $0.index < $1.index }.map(\.value)
        }
    }
}
