// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Faults
internal import LogAPI
internal import Schemas

/// The arguments that name a schema's file.
struct SchemaFileOptions: ParsableArguments, Sendable {
    @Argument(help: "The schema's file; - for standard input.", completion: .file())
    var file: String

    @Option(help: "avro, json or protobuf. (default: by the file's ending .avsc, .json or .proto)")
    var type: String?

    @Option(
        name: [.short, .long],
        help: ArgumentHelp(
            "A registered schema that this one uses under a name; may be repeated.",
            valueName: "name=subject[:version]"))
    var reference: [String] = []

    func read(in session: Session) async throws -> Cordwood_V1_Schema {
        let input = file == "-" ? session.input : try Input.file(file)
        let bytes = try await input.readAll(limit: Schema.textSizeMax)
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw Fault(.inputUnreadable, "\(input.name) is not UTF-8", hint: "Save it as UTF-8.")
        }
        var schema = Cordwood_V1_Schema()
        (schema.type, schema.text) = (try schemaType(of: text).name, text)
        for given in reference {
            // The usage error below says more than the parser's.
            guard let pair = NameAndValue(given), let target = try? SubjectVersion(pair.value)
            else {
                throw Fault(
                    .invalidUsage, "invalid reference '\(given)'",
                    hint: "--reference NAME=SUBJECT[:VERSION]")
            }
            var item = Cordwood_V1_SchemaReference()
            (item.name, item.subject, item.version) = (
                pair.name, target.subject, target.version == 0 ? -1 : target.version
            )
            schema.references.append(item)
        }
        return schema
    }

    private func schemaType(of text: String) throws(Fault) -> SchemaType {
        let found = Self.type(ofFile: file, text: text)
        guard let found = type.map(SchemaType.init(name:)) ?? found else {
            throw Fault(
                .invalidUsage, "the type of \(file) is unknown",
                hint: "Add --type avro, json or protobuf.")
        }
        return found
    }

    /// The type that the name and the text of a file suggest.
    static func type(ofFile file: String, text: String) -> SchemaType? {
        let endings: [Substring: SchemaType] = [
            "avsc": .avro, "avro": .avro, "json": .json, "proto": .protobuf,
        ]
        var found = file.lowercased().split(separator: ".").last.flatMap { endings[$0] }
        // People also keep Avro in .json files; the type "record" is no JSON Schema.
        if found == .json, (try? Schema(.json, text)) == nil, text.contains(#""record""#) {
            found = .avro
        }
        return found
    }
}
