// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Schemas

/// A schema with its references resolved, which need not parse: an import stores any text.
struct SchemaCandidate {
    let type: SchemaType
    let references: [StoredSchema.Reference]
    private(set) var parsed: Result<Schema, RegistryError>
    /// The text and the metadata to store.
    var text: String
    var metadata: SchemaMetadata

    init(_ request: SchemaRequest, includingDeleted: Bool, _ reader: RegistryReader)
        throws(RegistryError)
    {
        guard !request.text.isEmpty else { throw SchemaRequest.empty }
        self.init(
            request.type, request.text,
            try Self.resolve(request.references, includingDeleted: includingDeleted, reader),
            request.metadata ?? .empty, reader)
    }

    init(_ schema: StoredSchema, _ reader: RegistryReader) throws(RegistryError) {
        self.init(
            try schema.schemaType, try schema.plainText, schema.references,
            SchemaMetadata(of: schema), reader)
    }

    private init(
        _ type: SchemaType, _ text: String, _ references: [StoredSchema.Reference],
        _ metadata: SchemaMetadata, _ reader: RegistryReader
    ) {
        self.type = type
        self.text = text
        self.references = references
        self.metadata = metadata
        parsed = Result { () throws(RegistryError) in try reader.parse(type, text, references) }
    }

    /// The schema with the message indexes of Confluent's normal form.
    var skippingMapEntries: SchemaCandidate {
        var candidate = self
        candidate.parsed = parsed.map(\.skippingMapEntries)
        return candidate
    }

    /// The schema with the message indexes of a serializer that normalizes it.
    ///
    /// Java's sends a text, and then skips map entries. Python's sends a descriptor, and counts them.
    var asNormalizedBySender: SchemaCandidate {
        if case .success(let schema) = parsed, schema.isDescriptor {
            self
        } else {
            skippingMapEntries
        }
    }

    /// Bytes that are equal for the same schema in any layout.
    var identity: [UInt8] {
        if case .success(let schema) = parsed { return [1] + schema.identity.utf8 }
        let targets = references.map { "\($0.name)\0\($0.id)\0" }.sorted().joined()
        return [0] + targets.utf8 + type.outline(of: text)
    }

    /// The text as a registration would store it.
    var printedText: String {
        guard case .success(let schema) = parsed else { return text }
        return schema.text(isNormal: false)
    }

    /// The GUID for the schema, and the id of the equal schema if one is registered.
    ///
    /// The GUID does not cover the type, and MD5 has collisions; the next free one is taken then.
    func locate(in state: RegistryState) throws(RegistryError) -> (guid: UInt128, id: Int32?) {
        var content = Array(text.utf8)
        for reference in references {
            content += Array(reference.name.utf8) + reference.subject.utf8
            content.appendBigEndian(reference.version)
        }
        var guid = MD5.digest(of: content + metadata.hashedBytes)
        while let entry = state.entry(guid: guid) {
            if try isEqual(to: entry.schema) { return (guid, entry.id) }
            guid &+= 1
        }
        return (guid, nil)
    }

    func isEqual(to schema: StoredSchema) throws(RegistryError) -> Bool {
        guard schema.type == type.rawValue, schema.references == references,
            schema.metadata == metadata.text
        else { return false }
        return try schema.plainText.utf8.elementsEqual(text.utf8)
    }

    func stored(guid: UInt128) throws(RegistryError) -> StoredSchema {
        StoredSchema(
            guid: guid, type: type.rawValue, text: try StoredSchema.packed(text),
            references: references, metadata: metadata.text)
    }

    private static func resolve(
        _ asked: [SchemaRequest.Reference], includingDeleted: Bool, _ reader: RegistryReader
    ) throws(RegistryError) -> [StoredSchema.Reference] {
        guard asked.count <= 500, asked.allSatisfy({ $0.name.utf8.count <= 1024 }) else {
            throw RegistryError(
                .tooLarge, "a schema has at most 500 references, with names of at most 1024 bytes")
        }
        return try asked.map { reference throws(RegistryError) in
            let subject = SubjectName.plain(reference.subject)
            do throws(RegistryError) {
                let found = try reader.version(
                    reference.version == -1 ? .latest : .number(reference.version), of: subject,
                    includingDeleted: includingDeleted)
                return StoredSchema.Reference(
                    name: reference.name, subject: subject, version: found.number, id: found.id)
            } catch {
                guard error.isAbsence else { throw error }
                throw RegistryError(
                    .invalidSchema,
                    "Invalid schema: the reference '\(reference.name)' names version \(reference.version) of "
                        + "'\(subject.prefix(300))', which does not exist")
            }
        }
    }
}
