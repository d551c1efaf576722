// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A registered schema, whose text the state never parses, so that releases cannot disagree about it.
///
/// A class, since every change of the registry copies the list of all schemas.
package final class StoredSchema: Sendable, Equatable {
    /// A version of another subject that the schema uses.
    package struct Reference: Sendable, Equatable {
        /// The name by which the text means it.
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

    /// The bytes that the schema counts for; more than it takes in a snapshot.
    var size: Int {
        references.reduce(192 + text.count + metadata.utf8.count) {
            $0 + 64 + $1.name.utf8.count + $1.subject.utf8.count
        }
    }

    /// Appends u128 GUID, u8 type, u32 size and the text, the list of references (texts name and
    /// subject, i32 version and id), and the text of the metadata.
    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(guid)
        bytes.append(type)
        bytes.appendBigEndian(UInt32(text.count))
        bytes += text
        bytes.appendList(references) { reference, bytes in
            bytes.appendText(reference.name)
            bytes.appendText(reference.subject)
            bytes.appendBigEndian(reference.version)
            bytes.appendBigEndian(reference.id)
        }
        bytes.appendText(metadata)
    }

    convenience init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            guid: try reader.integer(), type: try reader.integer(),
            text: try reader.fixed(Int(try reader.integer(UInt32.self))),
            references: try reader.list { reader throws(ByteReader.Malformed) in
                Reference(
                    name: try reader.text(), subject: try reader.text(),
                    version: try reader.integer(), id: try reader.integer())
            }, metadata: try reader.text())
    }
}
