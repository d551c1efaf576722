// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Schemas

extension ClusterChange {
    /// Makes the calls of the step.
    func perform(with client: CordwoodClient) async throws {
        switch self {
        case .configureTopic(let name, let change, let pinned):
            let request = change.request(for: name, pinning: pinned)
            try await client.configureTopic(name, set: request.set, reset: request.reset)
        case .configureTopicDefaults(let change):
            try await client.configureTopicDefaults(set: change.set, reset: change.reset)
        case .unpinSettings(let name, let names):
            try await client.configureTopic(name, reset: names)
        case .addPartitions(let name, _, let total):
            _ = try await client.addPartitions(to: name, total: total)
        case .createTopic(let name, let partitions, let change):
            try await client.createTopic(name, partitions: partitions, settings: change.set)
        case .configureGroup(let name, let change):
            try await client.configureGroup(name, set: change.set, reset: change.reset)
        case .configureSubject(let name, let change):
            try await client.configureSubject(
                name, change.set.keys + change.reset, to: change.after)
        case .registerSchema(let name, let version, let schema, let suspension):
            try await client.suspendingChecks(of: name, by: suspension) {
                try await client.register(schema, as: version, of: name)
            }
        case .deleteSubject(let name, _):
            var request = Cordwood_V1_DeleteSchemaRequest()
            request.subject = name
            try await client.call(request)
        case .deleteTopic(let name, let id):
            guard try await client.describeTopic(name).topic.id == id else {
                throw Fault(
                    .invalidArgument, "\(name) was created again meanwhile, and is not deleted")
            }
            try await client.deleteTopic(name)
        case .setQuotas(let quotas, _): try await client.setQuotas(quotas)
        case .addRules(let rules): try await client.addAccessRules(rules)
        case .removeRule(let rule): _ = try await client.removeAccessRules(rule.exactFilter)
        case .setAccessMode(let mode, _): try await client.setAccessMode(mode)
        }
    }
}

extension AccessRule {
    /// The filter that selects only this rule.
    var exactFilter: RuleFilter {
        RuleFilter(
            kind: kind, name: pattern.name, nameMatch: pattern.isPrefix ? .prefixed : .literal,
            principal: principal, host: host, operation: operation, effect: effect)
    }
}

extension CordwoodClient {
    /// Gives some settings of a subject their values; a setting without a value is reset.
    fileprivate func configureSubject(
        _ subject: String, _ names: [String], to values: [String: String]
    )
        async throws
    {
        var request = Cordwood_V1_ConfigureSubjectRequest()
        request.subject = subject
        for name in names {
            if name == SettingKind.levelName {
                request.level = values[name] ?? ""
            } else {
                request.options[name] = values[name] ?? ""
            }
        }
        // Servers of earlier releases know this option only as a field.
        if let value = request.options[SettingKind.normalizeName].flatMap({ Bool($0) }) {
            request.normalize = value
        }
        try await call(request)
    }

    /// Runs a registration under other settings of its subject, and restores them even if it fails.
    fileprivate func suspendingChecks(
        of subject: String, by change: SettingsChange?, _ body: () async throws -> Void
    ) async throws {
        guard let change, !change.isEmpty else { return try await body() }
        let names = change.set.keys.sorted()
        var failure: (any Error)?
        do {
            try await configureSubject(subject, names, to: change.after)
            try await body()
        } catch {
            failure = error
        }
        // Unstructured: the checks must return after Ctrl-C too.
        try await Task { try await self.configureSubject(subject, names, to: change.before) }.value
        if let failure { throw failure }
    }

    /// Registers a schema, which must get the version that later steps reference.
    fileprivate func register(_ schema: RegistryCopy.Content, as version: Int32, of subject: String)
        async throws
    {
        var request = Cordwood_V1_RegisterSchemaRequest()
        request.subject = subject
        request.schema.type = schema.type.name
        request.schema.text = schema.text
        request.schema.metadata = schema.metadata
        request.schema.references = schema.references.map { reference in
            var message = Cordwood_V1_SchemaReference()
            message.name = reference.name
            message.subject = reference.subject
            message.version = reference.version
            return message
        }
        let added = try await call(request)
        guard added.version != version else { return }
        throw Fault(
            .invalidArgument,
            "the schema is version \(added.version) of \(subject), not \(version) as planned")
    }
}
