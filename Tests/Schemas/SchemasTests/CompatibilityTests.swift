// SPDX-License-Identifier: Apache-2.0

import Schemas
import Testing

@Suite("A reader of another schema's data")
struct CompatibilityTests {
    /// The reason why it cannot read; empty if it can.
    private static func reason(_ type: SchemaType, _ reader: String, _ writer: String) throws
        -> String
    {
        let (reading, writing) = (try Schema(type, reader), try Schema(type, writer))
        do {
            try reading.checkReading(writing)
            return ""
        } catch {
            return error.description
        }
    }

    @Test(
        "in Avro follows aliases and the defaults of enums",
        arguments: [
            (#"{"type":"enum","name":"E","symbols":["A"],"default":"A"}"#, ""),
            (#"{"type":"enum","name":"F","aliases":["E"],"symbols":["B","A"]}"#, ""),
            (
                #"{"type":"enum","name":"E","symbols":["A"]}"#,
                "the reader's enum has neither 'B' nor a default"
            ),
            (#"{"type":"enum","name":"F","symbols":["A","B"]}"#, "'E' cannot be read as 'F'"),
        ])
    func avro(reader: String, reason: String) throws {
        #expect(
            try Self.reason(.avro, reader, #"{"type":"enum","name":"E","symbols":["A","B"]}"#)
                == reason)
    }

    @Test(
        "in JSON Schema accepts at least as much",
        arguments: [
            (#"{"properties":{"a":{"type":"string"}}}"#, "{}", false),
            (#"{"properties":{"a":{"type":"string"}}}"#, #"{"additionalProperties":false}"#, true),
            (
                #"{"properties":{"a":{}},"required":["a"]}"#, #"{"additionalProperties":false}"#,
                false
            ),
            (
                #"{"properties":{"a":{"default":1}},"required":["a"]}"#,
                #"{"additionalProperties":false}"#, true
            ),
            (
                #"{"additionalProperties":false}"#,
                #"{"properties":{"a":{}},"additionalProperties":false}"#, false
            ),
            (#"{"title":"b","format":"date"}"#, #"{"title":"a"}"#, true),
            (
                #"{"oneOf":[{"type":"null"},{"type":"number"}]}"#, #"{"type":["integer","null"]}"#,
                true
            ),
            (#"{"type":"string"}"#, #"{"oneOf":[{"type":"null"},{"type":"string"}]}"#, false),
            (#"{"minimum":1,"exclusiveMinimum":true}"#, #"{"exclusiveMinimum":1}"#, true),
            (#"{"minimum":1,"exclusiveMinimum":true}"#, #"{"minimum":1}"#, false),
            (#"{"prefixItems":[{"type":"number"}]}"#, #"{"items":[{"type":"integer"}]}"#, true),
            (#"{"if":{"const":1},"then":false}"#, #"{"if":{"const":2},"then":false}"#, false),
            (
                ##"{"$ref":"#/$defs/a","$defs":{"a":{"maximum":1}}}"##,
                ##"{"$ref":"#/$defs/a","$defs":{"a":{"maximum":2}}}"##, false
            ),
        ])
    func json(reader: String, writer: String, canRead: Bool) throws {
        #expect(try Self.reason(.json, reader, writer).isEmpty == canRead)
    }

    @Test(
        "in Protobuf goes by the numbers of fields",
        arguments: [
            (
                "optional uint64 x = 1; repeated bytes y = 2; optional bool z = 3;",
                "optional int32 a = 1; optional string b = 2;", true
            ),
            ("optional sint32 a = 1;", "optional int32 a = 1;", false),
            ("repeated int32 a = 1;", "optional int32 a = 1;", false),
            ("required int32 a = 1;", "", false),
            ("", "required int32 a = 1;", false),
            ("", "message B {}", false),
            ("message B {} optional B a = 1;", "optional A a = 1;", false),
            ("map<string, int64> b = 1;", "map<string, int32> a = 1;", true),
            ("map<string, string> a = 1;", "map<string, int32> a = 1;", false),
            ("oneof o { bool a = 1; }", "oneof o { bool a = 1; bool b = 2; }", false),
            ("oneof o { bool a = 1; bool b = 2; }", "oneof o { bool a = 1; }", true),
            (
                "oneof o { bool a = 1; bool b = 2; }",
                "oneof o { bool a = 1; } optional bool b = 2;", false
            ),
            ("oneof o { bool a = 1; }", "optional bool a = 1;", true),
            (
                "oneof o { bool a = 1; bool b = 2; }", "optional bool a = 1; optional bool b = 2;",
                false
            ),
            (
                "oneof renamed { bool a = 1; bool b = 2; }", "oneof o { bool a = 1; bool b = 2; }",
                true
            ),
            ("oneof renamed { bool a = 1; }", "oneof o { bool a = 1; bool b = 2; }", false),
            (
                "oneof o { bool a = 1; bool b = 2; }",
                "oneof o { bool a = 1; } oneof p { bool b = 2; }", false
            ),
        ])
    func protobuf(reader: String, writer: String, canRead: Bool) throws {
        #expect(
            try Self.reason(.protobuf, "message A { \(reader) }", "message A { \(writer) }").isEmpty
                == canRead)
    }

    @Test("in Protobuf needs the same package")
    func package() throws {
        #expect(
            try Self.reason(.protobuf, "package a;", "package b;")
                == "the package 'b' differs from 'a'")
    }
}
