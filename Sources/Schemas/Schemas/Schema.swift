// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Records

/// The languages of schemas; the raw values are stored.
package enum SchemaType: UInt8, Sendable, CaseIterable {
    case avro, json, protobuf

    /// The name in Confluent's API.
    package var name: String { "\(self)".uppercased() }

    package init?(name: String) {
        guard let type = Self.allCases.first(where: { $0.name == name.uppercased() }) else {
            return nil
        }
        self = type
    }
}

/// A parsed schema with all that it references.
package struct Schema: Sendable {
    /// The text of a referenced schema, and the name under which it is referenced.
    package struct Dependency: Sendable, Equatable {
        package var name: String
        package var text: String

        package init(name: String, text: String) {
            self.name = name
            self.text = text
        }
    }

    private enum Content {
        case avro(AvroSchema)
        case json(JSONSchema)
        case protobuf(ProtoSchema)
    }

    /// The limit of a schema's text, in bytes.
    package static let textSizeMax = 1 << 20
    /// The limit of a payload as JSON, in bytes.
    package static let outputSizeMax = 16 << 20

    private var content: Content

    /// Parses a schema.
    ///
    /// - Parameter dependencies: The direct and indirect references, each after its own.
    package init(
        _ type: SchemaType, _ text: String, dependencies: [Dependency] = []
    ) throws(SchemaError) {
        guard text.utf8.count <= Self.textSizeMax else {
            throw SchemaError("the schema exceeds \(Self.textSizeMax) bytes")
        }
        content =
            switch type {
            case .avro: .avro(try AvroParser.parse(text, dependencies))
            case .json: .json(try JSONSchemaParser.parse(text, dependencies))
            case .protobuf: .protobuf(try ProtoSchema(text, dependencies))
            }
    }

    /// Throws unless the schema may become a new version; stored and imported ones need only parse.
    package func checkAsNew() throws(SchemaError) {
        if case .avro(let schema) = content { try AvroChecks.check(schema) }
    }

    // MARK: Forms

    /// Whether the source was a Protobuf descriptor, whose senders always count map entries as messages.
    package var isDescriptor: Bool {
        if case .protobuf(let schema) = content { schema.file.isDescriptor } else { false }
    }

    /// The schema with the message indexes of Confluent's normal form, which has no map entries.
    package var skippingMapEntries: Schema {
        guard case .protobuf(let schema) = content else { return self }
        var changed = self
        changed.content = .protobuf(schema.skippingMapEntries)
        return changed
    }

    /// The text without comments and layout; the normal form also without arbitrary orders.
    package func text(isNormal: Bool) -> String {
        switch content {
        case .avro(let schema): AvroPrinter.text(of: schema, isNormal: isNormal)
        case .json(let schema):
            (isNormal ? schema.source.sortingMembers : schema.source).respellingExponents(plus: "+")
                .text
        case .protobuf(let schema): schema.text(isNormal: isNormal)
        }
    }

    /// A text that is equal for schemas with equal normal forms, resolved references and message indexes.
    package var identity: String {
        switch content {
        case .avro(let schema): AvroPrinter.identity(of: schema)
        case .json(let schema):
            JSON.array([schema.source, .object(schema.referenced)]).canonicalText(
                keepsIntegers: true)
        case .protobuf(let schema): schema.identity
        }
    }

    /// The text in a format of Confluent's API; `nil` if the type does not have it.
    ///
    /// `serialized` is a Protobuf descriptor in base64, and `resolved` Avro with its references inside.
    package func text(inFormat format: String) -> String? {
        switch (content, format.lowercased()) {
        case (.protobuf(let schema), "serialized"): Base64.encode(schema.descriptor)
        case (.avro(let schema), "resolved"): AvroPrinter.resolved(schema)
        default: nil
        }
    }

    /// The fields of the outermost record or object, or of the outermost messages without their oneofs.
    package var topLevelFields: [String] {
        switch content {
        case .avro(let schema): schema.nodes[schema.root].fields.map(\.name)
        case .json(let schema): schema.source["properties"]?.asObject?.map(\.name) ?? []
        case .protobuf(let schema):
            schema.file.body.messages.flatMap(\.fields).filter { $0.oneof == nil }.map(\.name)
        }
    }

    // MARK: Compatibility

    /// Throws unless this schema can read all data that was written with another one.
    ///
    /// - Parameter isLenient: Whether the objects of JSON Schemas may gain and lose properties freely.
    package func checkReading(_ writer: Schema, isLenient: Bool = false) throws(SchemaError) {
        switch (content, writer.content) {
        case (.avro(let reader), .avro(let writer)): try AvroComparison.check(reader, writer)
        case (.json(let reader), .json(let writer)):
            try JSONSchemaComparison.check(reader, writer, isLenient: isLenient)
        case (.protobuf(let reader), .protobuf(let writer)):
            try ProtoComparison.check(reader, writer)
        default: throw SchemaError("the schemas are of different types")
        }
    }

    // MARK: Data

    /// Converts a key or a value to JSON of at most a number of bytes.
    package func decode(
        _ data: FramedData, sizeMax: Int = outputSizeMax, times: TimeForm = .stored
    ) throws(SchemaError) -> [UInt8] {
        guard data.payload.count <= sizeMax else { throw .outputExceeds(sizeMax) }
        switch content {
        case .avro(let schema):
            return try AvroDecoder.json(of: data.payload, schema, sizeMax, times: times)
        case .protobuf(let schema):
            return try ProtoDecoder.json(of: data, schema, sizeMax, times: times)
        case .json:
            return try JSON.reading(Array(data.payload), valuesMax: sizeMax / 16) {
                Array($0.text.utf8)
            }
        }
    }

    /// Returns the bytes between the tag and the payload, which select a Protobuf message.
    ///
    /// - Parameter message: `nil` for the first one.
    package func selector(ofMessage message: String?) throws(SchemaError) -> [UInt8] {
        if case .protobuf(let schema) = content { return try schema.selector(of: message) }
        guard message == nil else { throw SchemaError("only Protobuf schemas have messages") }
        return []
    }

    /// Converts JSON to a selector and a payload; JSON Schemas are not enforced.
    ///
    /// Dates and times may have either ``TimeForm``.
    package func encode(_ json: [UInt8], selector: [UInt8] = []) throws(SchemaError) -> [UInt8] {
        let value = try JSON.reading(json, valuesMax: Self.outputSizeMax / 16) { $0 }
        switch content {
        case .avro(let schema): return try AvroEncoder.payload(of: value, schema)
        case .json: return Array(value.text.utf8)
        case .protobuf(let schema):
            var indexes = selector[...]
            let message = try schema.message(selectedBy: &indexes)
            return try selector + ProtoEncoder.payload(of: value, message, schema.pool)
        }
    }
}
