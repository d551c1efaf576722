// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import Records
internal import Schemas

/// The options that make `produce` encode JSON with registered schemas.
struct EncodingOptions: ParsableArguments, Sendable {
    @Option(
        help: ArgumentHelp(
            "Encode each value, which is JSON, with this schema.", valueName: "subject[:version]"),
        transform: SubjectVersion.init)
    var schema: SubjectVersion?

    @Option(
        help: ArgumentHelp("The same for keys.", valueName: "subject[:version]"),
        transform: SubjectVersion.init)
    var keySchema: SubjectVersion?

    @Option(
        help: ArgumentHelp(
            "The Protobuf message of the values. (default: the first)", valueName: "name"))
    var message: String?

    func check() throws(Fault) {
        guard message != nil, schema == nil else { return }
        throw Fault(.invalidUsage, "--message requires --schema", hint: "Add --schema SUBJECT.")
    }

    /// `nil` without any schema.
    func encoder(_ client: CordwoodClient) async throws -> RecordEncoder? {
        guard schema != nil || keySchema != nil else { return nil }
        return RecordEncoder(
            key: try await .init(keySchema, nil, client),
            value: try await .init(schema, message, client))
    }
}

/// Encodes the JSON of keys and values, with the id of its schema in front.
struct RecordEncoder: Sendable {
    struct Side: Sendable {
        private let schema: Schema
        private let tag: [UInt8]
        private let selector: [UInt8]

        init?(_ name: SubjectVersion?, _ message: String?, _ client: CordwoodClient) async throws {
            guard let name else { return nil }
            let (id, parsed) = try await client.schema(name.request)
            (schema, tag) = (parsed, SchemaTag.id(id).bytes)
            do {
                selector = try parsed.selector(ofMessage: message)
            } catch {
                throw Fault(
                    .invalidUsage, error.description,
                    hint: "See `cordwood schema show \(name.text)`.")
            }
        }

        fileprivate func encode(_ json: [UInt8]) throws(SchemaError) -> [UInt8] {
            tag + (try schema.encode(json, selector: selector))
        }

        /// Takes a key that is no JSON for its schema as a string, so that `-k u42` works.
        fileprivate func encode(key: [UInt8]) throws(SchemaError) -> [UInt8] {
            do {
                return try encode(key)
            } catch {
                var quoted: [UInt8] = []
                JSON.appendQuoted(key[...], to: &quoted)
                guard key.first != UInt8(ascii: "{"), let encoded = try? encode(quoted) else {
                    throw error
                }
                return encoded
            }
        }
    }

    let key: Side?
    let value: Side?

    /// Nulls stay null.
    func encode(_ record: inout Record) throws(BadInput) {
        var side = "key"
        do {
            if let key, let json = record.key { record.key = try key.encode(key: json) }
            side = "value"
            if let value, let json = record.value { record.value = try value.encode(json) }
        } catch {
            throw BadInput(
                Listing.printable("its \(side) does not match the schema: \(error.withoutLine)"),
                hint: "Compare it with `cordwood schema show`.")
        }
        // These would name the schema of an earlier encoding.
        record.headers.removeAll {
            key != nil && $0.name == SchemaTag.Side.key.header
                || value != nil && $0.name == SchemaTag.Side.value.header
        }
    }
}
