// SPDX-License-Identifier: Apache-2.0

import Records
import Schemas
import Testing

@Suite("Protobuf schemas")
struct ProtobufTests {
    private static let messages =
        "message Deposit { int64 cents = 1; } message Withdrawal { int64 debit = 1; }"
    private static let account = proto3(
        "message Account { map<string, string> labels = 1; \(messages) }")

    private static func proto3(_ text: String) -> String { "syntax = 'proto3'; \(text)" }

    /// The account as Java's serializer sends it.
    private static func spelledOut(entry: String = "LabelsEntry") -> String {
        proto3(
            """
            message Account { repeated .Account.\(entry) labels = 1;
              message \(entry) { option map_entry = true; string key = 1; string value = 2; } \(messages) }
            """)
    }

    private static func json(_ payload: [UInt8], _ schema: Schema) throws -> String {
        let data = try #require(
            FramedData(.value, of: Record(key: nil, value: SchemaTag.id(1).bytes + payload)))
        return String(decoding: try schema.decode(data, sizeMax: 1 << 16), as: UTF8.self)
    }

    /// The schema, and those of its stored text, its normal form and its descriptor.
    private static func forms(of schema: Schema, _ dependencies: [Schema.Dependency] = []) throws
        -> [Schema]
    {
        let texts =
            try [false, true].map(schema.text(isNormal:)) + [
                #require(schema.text(inFormat: "serialized"))
            ]
        return try [schema] + texts.map { try Schema(.protobuf, $0, dependencies: dependencies) }
    }

    @Test("count a map entry as a message only where the text spells it out, in every form")
    func indexes() throws {
        let implied = try Schema(.protobuf, Self.account)
        let spelled = try Schema(.protobuf, Self.spelledOut())
        #expect(implied.identity != spelled.identity)
        for (schema, selector) in [(implied, [4, 0, 0] as [UInt8]), (spelled, [4, 0, 2])] {
            for form in try Self.forms(of: schema) {
                #expect(form.identity == schema.identity)
                #expect(try form.selector(ofMessage: "Account.Deposit") == selector)
                #expect(try Self.json(selector + [8, 5], form) == #"{"cents":5}"#)
            }
        }
    }

    @Test("are stored with their maps after their messages, where protoc counts the same")
    func storedOrder() throws {
        let text = try Schema(.protobuf, Self.account).text(isNormal: false)
        #expect(text.hasSuffix("  map<string, string> labels = 1;\n}\n"))
    }

    @Test(
        "have no map entries in Confluent's normal form", arguments: ["LabelsEntry", "labelsEntry"])
    func normalForm(entry: String) throws {
        let implied = try Schema(.protobuf, Self.account)
        let skipping = try Schema(.protobuf, Self.spelledOut(entry: entry)).skippingMapEntries
        #expect(skipping.identity == implied.identity)
        #expect(skipping.text(isNormal: true) == implied.text(isNormal: true))
    }

    @Test(
        "are found with sorted enums, unless that changes a default",
        arguments: ["proto2", "proto3"])
    func sortedEnums(syntax: String) throws {
        let identities = try ["Z = 0; N = -1;", "N = -1; Z = 0;"].map {
            try Schema(.protobuf, "syntax = '\(syntax)'; enum E { \($0) }").identity
        }
        #expect((identities[0] == identities[1]) == (syntax == "proto3"))
    }

    @Test("read their own data if an extension repeats the number of a field")
    func repeatedNumber() throws {
        let schema = try Schema(
            .protobuf, "message A { required bool a = 1; } extend A { optional group G = 1 {} }")
        try schema.checkReading(schema)
    }

    @Test("read an index that leads to a map entry as protoc counts")
    func earlierRecords() throws {
        #expect(try Self.json([4, 0, 4, 8, 5], Schema(.protobuf, Self.account)) == #"{"debit":5}"#)
    }

    @Test("are found whatever the message indexes of their references")
    func referencedIndexes() throws {
        let identities = try [Self.account, Self.spelledOut()].map {
            try Schema(
                .protobuf, "import 'a'; message B { optional Account a = 1; }",
                dependencies: [.init(name: "a", text: $0)]
            ).identity
        }
        #expect(identities[0] == identities[1])
    }

    @Test("that only pass an import on have its messages")
    func publicImport() throws {
        let schema = try Schema(
            .protobuf, "import public 'a';", dependencies: [.init(name: "a", text: Self.account)])
        #expect(try Self.json([4, 0, 0, 8, 5], schema) == #"{"cents":5}"#)
    }

    @Test("may have the packages of Debezium's prefixes", arguments: ["db-1.inv", "1db.2027-01"])
    func packages(name: String) throws {
        let schema = try Schema(
            .protobuf,
            Self.proto3(
                "package \(name); message A { .\(name).A a = 1; double b = 2 [(x) = 1e-3]; }"))
        for form in try Self.forms(of: schema) {
            #expect(try Self.json([0, 0x0a, 0], form) == #"{"a":{}}"#)
        }
    }

    @Test("need no reference for an import that only options use")
    func optionImport() throws {
        let field = #"string a = 1 [(validate.rules).string.min_len = 1];"#
        let schema = try Schema(
            .protobuf, Self.proto3("import 'validate/validate.proto'; message A { \(field) }"))
        let forms = try Self.forms(of: schema).map { $0.text(isNormal: false) }
        #expect(forms.map { $0.contains(field) } == [true, true, true, false])
        #expect(forms.map { $0.contains("import") } == [true, true, true, false])
    }

    @Test(
        "may reach one file through two subjects, of which the first counts",
        arguments: [false, true])
    func sharedFile(isChanged: Bool) throws {
        let first = Schema.Dependency(name: "m", text: "message M { optional int32 a = 1; }")
        let second =
            isChanged ? .init(name: "m", text: "message M { optional int32 b = 1; }") : first
        let text = "import 'm'; message A { optional M m = 1; }"
        let schema = try Schema(.protobuf, text, dependencies: [first, second])
        #expect(try Self.json([0, 0x0a, 2, 8, 1], schema) == #"{"m":{"a":1}}"#)
        #expect(
            try (schema.identity != Schema(.protobuf, text, dependencies: [first]).identity)
                == isChanged)
        #expect(throws: SchemaError.self) {
            try Schema(
                .protobuf, text, dependencies: [first, .init(name: "other", text: second.text)])
        }
    }

    @Test(
        "encode and decode groups, and follow the features of editions",
        arguments: [
            (
                "message A { repeated group Item = 1 { optional group In = 2 { optional int32 n = 3; } } }",
                #"{"item":[{"in":{"n":1}},{}]}"#, [0x0b, 0x13, 0x18, 1, 0x14, 0x0c, 0x0b, 0x0c]
            ),
            (
                "message A { oneof o { group G = 1 {} } extensions 2; } extend A { optional group X = 2 {} }",
                #"{"g":{},"[x]":{}}"#, [0x0b, 0x0c, 0x13, 0x14]
            ),
            (
                """
                edition = "2023"; option features.message_encoding = DELIMITED;
                message A { reserved old; A a = 1; map<bool, A> m = 2; A b = 3 [features.message_encoding = LENGTH_PREFIXED]; }
                """,
                #"{"a":{},"m":{"true":{}},"b":{}}"#, [0x0b, 0x0c, 0x12, 4, 8, 1, 0x12, 0, 0x1a, 0]
            ),
            (
                """
                edition = "2024"; import option "google/protobuf/descriptor.proto";
                export message A { local enum E { Z = 0; } repeated E p = 1;
                  repeated int32 e = 2 [features = { repeated_field_encoding: EXPANDED }]; }
                """,
                #"{"p":["Z"],"e":[1]}"#, [0x0a, 1, 0, 0x10, 1]
            ),
        ] as [(String, String, [UInt8])])
    func codecs(text: String, json: String, payload: [UInt8]) throws {
        let schema = try Schema(.protobuf, text)
        for form in try Self.forms(of: schema) {
            #expect(form.identity == schema.identity)
            #expect(try form.encode(Array(json.utf8), selector: [0]) == [0] + payload)
            #expect(try Self.json([0] + payload, form) == json)
        }
    }

    @Test(
        "skip unknown groups, and refuse broken ones",
        arguments: [
            ([0x1b, 0x0b, 0x0c, 0x1c, 0x10, 1], #"{"n":1}"#), ([0x0b], nil), ([0x0c], nil),
            ([0x0b, 0x1c], nil),
            ([0x13, 0x14], nil),
            (Array(repeating: 0x0b, count: 999) + Array(repeating: 0x0c, count: 999), nil),
        ] as [([UInt8], String?)])
    func brokenGroups(payload: [UInt8], json: String?) throws {
        let schema = try Schema(
            .protobuf, Self.proto3("message A { A a = 1; repeated int32 r = 4; int32 n = 2; }"))
        #expect((try? Self.json([0] + payload, schema)) == json)
    }

    @Test(
        "are compared by the meaning of groups and features",
        arguments: [
            (
                "message G {} G g = 1 [features.message_encoding = DELIMITED];",
                "optional group G = 1 {}", true
            ),
            ("message G {} G g = 1;", "optional group G = 1 {}", false),
            ("", "optional group G = 1 {}", true),
            (
                "int32 a = 1 [features.field_presence = LEGACY_REQUIRED];", "required int32 a = 1;",
                true
            ),
            (
                "int32 a = 1 [features.field_presence = LEGACY_REQUIRED];", "optional int32 a = 1;",
                false
            ),
            (
                "message G { string a = 2; } G g = 1 [features.message_encoding = DELIMITED];",
                "optional group G = 1 { optional int32 a = 2; }", false
            ),
        ])
    func comparison(reader: String, writer: String, canRead: Bool) throws {
        let reading = try Schema(.protobuf, "edition = '2023'; message A { \(reader) }")
        let writing = try Schema(.protobuf, "message A { \(writer) }")
        #expect(((try? reading.checkReading(writing)) != nil) == canRead)
    }
}
