// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Compression
package import Records
package import Schemas

/// The registry as one caller may see it.
///
/// A schema is readable if one of its subjects is, or if a readable schema references it.
package struct RegistryReader: Sendable {
    /// The limits of the direct and indirect references of a schema.
    private static let (dependenciesMax, dependencySizeMax) = (500, 2 << 20)

    package let state: RegistryState
    private let mayDescribe: @Sendable (String) -> Bool

    /// - Parameter mayDescribe: Whether the caller may describe a subject.
    package init(
        _ state: RegistryState, mayDescribe: @escaping @Sendable (String) -> Bool = { _ in true }
    ) {
        self.state = state
        self.mayDescribe = mayDescribe
    }

    // MARK: Subjects

    /// The subjects that have versions, by name.
    package func subjects(withPrefix prefix: String = "", includingDeleted: Bool) -> [SchemaSubject]
    {
        state.subjects.filter { subject in
            subject.name.utf8.starts(with: prefix.utf8)
                && subject.versions.contains { includingDeleted || !$0.isDeleted }
                && mayDescribe(subject.name)
        }
    }

    /// The versions of a subject, ascending; there is at least one.
    package func versions(of name: String, includingDeleted: Bool) throws(RegistryError)
        -> [SchemaSubject.Version]
    {
        try requireAccess(to: name)
        return try state.versions(of: name, includingDeleted: includingDeleted)
    }

    package func version(_ version: VersionName, of name: String, includingDeleted: Bool)
        throws(RegistryError) -> SchemaSubject.Version
    {
        if !mayDescribe(name) {
            guard case .number(let number) = version,
                let found = state.subject(name).version(number),
                isReferenced({
                    $0.version == found.number && $0.subject.utf8.elementsEqual(name.utf8)
                })
            else { throw .denied("the subject \(name)", subject: name) }
        }
        return try state.version(version, of: name, includingDeleted: includingDeleted)
    }

    /// The settings of a subject, or of the registry for an empty name, without their fallbacks.
    package func settings(of name: String) throws(RegistryError) -> SchemaSubject.Settings {
        if !name.isEmpty { try requireAccess(to: name) }
        return state.subject(name).settings
    }

    func requireAccess(to name: String) throws(RegistryError) {
        guard mayDescribe(name) else { throw .denied("the subject \(name)", subject: name) }
    }

    // MARK: Schemas

    package func entry(_ tag: SchemaTag) throws(RegistryError) -> RegistryState.Entry {
        guard let entry = state.entry(tag) else {
            throw RegistryError(.schemaNotFound, "Schema \(tag) not found")
        }
        guard
            entry.usages.contains(where: { mayDescribe($0.subject) })
                || isReferenced({ $0.id == entry.id })
        else { throw .denied("a subject of the schema \(tag)", subject: "") }
        return entry
    }

    /// The versions that have a schema.
    package func usages(of entry: RegistryState.Entry, includingDeleted: Bool) -> [RegistryState
        .Usage]
    {
        entry.usages.filter { (includingDeleted || state.isLive($0)) && mayDescribe($0.subject) }
    }

    /// Whether a readable schema has a certain reference, directly or indirectly.
    private func isReferenced(_ isWanted: (StoredSchema.Reference) -> Bool) -> Bool {
        var pending = state.entries.filter { entry in
            !entry.schema.references.isEmpty && entry.usages.contains { mayDescribe($0.subject) }
        }
        var seen = Set(pending.map(\.id))
        while let entry = pending.popLast() {
            for reference in entry.schema.references {
                if isWanted(reference) { return true }
                if seen.insert(reference.id).inserted { pending.append(state[reference.id]) }
            }
        }
        return false
    }

    /// The texts of direct and indirect references, each after its own.
    package func dependencies(of references: [StoredSchema.Reference]) throws(RegistryError)
        -> [Schema.Dependency]
    {
        var (unread, found, size) = (try closure(of: references), [Schema.Dependency](), 0)
        func add(_ reference: StoredSchema.Reference) throws(RegistryError) {
            guard let id = unread.removeValue(forKey: [reference.name, reference.subject]) else {
                return
            }
            let text = try state[id].schema.plainText
            size += text.utf8.count
            guard size <= Self.dependencySizeMax else { throw Self.tooManyDependencies }
            for inner in state[id].schema.references { try add(inner) }
            found.append(Schema.Dependency(name: reference.name, text: text))
        }
        for reference in references { try add(reference) }
        return found
    }

    /// The ids of all references, by name and subject.
    ///
    /// A shared file can be reached in several versions. The nearest one counts, then the latest.
    private func closure(of references: [StoredSchema.Reference]) throws(RegistryError)
        -> [[String]: Int32]
    {
        var (ids, level) = ([[String]: Int32](), references)
        while !level.isEmpty {
            var next: [StoredSchema.Reference] = []
            for reference in level.sorted(by: { $0.version > $1.version })
            where ids[[reference.name, reference.subject]] == nil {
                guard ids.count < Self.dependenciesMax else { throw Self.tooManyDependencies }
                ids[[reference.name, reference.subject]] = reference.id
                next += state[reference.id].schema.references
            }
            level = next
        }
        return ids
    }

    private static let tooManyDependencies = RegistryError(
        .tooLarge,
        "a schema may reference at most \(dependenciesMax) others, of \(dependencySizeMax) bytes in all"
    )

    /// Parses a registered schema, which may fail for an imported one.
    package func parse(_ schema: StoredSchema) throws(RegistryError) -> Schema {
        do {
            return try parse(try schema.schemaType, try schema.plainText, schema.references)
        } catch {
            throw RegistryError(error.code, "the schema is stored only as text: \(error.message)")
        }
    }

    /// The text of a registered schema in a format of Confluent's API; `nil` for its stored text.
    package func text(of schema: StoredSchema, inFormat format: String) throws(RegistryError)
        -> String?
    {
        do {
            return try parse(schema).text(inFormat: format)
        } catch {
            // The stored text must not pass for a descriptor, or for a schema without references.
            switch (try schema.schemaType, format.lowercased()) {
            case (.protobuf, "serialized"): throw error
            case (.avro, "resolved") where !schema.references.isEmpty: throw error
            default: return nil
            }
        }
    }

    func parse(_ type: SchemaType, _ text: String, _ references: [StoredSchema.Reference])
        throws(RegistryError) -> Schema
    {
        let dependencies = try dependencies(of: references)
        do {
            return try Schema(type, text, dependencies: dependencies)
        } catch {
            throw RegistryError(.invalidSchema, "Invalid schema (\(type.name)): \(error)")
        }
    }
}

