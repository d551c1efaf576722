// SPDX-License-Identifier: Apache-2.0

import Records
import Schemas
import Testing

@Suite("Dates and numbers as tables spell them")
struct SpellingTests {
    /// Encodes JSON and decodes it again; `nil` if it is refused.
    private static func copy(_ json: String, _ schema: Schema, times: TimeForm = .stored) throws
        -> String?
    {
        let selector = try schema.selector(ofMessage: nil)
        guard let payload = try? schema.encode(Array(json.utf8), selector: selector) else {
            return nil
        }
        let data = try #require(
            FramedData(.value, of: Record(key: nil, value: SchemaTag.id(1).bytes + payload)))
        return String(decoding: try schema.decode(data, times: times), as: UTF8.self)
    }

    private static func avro(_ logicalType: String) throws -> Schema {
        let base = ["date", "time-millis"].contains(logicalType) ? "int" : "long"
        return try Schema(.avro, #"["null",{"type":"\#(base)","logicalType":"\#(logicalType)"}]"#)
    }

    private static func protobuf() throws -> Schema {
        try Schema(
            .protobuf,
            """
            syntax = "proto3";
            import "google/protobuf/timestamp.proto";
            import "google/type/date.proto";
            import "google/type/timeofday.proto";
            message A {
              google.protobuf.Timestamp at = 1; google.type.Date on = 2;
              google.type.TimeOfDay time = 3; int64 n = 4; bool b = 5; string s = 6;
            }
            """)
    }

    @Test(
        "ISO 8601 becomes Avro's integers, and is shown again on request",
        arguments: [
            ("date", "2026-01-31", "20484"), ("date", "1969-12-31", "-1"),
            ("time-millis", "10:00:00.250", "36000250"),
            ("time-micros", "00:00:01.000002", "1000002"),
            ("timestamp-millis", "2026-01-31T10:00:00Z", "1769853600000"),
            ("timestamp-micros", "1969-12-31T23:59:59.999999Z", "-1"),
            ("timestamp-nanos", "1970-01-01T00:00:01.000000001Z", "1000000001"),
            ("local-timestamp-millis", "2026-01-31T10:00:00", "1769853600000"),
        ])
    func logicalTypes(type: String, text: String, stored: String) throws {
        #expect(try Self.copy("\"\(text)\"", Self.avro(type)) == stored)
        #expect(try Self.copy(stored, Self.avro(type), times: .text) == "\"\(text)\"")
    }

    @Test(
        "a time may have the zone of any database",
        arguments: [
            "2026-01-31 10:00:00", "2026-01-31 11:00:00+01", "2026-01-31 10:00:00 UTC",
            "2026-01-31T05:00-0500", "2026-01-31 15:30:00.0000000 +05:30",
        ])
    func zones(text: String) throws {
        #expect(try Self.copy("\"\(text)\"", Self.avro("timestamp-millis")) == "1769853600000")
    }

    @Test(
        "a time that its type cannot hold exactly is refused",
        arguments: [
            ("date", "2026-02-30"), ("date", "01/02/2026"), ("date", "20260131"), ("date", "46053"),
            ("date", "2026-01-31 10:00:00"), ("time-millis", "24:00"), ("time-millis", "10:00Z"),
            ("timestamp-millis", "2026-01-31T10:00:00.0001Z"),
            ("timestamp-millis", "2026-01-31 10:00 CET"), ("timestamp-nanos", "2300-01-01"),
            ("local-timestamp-millis", "2026-01-31T10:00:00+01:00"),
            ("timestamp-millis", "1799098300"), ("timestamp-micros", "1799098300000"),
        ])
    func inexactTimes(type: String, text: String) throws {
        #expect(try Self.copy("\"\(text)\"", Self.avro(type)) == nil)
    }

    @Test("a time stays a number where its text would not encode to it again")
    func storedTimes() throws {
        let largest = "\(Int64.max)"
        #expect(try Self.copy(largest, Self.avro("timestamp-millis"), times: .text) == largest)
        let either = try Schema(.avro, #"["string",{"type":"int","logicalType":"date"}]"#)
        #expect(try Self.copy("5", either, times: .text) == "5")
        for json in [#"{"on":{"year":2026}}"#, #"{"at":{"nanos":-1}}"#, #"{"time":{"hours":24}}"#] {
            #expect(try Self.copy(json, Self.protobuf(), times: .text) == json)
        }
    }

    @Test(
        "a whole number may have a point or an exponent, unless it may mean another number",
        arguments: [
            ("1001.0", "1001"), (#""1001.0""#, "1001"), (#""1e+05""#, "100000"),
            (#"" -1.20E1 ""#, "-12"), ("9007199254740993.0", "9007199254740993"),
            ("1.7e12", "1700000000000"), (#""0.000""#, "0"), ("1001.5", nil), ("1e19", nil),
            (#""1.000""#, nil), (#""1,000""#, nil), (#""1.23457E+15""#, nil), (#""e""#, nil),
        ] as [(String, String?)])
    func integers(json: String, stored: String?) throws {
        #expect(try Self.copy(json, Schema(.avro, #""long""#)) == stored)
        #expect(
            try Self.copy(#"{"n":\#(json)}"#, Self.protobuf()) == stored.map { #"{"n":\#($0)}"# })
    }

    @Test(
        "other cells keep their meaning",
        arguments: [
            (#"["int","double"]"#, "1.0", #"{"double":1.0}"#),
            (#"["boolean","int"]"#, #""1""#, "1"), (#""boolean""#, #""TRUE""#, "true"),
            (#"["null","boolean"]"#, #""f""#, "false"), (#"["null","int"]"#, #""NA""#, "null"),
            (#"["null","string"]"#, #""NA""#, #""NA""#),
            (#"{"type":"long","logicalType":"timestamp-millis"}"#, "1799098300", "1799098300"),
            (
                #"{"type":"long","logicalType":"timestamp-millis"}"#, #""1799098300000""#,
                "1799098300000"
            ),
            (#"{"type":"int","logicalType":"date"}"#, #""1970-01-02 00:00:00""#, "1"),
            (
                #"{"type":"bytes","logicalType":"decimal","precision":6,"scale":5}"#, #""1e-05""#,
                "0.00001"
            ),
        ])
    func cells(schema: String, json: String, stored: String) throws {
        #expect(try Self.copy(json, Schema(.avro, schema)) == stored)
    }

    @Test("ISO 8601 becomes Protobuf's messages, and is shown again on request")
    func messages() throws {
        let text = #"{"at":"1969-12-31T23:59:59.500Z","on":"2026-01-31","time":"10:00:01"}"#
        let stored =
            #"{"at":{"seconds":-1,"nanos":500000000},"on":{"year":2026,"month":1,"day":31},"time":{"hours":10,"seconds":1}}"#
        #expect(try Self.copy(text, Self.protobuf()) == stored)
        #expect(try Self.copy(stored, Self.protobuf(), times: .text) == text)
        #expect(
            try Self.copy(#"{"at":"","n":"NA","b":"True","s":""}"#, Self.protobuf())
                == #"{"b":true,"s":""}"#)
    }
}
