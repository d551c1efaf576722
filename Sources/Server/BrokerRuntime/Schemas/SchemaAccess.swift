// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import ClusterCore
internal import ControlCore
internal import Faults
package import Registry
internal import Schemas

extension RequestScope {
    /// The schema registry, with the rights of the caller.
    package var schemas: SchemaAccess { SchemaAccess(scope: self) }
}

/// One request's way to the schema registry.
///
/// A subject has the access rules of its topic. Reads use this server's copy of the registry, but never
/// report that something is missing before they have caught up with the controller.
package struct SchemaAccess: Sendable {
    /// The state that a read needs.
    package enum Freshness: Sendable {
        /// Any state: ids and numbered versions do not change.
        case any
        /// The latest one, if the controller answers within a second.
        case latest
    }

    /// How often a change is decided again, while others change the same subject.
    private static let attemptsMax = 100
    private static let catchUpTime = Duration.seconds(5)
    private static let behind = RegistryError(
        .unavailable, "this server cannot reach the controller, so its schemas may be out of date")

    let scope: RequestScope

    private var broker: Broker { scope.broker }

    /// The registry as this server has it now.
    var reader: RegistryReader {
        let state = broker.view.read { $0.state.registry }
        return RegistryReader(state) { [scope] in
            scope.allows(.describe, on: Self.resource($0), isSilent: true)
        }
    }

    // MARK: Reading

    /// Reads the registry; `body` must not parse schemas.
    package func read<Value>(
        _ freshness: Freshness, _ body: (RegistryReader) async throws(RegistryError) -> Value
    ) async throws(RegistryError) -> Value {
        var isCurrent =
            freshness == .latest ? await broker.control.catchUp(within: .seconds(1)) : false
        while true {
            do throws(RegistryError) {
                return try await body(reader)
            } catch {
                // A missing reference makes a schema invalid, and a new subject may give access to an id.
                let mayPass =
                    error.isAbsence || error.code == .invalidSchema || error.code == .denied
                if mayPass, !isCurrent {
                    isCurrent = await broker.control.catchUp(within: Self.catchUpTime)
                    if isCurrent { continue }
                    if error.code != .denied { throw Self.behind }
                }
                if let subject = error.deniedSubject, !subject.isEmpty {
                    try require(.describe, on: subject)
                }
                throw error
            }
        }
    }

    /// The latest version of a subject that has a schema.
    package func find(
        _ request: SchemaRequest, in subject: String, includingDeleted: Bool, normalizes: Bool
    )
        async throws(RegistryError) -> (version: SchemaSubject.Version, schema: StoredSchema)
    {
        try await read(.latest) { reader throws(RegistryError) in
            let version = try await work(on: request) { planner throws(RegistryError) in
                try planner.find(
                    request, in: subject, includingDeleted: includingDeleted,
                    normalizes: normalizes, reader)
            }
            return (version, reader.state[version.id].schema)
        }
    }

    /// The reasons why a schema is incompatible with one version, or would be refused.
    package func conflicts(of request: SchemaRequest, with subject: String, version: VersionName?)
        async throws(RegistryError) -> [String]
    {
        // A schema is compatible with every version that this server lacks.
        guard await broker.control.catchUp(within: Self.catchUpTime) else { throw Self.behind }
        return try await read(.any) { reader throws(RegistryError) in
            try await work(on: request) { planner throws(RegistryError) in
                try planner.conflicts(of: request, with: subject, version: version, reader)
            }
        }
    }

    /// The text of a schema that a reader has returned, in another format; `nil` if its type lacks that.
    package func text(of schema: StoredSchema, inFormat format: String) async throws(RegistryError)
        -> String?
    {
        try await work(on: schema) { reader throws(RegistryError) in
            try reader.text(of: schema, inFormat: format)
        }
    }

    /// The reason why a schema that a reader has returned does not parse; `nil` if it does.
    package func problem(of schema: StoredSchema) async throws(RegistryError) -> String? {
        try await work(on: schema) { reader throws(RegistryError) -> String? in
            do throws(RegistryError) {
                _ = try reader.parse(schema)
                return nil
            } catch {
                return error.message
            }
        }
    }

    // MARK: Changing

    /// Registers a schema, unless the subject has it already.
    ///
    /// - Parameter isForced: Whether to skip the subject's level, which needs the right to change it.
    package func register(
        _ request: SchemaRequest, in subject: String, normalizes: Bool, isForced: Bool = false
    )
        async throws(RegistryError) -> (
            version: SchemaSubject.Version, schema: StoredSchema, isNew: Bool
        )
    {
        try require(.write, on: subject)
        if isForced { try require(.alterConfigs, on: subject) }
        func plan(_ reader: RegistryReader) async throws(RegistryError) -> RegistryPlanner.Plan {
            try await work(on: request) { planner throws(RegistryError) in
                try planner.plan(
                    request, in: subject, normalizes: normalizes, isForced: isForced, reader)
            }
        }
        // Producers register at each start, which needs no controller. Errors count only after a catch-up.
        let known = try await read(.latest) { reader throws(RegistryError) in reader }
        if case .existing(let version)? = try? await plan(known) {
            return (version, known.state[version.id].schema, false)
        }
        var (number, isNew) = (Int32(0), false)
        let state = try await commit { reader throws(RegistryError) in
            switch try await plan(reader) {
            case .existing(let version):
                (number, isNew) = (version.number, false)
                return nil
            case .change(let change, let version):
                if !isNew {
                    let manner = isForced ? " by force" : ""
                    try require(.write, on: subject, to: "register a schema in \(subject)\(manner)")
                }
                (number, isNew) = (version, true)
                return change
            }
        }
        guard let version = state.subject(subject).version(number) else {
            throw RegistryError(RegistryState.stale)
        }
        return (version, state[version.id].schema, isNew)
    }

    /// Deletes one version of a subject, or all for `nil`; returns their numbers.
    package func delete(_ version: VersionName?, of subject: String, isPermanent: Bool)
        async throws(RegistryError) -> [Int32]
    {
        let what =
            if case .number(let number) = version { "version \(number)" } else {
                version == nil ? "all versions" : "the latest version"
            }
        try require(
            .delete, on: subject,
            to: "delete \(what) of \(subject)\(isPermanent ? " permanently" : "")")
        var numbers: [Int32] = []
        _ = try await commit { reader throws(RegistryError) in
            let deletion = try SubjectChanges.deletion(
                of: version, in: subject, isPermanent: isPermanent, reader.state)
            numbers = deletion.versions
            return deletion.change
        }
        return numbers
    }

    /// Changes the settings of a subject, or of the registry for an empty name.
    ///
    /// - Returns: The registry before the change and after it.
    package func configure(_ subject: String, _ update: SettingsUpdate)
        async throws(RegistryError) -> (before: RegistryState, after: RegistryState)
    {
        let text = "set \(update.summary) of \(subject.isEmpty ? "the schema registry" : subject)"
        if subject.isEmpty || update.mode != nil { try requireAlteringCluster(to: text) }
        if !subject.isEmpty, update.mode == nil || update.changesConfig {
            try require(.alterConfigs, on: subject, to: text)
        }
        var before = RegistryState()
        let after = try await commit { reader throws(RegistryError) in
            before = reader.state
            return try SubjectChanges.change(by: update, of: subject, before)
        }
        return (before, after)
    }

    /// Keeps all ids up to one from new schemas.
    package func reserveIDs(upTo id: Int32) async throws(RegistryError) {
        try requireAlteringCluster(to: "reserve the schema ids up to \(id)")
        _ = try await commit { reader throws(RegistryError) in
            try SubjectChanges.reservation(upTo: id, reader.state)
        }
    }

    /// Decides a change on the latest state and commits it; returns the registry after it.
    private func commit(_ decide: (RegistryReader) async throws(RegistryError) -> SchemaChange?)
        async throws(RegistryError) -> RegistryState
    {
        for _ in 0..<Self.attemptsMax {
            guard await broker.control.catchUp(within: Self.catchUpTime) else { throw Self.behind }
            let reader = reader
            guard let change = try await decide(reader) else { return reader.state }
            do throws(Fault) {
                let state = try await broker.control.request { $0.schemas.submit(change, then: $1) }
                await broker.control.awaitEffect()
                return state
            } catch {
                guard error == RegistryState.stale else { throw RegistryError(error) }
            }
        }
        throw RegistryError(RegistryState.stale)
    }

    private func work<Value: Sendable>(
        on request: SchemaRequest,
        _ job: @Sendable (inout RegistryPlanner) throws(RegistryError) -> Value
    ) async throws(RegistryError) -> Value {
        try await broker.schemaWorker.run(size: request.text.utf8.count, job)
    }

    private func work<Value: Sendable>(
        on schema: StoredSchema, _ job: @Sendable (RegistryReader) throws(RegistryError) -> Value
    ) async throws(RegistryError) -> Value {
        let reader = reader
        // The schema and its references may have been deleted since it was read.
        guard schema.references.allSatisfy({ reader.state.entry($0.id) != nil }) else {
            throw RegistryError(RegistryState.stale)
        }
        return try await broker.schemaWorker.run(size: 8 * schema.text.count) {
            _ throws(RegistryError) in try job(reader)
        }
    }

    // MARK: Rights

    private static func resource(_ subject: String) -> Resource {
        Resource(.topic, SubjectName.topic(of: subject))
    }

    /// - Parameter change: The description for the audit.
    private func require(_ operation: Operation, on subject: String, to change: String? = nil)
        throws(RegistryError)
    {
        let scope = change.map { self.scope.recording(AuditChange($0)) } ?? self.scope
        try authorize { () throws(Fault) in try scope.require(operation, on: Self.resource(subject))
        }
    }

    private func requireAlteringCluster(to change: String) throws(RegistryError) {
        try authorize { () throws(Fault) in
            try scope.recording(AuditChange(change)).require(.alter, on: .cluster)
        }
    }

    private func authorize(_ check: () throws(Fault) -> Void) throws(RegistryError) {
        do {
            try check()
        } catch {
            throw RegistryError(error)
        }
    }
}
