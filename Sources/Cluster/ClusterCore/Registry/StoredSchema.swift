// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A registered schema, whose text the state never parses, so that releases cannot disagree about it.
///
/// A class, since every change of the registry copies the list of all schemas.
package final class StoredSchema: Sendable, Equatable {
    /// A version of another subject that the schema uses.
    package struct Reference: Sendable, Equatable {
        /// The name of the reference in the schema's text.
        package var name: String
        package var subject: String
        package var version: Int32
        /// The id of that version, which stays as long as the reference does.
        package var id: Int32

        package init(name: String, subject: String, version: Int32, id: Int32) {
            self.name = name
            self.subject = subject
            self.version = version
            self.id = id
        }
    }

    package let guid: UInt128
    package let type: UInt8
    /// Compressed with gzip.
    package let text: [UInt8]
    package let references: [Reference]
    /// JSON of at most 65,535 bytes, or empty.
    package let metadata: String

    package init(
        guid: UInt128, type: UInt8, text: [UInt8], references: [Reference], metadata: String
    ) {
        self.guid = guid
        self.type = type
        self.text = text
        self.references = references
        self.metadata = metadata
    }

    package static func == (one: StoredSchema, other: StoredSchema) -> Bool {
        (one.guid, one.type, one.text, one.references, one.metadata)
            == (other.guid, other.type, other.text, other.references, other.metadata)
    }

    /// The schema's share of the registry's size limit, in bytes; exceeds its size in a snapshot.
    var size: Int {
        references.reduce(192 + text.count + metadata.utf8.count) {
            $0 + 64 + $1.name.utf8.count + $1.subject.utf8.count
        }
    }
}

/// A u128 GUID, a u8 type, the u32 size and the bytes of the text, the list of references, and the
/// text of the metadata.
extension StoredSchema: ByteCodable {
    package convenience init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            guid: try reader.read(), type: try reader.read(), text: try reader.readSized(),
            references: try reader.read(), metadata: try reader.read())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(guid)
        bytes.write(type)
        bytes.write(sized: text)
        bytes.write(references)
        bytes.write(metadata)
    }
}

/// The texts name and subject, an i32 version and an i32 id.
extension StoredSchema.Reference: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        subject = try reader.read()
        version = try reader.read()
        id = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(subject)
        bytes.write(version)
        bytes.write(id)
    }
}
