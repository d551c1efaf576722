// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore
internal import Schemas

/// Finds, checks and registers schemas: the decisions that need parsing.
package struct RegistryPlanner: Sendable {
    /// The outcome of a registration.
    package enum Plan: Sendable {
        case existing(SchemaSubject.Version)
        case change(SchemaChange, version: Int32)
    }

    /// A requested schema with its references resolved.
    private struct Candidate {
        var request: SchemaRequest
        var references: [StoredSchema.Reference]
        var parsed: Schema
    }

    /// The digests of the ``Schemas/Schema/identity`` of registered schemas, with their GUIDs, by id.
    ///
    /// They spare the parsing of versions that differ from a request.
    private var digests: [Int32: (guid: UInt128, identity: UInt128)] = [:]

    /// Later ids lie above all imported ones, and must not run out.
    private static let importedIDMax: Int32 = 2_000_000_000

    package init() {}

    // MARK: Requests

    /// The latest version of a subject that has a schema.
    package mutating func find(
        _ request: SchemaRequest, in subject: String, includingDeleted: Bool,
        _ reader: RegistryReader
    ) throws(RegistryError) -> SchemaSubject.Version {
        let versions = try reader.versions(of: subject, includingDeleted: includingDeleted)
        let candidate = try Self.candidate(request, includingDeleted: true, reader)
        guard let found = match(candidate, among: versions, reader) else {
            throw RegistryError(.schemaNotFound, "Schema not found")
        }
        return found
    }

    /// The reasons why a schema breaks a subject's compatibility level; empty if it does not.
    ///
    /// - Parameter version: The only version to compare with; `nil` for those of a registration.
    package func conflicts(
        of request: SchemaRequest, with subject: String, version: VersionName?,
        _ reader: RegistryReader
    ) throws(RegistryError) -> [String] {
        try reader.requireAccess(to: subject)
        var versions = reader.state.subject(subject).liveVersions
        if let version, version != .latest || !versions.isEmpty {
            guard !versions.isEmpty else {
                throw RegistryError(.versionNotFound, "Version not found.")
            }
            versions = [try reader.version(version, of: subject, includingDeleted: false)]
        }
        let candidate = try Self.candidate(request, includingDeleted: false, reader)
        let level = reader.state.effectiveSettings(of: subject).level
        return Self.conflicts(of: candidate.parsed, with: versions, level, reader)
    }

    /// Decides on a registration.
    ///
    /// - Parameter normalizes: Whether to store the normal form, whatever the settings say.
    package mutating func plan(
        _ request: SchemaRequest, in name: String, normalizes: Bool, _ reader: RegistryReader
    ) throws(RegistryError) -> Plan {
        try SubjectName.check(name)
        let (subject, settings) = (
            reader.state.subject(name), reader.state.effectiveSettings(of: name)
        )
        let candidate = try Self.candidate(
            request, includingDeleted: settings.mode == .import, reader)
        if settings.mode == .import, let id = request.id {
            return try Self.planImport(candidate, id: id, in: subject, reader.state)
        }
        if let found = match(candidate, among: subject.liveVersions, reader),
            request.id ?? found.id == found.id, request.version ?? found.number == found.number
        {
            return .existing(found)
        }
        guard settings.mode == .readWrite, request.id == nil else {
            let need =
                settings.mode == .import
                ? ", which needs an id"
                : settings.mode == .readWrite ? "; only IMPORT takes an id" : ""
            throw RegistryError(
                .notPermitted, "Subject \(name) is in \(settings.mode.name) mode\(need)")
        }
        let version = try Self.nextVersion(of: subject)
        guard request.version ?? version == version else {
            throw RegistryError(.invalidSchema, "the next version of \(name) is \(version)")
        }
        let conflicts = Self.conflicts(
            of: candidate.parsed, with: subject.liveVersions, settings.level, reader)
        guard conflicts.isEmpty else {
            throw RegistryError(
                .incompatible,
                "Schema being registered is incompatible with an earlier schema for subject \"\(name)\" "
                    + "(\(settings.level.name)): \(conflicts.joined(separator: "; "))")
        }
        let text = candidate.parsed.text(isNormal: normalizes || settings.normalizes)
        try SchemaRequest.checkSize(of: text)
        // No text is stored that its readers would refuse, for example for its depth.
        _ = try reader.parse(request.type, text, candidate.references)
        let (guid, equal) = try Self.locate(candidate, text: text, in: reader.state)
        let schema = equal == nil ? try Self.stored(candidate, text: text, guid: guid) : nil
        let action = SchemaChange.Action.register(
            version: version, id: equal ?? 1, schema: schema, isImported: false)
        return .change(SchemaChange(action, of: name, in: reader.state), version: version)
    }

    private static func planImport(
        _ candidate: Candidate, id: Int32, in subject: SchemaSubject, _ state: RegistryState
    ) throws(RegistryError) -> Plan {
        guard id <= importedIDMax else {
            throw RegistryError(.notPermitted, "an imported id is at most \(importedIDMax)")
        }
        let request = candidate.request
        let guid =
            if let stated = request.guid { stated } else {
                try locate(candidate, text: request.text, in: state).guid
            }
        for entry in [state.entry(id), state.entry(guid: guid)].compactMap({ $0 })
        where try !isEqual(entry.schema, candidate, text: request.text) {
            let clash = entry.id == id ? "id \(id)" : "GUID of schema \(entry.id)"
            throw RegistryError(.notPermitted, "the \(clash) belongs to another schema")
        }
        let version =
            if let stated = request.version
                ?? subject.liveVersions.last(where: { $0.id == id })?.number
            { stated } else {
                try nextVersion(of: subject)
            }
        if let existing = subject.version(version) {
            guard existing.id != id else { return .existing(existing) }
            throw RegistryError(
                .notPermitted,
                "version \(version) of \(subject.name) has the id \(existing.id), not \(id)")
        }
        let schema =
            state.entry(id) == nil ? try stored(candidate, text: request.text, guid: guid) : nil
        let action = SchemaChange.Action.register(
            version: version, id: id, schema: schema, isImported: true)
        return .change(SchemaChange(action, of: subject.name, in: state), version: version)
    }

    private static func nextVersion(of subject: SchemaSubject) throws(RegistryError) -> Int32 {
        let last = subject.versions.last?.number ?? 0
        guard last < .max else {
            throw RegistryError(.notPermitted, "the versions of \(subject.name) are exhausted")
        }
        return last + 1
    }

    // MARK: Comparing

    private static func candidate(
        _ request: SchemaRequest, includingDeleted: Bool, _ reader: RegistryReader
    )
        throws(RegistryError) -> Candidate
    {
        var references: [StoredSchema.Reference] = []
        for asked in request.references {
            let subject = SubjectName.plain(asked.subject)
            guard references.count < 500, asked.name.utf8.count <= 1024 else {
                throw RegistryError(
                    .tooLarge,
                    "a schema has at most 500 references, with names of at most 1024 bytes")
            }
            do {
                let name: VersionName = asked.version == -1 ? .latest : .number(asked.version)
                let found = try reader.version(
                    name, of: subject, includingDeleted: includingDeleted)
                references.append(
                    .init(name: asked.name, subject: subject, version: found.number, id: found.id))
            } catch {
                guard error.isAbsence else { throw error }
                throw RegistryError(
                    .invalidSchema,
                    "Invalid schema: the reference '\(asked.name)' names version \(asked.version) of "
                        + "'\(subject.prefix(300))', which does not exist")
            }
        }
        let parsed = try reader.parse(request.type, request.text, references)
        return Candidate(request: request, references: references, parsed: parsed)
    }

    /// A request without metadata matches any, since serializers do not know what others have added.
    ///
    /// An import can bring equivalent versions. The same text then goes first, so that it keeps its id.
    private mutating func match(
        _ candidate: Candidate, among versions: [SchemaSubject.Version], _ reader: RegistryReader
    ) -> SchemaSubject.Version? {
        if digests.count > 2 * reader.state.entries.count { digests = [:] }
        let (request, identity) = (candidate.request, candidate.parsed.identity)
        let digest = MD5.digest(of: Array(identity.utf8))
        let matches = versions.filter { version in
            let schema = reader.state[version.id].schema
            guard schema.type == request.type.rawValue,
                request.metadata.isEmpty || request.metadata == schema.metadata
            else { return false }
            if let known = digests[version.id], known.guid == schema.guid, known.identity != digest
            {
                return false
            }
            // A version that this release cannot parse equals none that it can.
            guard let own = try? reader.parse(schema).identity else { return false }
            digests[version.id] = (schema.guid, MD5.digest(of: Array(own.utf8)))
            return own.utf8.elementsEqual(identity.utf8)
        }
        guard matches.count > 1 else { return matches.last }
        let text = candidate.parsed.text(isNormal: false)
        // Each of them was parsed above.
        return matches.last {
            (try? reader.parse(reader.state[$0.id].schema))?.text(isNormal: false) == text
        } ?? matches.last
    }

    private static func conflicts(
        of new: Schema, with versions: [SchemaSubject.Version], _ level: CompatibilityLevel,
        _ reader: RegistryReader
    ) -> [String] {
        guard level != .unchecked else { return [] }
        for version in versions.reversed().prefix(level.isTransitive ? .max : 1) {
            let name = "version \(version.number)"
            let old: Schema
            do {
                old = try reader.parse(reader.state[version.id].schema)
            } catch {
                return ["\(name) cannot be compared: \(error.message)"]
            }
            let pairs = [
                level.isBackward ? (new, old, "the new schema cannot read data of \(name)") : nil,
                level.isForward ? (old, new, "\(name) cannot read data of the new schema") : nil,
            ]
            var reasons: [String] = []
            for case (let reading, let writing, let summary)? in pairs {
                do {
                    try reading.checkReading(writing)
                } catch {
                    reasons.append("\(summary): \(error)")
                }
            }
            if !reasons.isEmpty { return reasons }
        }
        return []
    }

    // MARK: Content

    /// The GUID for a schema, and the id of the equal schema if one is registered.
    ///
    /// The GUID does not cover the type, and MD5 has collisions; the next free one is taken then.
    private static func locate(_ candidate: Candidate, text: String, in state: RegistryState)
        throws(RegistryError) -> (guid: UInt128, id: Int32?)
    {
        var content = Array(text.utf8)
        for reference in candidate.references {
            content += Array(reference.name.utf8) + reference.subject.utf8
            content.appendBigEndian(reference.version)
        }
        // Empty metadata is no JSON, and adds nothing.
        let metadata = try? JSONParser(Array(candidate.request.metadata.utf8)).document()
        for member in metadata?.asObject ?? [] { content += member.value.strings.joined().utf8 }
        var guid = MD5.digest(of: content)
        while let entry = state.entry(guid: guid) {
            if try isEqual(entry.schema, candidate, text: text) { return (guid, entry.id) }
            guid &+= 1
        }
        return (guid, nil)
    }

    private static func isEqual(_ schema: StoredSchema, _ candidate: Candidate, text: String)
        throws(RegistryError) -> Bool
    {
        guard schema.type == candidate.request.type.rawValue,
            schema.references == candidate.references,
            schema.metadata == candidate.request.metadata
        else { return false }
        return try schema.plainText.utf8.elementsEqual(text.utf8)
    }

    private static func stored(_ candidate: Candidate, text: String, guid: UInt128)
        throws(RegistryError)
        -> StoredSchema
    {
        StoredSchema(
            guid: guid, type: candidate.request.type.rawValue, text: try StoredSchema.packed(text),
            references: candidate.references, metadata: candidate.request.metadata)
    }
}
