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

    @Test("in Avro cannot use a default of another type")
    func wrongDefault() throws {
        let record = #"{"type":"record","name":"R","fields":[]}"#
        let reader = record.replacing("[]", with: #"[{"name":"b","type":"string","default":null}]"#)
        #expect(try Self.reason(.avro, reader, record).hasSuffix("has a default of another type"))
        #expect(try Self.reason(.avro, reader, reader) == "")
    }

    @Test(
        "in JSON Schema may gain a value, unless it then refuses more",
        arguments: [
            ("then", true, false), ("else", true, false), ("propertyNames", true, false),
            ("contains", true, false),
            ("not", false, true), ("if", false, false),
        ])
    func conditions(keyword: String, mayGain: Bool, mayLose: Bool) throws {
        let (narrow, wide) = (
            #""\#(keyword)":{"enum":["a"]}"#, #""\#(keyword)":{"enum":["a","b"]}"#
        )
        let other = keyword == "if" ? #""then":{"maxLength":0}"# : #""if":{"minLength":1}"#
        let gain = try Self.reason(.json, "{\(other),\(wide)}", "{\(other),\(narrow)}")
        let loss = try Self.reason(.json, "{\(other),\(narrow)}", "{\(other),\(wide)}")
        let wider =
            "at /\(keyword): the reader's \"\(keyword)\" matches values that the writer's does not"
        #expect(gain == (mayGain ? "" : wider))
        #expect(
            loss == (mayLose ? "" : #"at /\#(keyword): the reader does not accept the value "b""#))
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
            (
                #"{"unevaluatedProperties":false}"#,
                #"{"properties":{"a":{}},"unevaluatedProperties":false}"#, false
            ),
            (
                #"{"properties":{"a":{"type":"null"}},"unevaluatedProperties":false}"#,
                #"{"unevaluatedProperties":false}"#, true
            ),
            (
                #"{"allOf":[{}],"unevaluatedItems":false}"#,
                #"{"allOf":[{"prefixItems":[{}]}],"unevaluatedItems":false}"#, false
            ),
            (
                #"{"patternProperties":{"^x":{},"^xy":false}}"#,
                #"{"patternProperties":{"^x":{}},"additionalProperties":false}"#, false
            ),
            (
                #"{"patternProperties":{"^x":{},"^y":false}}"#,
                #"{"patternProperties":{"^x":{}},"additionalProperties":false}"#, true
            ),
            (#"{"contains":{}}"#, #"{"contains":{},"minContains":0}"#, false),
            (#"{"maximum":9223372036854775800}"#, #"{"maximum":9223372036854775807}"#, false),
            (
                #"{"oneOf":[{"type":"integer"},{"type":"number"}]}"#,
                #"{"anyOf":[{"type":"integer"},{"type":"number"}]}"#, false
            ),
            (
                ##"{"$dynamicRef":"#a","$defs":{"a":{"$dynamicAnchor":"a","type":"null"}}}"##,
                ##"{"$dynamicRef":"#a","$defs":{"a":{"$dynamicAnchor":"a"}}}"##, false
            ),
            (
                #"{"$id":"http://h/r","$ref":"a/t","$defs":{"a":{"$id":"a/t","type":"null"},"b":{"$id":"b/t"}}}"#,
                "{}", false
            ),
            (
                ##"{"$ref":"#/x/list/0","x":{"type":{},"list":[{"type":"null"}]}}"##,
                #"{"type":"null"}"#, true
            ),
        ])
    func json(reader: String, writer: String, canRead: Bool) throws {
        #expect(try Self.reason(.json, reader, writer).isEmpty == canRead)
    }

    @Test("in JSON Schema compares recursive alternatives within its steps")
    func alternatives() throws {
        func tree(_ operations: Range<Int>) -> String {
            let branches = operations.map {
                ##"{"type":"object","properties":{"args":{"items":{"$ref":"#"}},"op":{"minimum":\##($0),"maximum":\##($0)}}}"##
            }
            return #"{"oneOf":[\#(branches.joined(separator: ","))]}"#
        }
        #expect(try Self.reason(.json, tree(0..<12), tree(1..<12)) == "")
        #expect(try Self.reason(.json, tree(1..<12), tree(0..<12)).contains("/op"))
    }

    @Test("in JSON Schema follows long chains of references")
    func chain() throws {
        func chain(endingIn type: String) -> String {
            let links = (0..<200).map {
                ##""d\##($0)":{"type":"object","properties":{"next":{"anyOf":[{"$ref":"#/$defs/d\##($0 + 1)"},{"type":"null"}]}}}"##
            }
            return
                ##"{"$ref":"#/$defs/d0","$defs":{\##(links.joined(separator: ",")),"d200":{"type":"\##(type)"}}}"##
        }
        let (wide, narrow) = (chain(endingIn: "number"), chain(endingIn: "integer"))
        #expect(try Self.reason(.json, wide, narrow) == "")
        #expect(try Self.reason(.json, narrow, wide).contains("does not accept"))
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
                "oneof o { bool a = 1; } optional bool b = 2;",
                "oneof o { bool a = 1; bool b = 2; }", true
            ),
            ("optional bool a = 1;", "oneof o { bool a = 1; bool b = 2; }", false),
            ("", "oneof o { bool a = 1; bool b = 2; }", true),
            ("enum F { X = 0; } optional F a = 1;", "enum E { X = 0; } optional E a = 1;", true),
            (
                "message B { enum E { X = 0; } } map<bool, B.E> a = 1;",
                "enum E { X = 0; } map<bool, E> a = 1;", true
            ),
            ("optional string a = 1;", "required string a = 1;", true),
            ("required string a = 1;", "optional string a = 1;", false),
            ("oneof o { bool b = 2; }", "oneof o { bool a = 1; }", false),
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
