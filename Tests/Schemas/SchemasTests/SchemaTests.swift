// SPDX-License-Identifier: Apache-2.0

import Bytes
import Foundation
import Records
import Schemas
import Testing

@Suite("Schemas of the three formats")
struct SchemaTests {
    private static let endings: [SchemaType: String] = [
        .avro: "avsc", .json: "json", .protobuf: "proto",
    ]

    private static func sample(_ type: SchemaType) throws -> String {
        let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        return try String(
            contentsOf: folder.appending(path: "Samples/order.\(endings[type] ?? "")"),
            encoding: .utf8)
    }

    private static func json(_ payload: [UInt8], _ schema: Schema) throws -> String {
        let data = try #require(
            FramedData(.value, of: Record(key: nil, value: SchemaTag.id(1).bytes + payload)))
        return String(decoding: try schema.decode(data, sizeMax: 1 << 16), as: UTF8.self)
    }

    @Test("stay the same in every form, and with any line ends", arguments: SchemaType.allCases)
    func forms(type: SchemaType) throws {
        let text = try Self.sample(type)
        let schema = try Schema(type, text)
        let layouts = ["\r\n", "\r"].map { "\u{feff}" + text.replacing("\n", with: $0) }
        for form in [false, true].map(schema.text(isNormal:)) + layouts {
            let again = try Schema(type, form)
            #expect(again.identity == schema.identity)
            #expect(again.text(isNormal: true) == schema.text(isNormal: true))
            try again.checkReading(schema)
        }
    }

    @Test(
        "name the line, the column and the reason of a mistake",
        arguments: [
            (
                SchemaType.avro, "{\n\"type\": \"record\",}",
                "line 2, column 18: expected a name in double quotes"
            ),
            (.avro, #"["int", "int"]"#, "line 1, column 9: at /1: the union contains 'int' twice"),
            (
                .avro, #"{"type": "array", "items": "Missing"}"#,
                "line 1, column 28: at /items: unknown type 'Missing'"
            ),
            (
                .avro, #"{"type": "enum", "name": "1é"}"#,
                "line 1, column 26: at /name: '1é' is not a name"
            ),
            (
                .json, #"{"properties": {"a": {"type": "int"}}}"#,
                "line 1, column 31: at /properties/a/type: \"type\" must be"
            ),
            (
                .json, ##"{"$ref": "#/$defs/a"}"##,
                "line 1, column 10: at /$ref: '#/$defs/a' is neither"
            ),
            (
                .protobuf, "syntax = 'proto3';\rmessage A { int32 a = 1 }",
                "line 2, column 25: expected ';', not '}'"
            ),
            (
                .protobuf, "message A {\n  optional B b = 1; }",
                "line 2, column 12: unknown type 'B'"
            ),
            (
                .protobuf, "message A { optional google.type.Date d = 1; }",
                "line 1, column 22: unknown type"
            ),
            (
                .protobuf, "message A { reserved 1; optional bool b = 1; }",
                "line 1, column 34: the number 1"
            ),
            (
                .protobuf, "import 'a.proto'; message A { optional B b = 1; }",
                "line 1, column 40: unknown type 'B'; 'a.proto' is neither built in"
            ),
            (.protobuf, "edition = '1999';", "line 1, column 11: the edition is 2023 or"),
            (
                .protobuf, "edition = '2023'; message A { required bool b = 1; }",
                "line 1, column 40: an edition has features.field_presence"
            ),
            (.protobuf, "message A-B {}", "line 1, column 9: expected a name"),
        ])
    func mistakes(type: SchemaType, text: String, message: String) {
        let error = #expect(throws: SchemaError.self) { try Schema(type, text) }
        #expect(error?.description.prefix(message.count) == message[...])
    }

    @Test("of Avro are stored without redundant names, and found whatever references define")
    func avroForms() throws {
        let inner = #"{"type":"fixed","name":"F","namespace":"n","size":1}"#
        func outer(_ type: String) -> String {
            #"{"type":"record","name":"n.R","fields":[{"name":"f","type":\#(type)}]}"#
        }
        let whole = try Schema(.avro, outer(inner))
        #expect(
            whole.text(isNormal: false)
                == #"{"type":"record","name":"R","namespace":"n","fields":[{"name":"f","type":{"type":"fixed","name":"F","size":1}}]}"#
        )
        let parts = try Schema(
            .avro, outer(#""n.F""#), dependencies: [.init(name: "n.F", text: inner)])
        #expect(parts.identity == whole.identity)
        #expect(parts.text(inFormat: "resolved") == whole.text(isNormal: false))
    }

    @Test(
        "of Avro may have what its libraries accept, and keep a type outside all namespaces apart")
    func avroLeniency() throws {
        let schema = try Schema(
            .avro,
            """
            /* Licence */ {"type": "record", "name": "n.my-record", "doc": "// \\" NaN", "fields": [ // Fields
              {"name": "a-b", "type": "double", "default": NaN},
              {"name": "e", "type": {"type": "enum", "name": "E", "namespace": "", "symbols": ["A"]}},
              {"name": "f", "type": {"type": "fixed", "name": "E", "size": 1}}, {"name": "g", "type": ".E"}]}
            """)
        #expect(try Schema(.avro, schema.text(isNormal: false)).identity == schema.identity)
        let payload = try schema.encode(Array(#"{"e": "A", "f": "x", "g": "A"}"#.utf8))
        #expect(try Self.json(payload, schema) == #"{"a-b":"NaN","e":"A","f":"x","g":"A"}"#)
    }

    @Test(
        "of Avro need names and defaults that Java takes, if they are new",
        arguments: [
            (#""b","type":"string","default":null"#, false), (#""a-b","type":"int""#, false),
            (#""b","type":"int","default":2147483648"#, false),
            (#""b","type":"long","default":1.0"#, false),
            (#""b","type":{"type":"array","items":"int"},"default":["1"]"#, false),
            (#""b","type":["null","int"],"default":"null""#, false),
            (#""b","type":{"type":"enum","name":"E","symbols":["A"]},"default":"B""#, false),
            (#""b","type":{"type":"enum","name":"E","symbols":["A"],"default":"B"}"#, false),
            (#""b","type":{"type":"fixed","name":"F-1","size":1}"#, false),
            (#""b","type":"R","default":{}"#, false), (#""b","type":"int","order":"up""#, false),
            (#""é","type":["string","null"],"default":null"#, true),
            (#""b","type":"double","default":"1.5""#, true),
            (
                #""b","type":{"type":"record","name":"S","fields":[{"name":"c","type":"int","default":1}]},"default":{}"#,
                true
            ),
        ])
    func avroChecks(field: String, isValid: Bool) throws {
        let text =
            #"{"type":"record","name":"R","namespace":"db-1.inv","fields":[{"name":\#(field)}]}"#
        let schema = try Schema(.avro, text)
        #expect(((try? schema.checkAsNew()) != nil) == isValid)
        try Schema(.avro, #"["db-1.inv.R"]"#, dependencies: [.init(name: "R", text: text)])
            .checkAsNew()
    }

    @Test("are the same in any spelling of a number", arguments: [SchemaType.avro, .json])
    func numbers(type: SchemaType) throws {
        func schema(_ number: String) throws -> Schema {
            try Schema(type, #"{"type":"string","enum":[\#(number)]}"#)
        }
        #expect(try schema("1e308").text(isNormal: false) == schema("1e+308").text(isNormal: false))
        for other in ["1e+308", "1.0E308", "0.010e310"] {
            #expect(try schema(other).identity == schema("1e308").identity)
            try schema(other).checkReading(schema("1e308"))
        }
        let distinct = [
            "1e308", "1e-308", "-1e308", "1.00000000000000000001e308", "1", "1.0", "1e99999999999",
        ]
        #expect(try Set(distinct.map { try schema($0).identity }).count == distinct.count)
    }

    @Test(
        "of Avro encode no value as another one",
        arguments: [#""d": "12,50""#, #""d": 100.00"#, #""d": 0.125"#, #""f": 1e60"#, #""f": "x""#])
    func avroMismatch(member: String) throws {
        let decimal = #"{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}"#
        let fields =
            #"{"name":"d","type":\#(decimal),"default":"\u0001"},{"name":"f","type":["null","float"]}"#
        let schema = try Schema(.avro, #"{"type":"record","name":"R","fields":[\#(fields)]}"#)
        #expect(
            try Self.json(schema.encode(Array(#"{"f": ""}"#.utf8)), schema)
                == #"{"d":0.01,"f":null}"#)
        #expect(throws: SchemaError.self) { try schema.encode(Array("{\(member)}".utf8)) }
    }

    @Test("of Protobuf keep the positions of messages when fields are sorted")
    func positions() throws {
        let schema = try Schema(.protobuf, Self.sample(.protobuf))
        let descriptor = try Schema(.protobuf, #require(schema.text(inFormat: "serialized")))
        for text in [
            schema.text(isNormal: true), descriptor.text(isNormal: false),
            descriptor.text(isNormal: true),
        ] {
            #expect(try Schema(.protobuf, text).selector(ofMessage: "Order.Line") == [4, 0, 0])
        }
        #expect(throws: SchemaError.self) { try schema.selector(ofMessage: "Order.Missing") }
    }

    @Test("of Protobuf merge the parts of a message, and keep the last field of a oneof")
    func merging() throws {
        let text =
            "syntax = 'proto3'; message A { A a = 1; repeated int32 n = 2; oneof o { bool b = 3; bool c = 4; } }"
        let payload: [UInt8] = [
            0, 0x0a, 2, 0x10, 1, 0x18, 1, 0x0a, 3, 0x12, 1, 2, 0x20, 0, 0x48, 9,
        ]
        #expect(try Self.json(payload, Schema(.protobuf, text)) == #"{"a":{"n":[1,2]},"c":false}"#)
    }

    @Test("end endless and deep data with an error")
    func limits() throws {
        let nulls = try Schema(.avro, #"{"type":"array","items":"null"}"#)
        #expect(throws: SchemaError.self) {
            try Self.json([0xfe, 0xff, 0xff, 0xff, 0xff, 0x7f], nulls)
        }
        let endless = try Schema(
            .avro, #"{"type":"record","name":"R","fields":[{"name":"r","type":"R","default":{}}]}"#)
        #expect(throws: SchemaError.self) { try Self.json([], endless) }
        #expect(throws: SchemaError.self) { try endless.encode(Array("{}".utf8)) }
    }

    @Test("take damaged texts and data without a trap", arguments: SchemaType.allCases)
    func damaged(type: SchemaType) throws {
        let text = Array(try Self.sample(type).utf8)
        let schema = try Schema(type, Self.sample(type))
        var (random, refusals) = (SplitMix64(seed: 1), 0)
        for _ in 0..<300 {
            var bytes = text
            bytes[Int.random(in: bytes.indices, using: &random)] =
                text.randomElement(using: &random) ?? 0
            let changed = try? Schema(type, String(decoding: bytes, as: UTF8.self))
            try? changed?.checkReading(schema)
            let data = (0..<12).map { _ in UInt8.random(in: 0...20, using: &random) }
            refusals += changed == nil || (try? Self.json([0] + data, schema)) == nil ? 1 : 0
        }
        #expect(refusals > 100)
    }
}
