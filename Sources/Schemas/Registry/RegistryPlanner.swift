// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Schemas

/// Finds, checks and registers schemas: the decisions that need parsing.
package struct RegistryPlanner: Sendable {
    /// The outcome of a registration.
    package enum Plan: Sendable {
        case existing(SchemaSubject.Version)
        case change(SchemaChange, version: Int32)
    }

    /// The digests of the identities of registered schemas, with their GUIDs, by id.
    ///
    /// They spare the parsing of versions that differ from a request.
    private var digests: [Int32: (guid: UInt128, identity: UInt128)] = [:]

    package init() {}

    // MARK: Requests

    /// The latest version of a subject that has a schema.
    ///
    /// - Parameter normalizes: Whether the sender asks to compare normal forms, which have no map entries.
    package mutating func find(
        _ request: SchemaRequest, in subject: String, includingDeleted: Bool,
        normalizes: Bool = false,
        _ reader: RegistryReader
    ) throws(RegistryError) -> SchemaSubject.Version {
        let versions = try reader.versions(of: subject, includingDeleted: includingDeleted)
        let candidate = try SchemaCandidate(request, includingDeleted: true, reader)
        for form in normalizes
            ? [candidate.asNormalizedBySender, candidate.skippingMapEntries] : [candidate]
        {
            if let found = match(form, request.metadata, among: versions, reader) { return found }
        }
        _ = try candidate.parsed.get()
        throw RegistryError(.schemaNotFound, "Schema not found")
    }

    /// The reasons why a schema breaks a subject's rules; empty if it does not.
    ///
    /// - Parameter version: The only version to compare with; `nil` for those of a registration.
    package mutating func conflicts(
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
        let candidate = try SchemaCandidate(request, includingDeleted: false, reader)
        let rules = reader.state.effectiveSettings(of: subject)
        let schema: Schema
        do {
            schema = try rules.validated(candidate)
        } catch {
            // Registering it would return the version that has it.
            guard match(candidate, request.metadata, among: versions, reader) != nil else {
                throw error
            }
            return []
        }
        let inherited = versions.last.map { SchemaMetadata(of: reader.state[$0.id].schema) }
        return rules.conflicts(
            of: schema, request.metadata ?? inherited ?? .empty, with: versions, reader)
    }

    /// Decides on a registration.
    ///
    /// - Parameters:
    ///   - normalizes: Whether to store the normal form, whatever the settings say.
    ///   - isForced: Whether to skip the comparison with earlier versions.
    package mutating func plan(
        _ request: SchemaRequest, in name: String, normalizes: Bool, isForced: Bool = false,
        _ reader: RegistryReader
    ) throws(RegistryError) -> Plan {
        try SubjectName.check(name)
        let state = reader.state
        let subject = state.subject(name)
        let rules = state.effectiveSettings(of: name)
        if rules.mode == .import, let id = request.id {
            return try Self.planImport(request, id: id, in: subject, reader)
        }
        let live = subject.liveVersions
        let latest = live.last.map { state[$0.id].schema }
        var candidate = try SchemaCandidate(
            try request.completed(from: latest), includingDeleted: rules.mode == .import, reader)
        if normalizes { candidate = candidate.asNormalizedBySender }
        let searched = request.isForLatest ? Array(live.suffix(1)) : live
        if let found = match(candidate, request.metadata, among: searched, reader),
            request.id ?? found.id == found.id, request.version ?? found.number == found.number
        {
            return .existing(found)
        }
        let schema = try rules.validated(candidate)
        let version = try Self.newVersion(for: request, in: subject, mode: rules.mode)
        candidate.metadata = request.metadata(ofVersion: version, after: latest)
        let conflicts =
            isForced ? [] : rules.conflicts(of: schema, candidate.metadata, with: live, reader)
        guard conflicts.isEmpty else {
            throw RegistryError(
                .incompatible,
                "Schema being registered is incompatible with an earlier schema for subject \"\(name)\" "
                    + "(\(rules.level.name)): \(conflicts.joined(separator: "; "))")
        }
        candidate.text = schema.text(isNormal: normalizes || rules.normalizes)
        try SchemaRequest.checkSize(of: candidate.text)
        // No text is stored that its readers would refuse, for example for its depth.
        _ = try reader.parse(candidate.type, candidate.text, candidate.references)
        let (guid, equal) = try candidate.locate(in: state)
        let action = SchemaChange.Action.register(
            version: version, id: equal ?? 1,
            schema: equal == nil ? try candidate.stored(guid: guid) : nil, isImported: false)
        return .change(SchemaChange(action, of: name, in: state), version: version)
    }

    /// An import keeps the text as it is, whether or not it parses.
    private static func planImport(
        _ request: SchemaRequest, id: Int32, in subject: SchemaSubject, _ reader: RegistryReader
    ) throws(RegistryError) -> Plan {
        try SubjectChanges.checkImported(id)
        let state = reader.state
        let candidate = try SchemaCandidate(request, includingDeleted: true, reader)
        let guid =
            if let stated = request.guid { stated } else { try candidate.locate(in: state).guid }
        for entry in [state.entry(id), state.entry(guid: guid)].compactMap({ $0 })
        where try !candidate.isEqual(to: entry.schema) {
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
        let schema = state.entry(id) == nil ? try candidate.stored(guid: guid) : nil
        let action = SchemaChange.Action.register(
            version: version, id: id, schema: schema, isImported: true)
        return .change(SchemaChange(action, of: subject.name, in: state), version: version)
    }

    /// The number of a version that is not imported, if the mode and the request allow one.
    private static func newVersion(
        for request: SchemaRequest, in subject: SchemaSubject, mode: RegistryMode
    ) throws(RegistryError) -> Int32 {
        guard mode == .readWrite, request.id == nil else {
            let need =
                mode == .import
                ? ", which needs an id" : mode == .readWrite ? "; only IMPORT takes an id" : ""
            throw RegistryError(
                .notPermitted, "Subject \(subject.name) is in \(mode.name) mode\(need)")
        }
        let version = try nextVersion(of: subject)
        guard request.version ?? version == version else {
            throw RegistryError(.invalidSchema, "the next version of \(subject.name) is \(version)")
        }
        return version
    }

    private static func nextVersion(of subject: SchemaSubject) throws(RegistryError) -> Int32 {
        let last = subject.versions.last?.number ?? 0
        guard last < .max else {
            throw RegistryError(.notPermitted, "the versions of \(subject.name) are exhausted")
        }
        return last + 1
    }

    // MARK: Comparing

    /// The latest version that has a schema and some metadata.
    ///
    /// A request without metadata prefers a version without any, and then takes any other, since
    /// serializers do not know what others have added. An import can bring equivalent versions. The same
    /// text then goes first, so that it keeps its id.
    private mutating func match(
        _ candidate: SchemaCandidate, _ metadata: SchemaMetadata?,
        among versions: [SchemaSubject.Version], _ reader: RegistryReader
    ) -> SchemaSubject.Version? {
        let equal = self.versions(with: candidate, among: versions, reader)
        let exact = equal.filter {
            (metadata ?? .empty).finds(
                SchemaMetadata(of: reader.state[$0.id].schema), ofVersion: $0.number)
        }
        let matches = exact.isEmpty && metadata == nil ? equal : exact
        guard matches.count > 1 else { return matches.last }
        let text = candidate.printedText
        // Each of them was read above.
        return matches.last {
            (try? SchemaCandidate(reader.state[$0.id].schema, reader))?.printedText == text
        } ?? matches.last
    }

    /// The versions that have a schema, whatever their metadata.
    private mutating func versions(
        with candidate: SchemaCandidate, among versions: [SchemaSubject.Version],
        _ reader: RegistryReader
    ) -> [SchemaSubject.Version] {
        if digests.count > 2 * reader.state.entries.count { digests = [:] }
        let identity = candidate.identity
        let digest = MD5.digest(of: identity)
        return versions.filter { version in
            let schema = reader.state[version.id].schema
            guard schema.type == candidate.type.rawValue else { return false }
            if let known = digests[version.id], known.guid == schema.guid, known.identity != digest
            {
                return false
            }
            // A version whose text cannot be decompressed equals none.
            guard let own = try? SchemaCandidate(schema, reader).identity else { return false }
            digests[version.id] = (schema.guid, MD5.digest(of: own))
            return own == identity
        }
    }
}