extension RegistryState {
    package func entry(_ tag: SchemaTag) -> Entry? {
        switch tag {
        case .id(let id): entry(id)
        case .guid(let guid): entry(guid: guid)
        }
    }

    /// The schema of a version or a reference in this state.
    package subscript(id: Int32) -> Entry {
        guard let entry = entry(id) else {
            preconditionFailure("schema \(id) is in use, and missing")
        }
        return entry
    }

    /// The settings that apply to a subject.
    package func effectiveSettings(of name: String) -> SubjectRules {
        SubjectRules(own: subject(name).settings, global: subject("").settings)
    }

    func versions(of name: String, includingDeleted: Bool) throws(RegistryError) -> [SchemaSubject
        .Version]
    {
        let versions = includingDeleted ? subject(name).versions : subject(name).liveVersions
        guard !versions.isEmpty else {
            throw RegistryError(.subjectNotFound, "Subject '\(name.prefix(300))' not found.")
        }
        return versions
    }

    func version(_ version: VersionName, of name: String, includingDeleted: Bool)
        throws(RegistryError)
        -> SchemaSubject.Version
    {
        let versions = try versions(of: name, includingDeleted: includingDeleted)
        guard case .number(let number) = version else { return versions[versions.count - 1] }
        guard let found = versions.first(where: { $0.number == number }) else {
            throw RegistryError(.versionNotFound, "Version \(number) not found.")
        }
        return found
    }
}

extension StoredSchema {
    package var schemaType: SchemaType {
        get throws(RegistryError) {
            guard let type = SchemaType(rawValue: type) else {
                throw RegistryError(.storeFailed, "this release does not know the schema's type")
            }
            return type
        }
    }

    /// The text, decompressed.
    package var plainText: String {
        get throws(RegistryError) {
            do {
                let bytes = try unsafe text.withUnsafeBytes {
                    try unsafe Codec.gzip.decompress($0, limit: Schema.textSizeMax)
                }
                return String(decoding: bytes, as: UTF8.self)
            } catch {
                throw RegistryError(.storeFailed, "the stored schema cannot be read: \(error)")
            }
        }
    }

    static func packed(_ text: String) throws(RegistryError) -> [UInt8] {
        do {
            return try unsafe Array(text.utf8).withUnsafeBytes {
                try unsafe Codec.gzip.compress($0)
            }
        } catch {
            throw RegistryError(.storeFailed, "the schema cannot be compressed: \(error)")
        }
    }
}
