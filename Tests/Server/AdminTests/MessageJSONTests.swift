// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import Foundation
import LogAPI
import SwiftProtobuf
import Testing

@testable import Admin

@Suite("JSON of messages")
struct MessageJSONTests {
    private func object(_ message: some Message) throws -> [String: Any] {
        let text = try MessageJSON.text(of: message)
        return try #require(try JSONSerialization.jsonObject(with: Data(text)) as? [String: Any])
    }

    @Test("plain fields are there even if they are empty, optional ones only if they are set")
    func defaults() throws {
        let empty = try object(Cordwood_V1_Record())
        #expect(empty.keys.sorted() == ["headers", "offset"])
        let full = try object(
            Cordwood_V1_Record.with {
                $0.offset = 9_007_199_254_740_991
                $0.timestampMs = -1
                $0.key = Data()
                $0.value = Data([0, 255])
                $0.headers = [.with { $0.name = "a\"\u{1}é" }]
            })
        #expect(full["offset"] as? Int == 9_007_199_254_740_991)
        #expect(full["timestamp_ms"] as? Int == -1)
        #expect(full["key"] as? String == "")
        #expect(full["value"] as? String == "AP8=")
        let header = try #require((full["headers"] as? [[String: Any]])?.first)
        #expect(header.keys.sorted() == ["name"])
        #expect(header["name"] as? String == "a\"\u{1}é")
    }

    @Test("numbers that are packed, maps, doubles and nested messages")
    func kinds() throws {
        let servers = try object(
            Cordwood_V1_MovePartitionResponse.with { $0.servers = [1, -2, 300] })
        #expect(servers["servers"] as? [Int] == [1, -2, 300])
        let topic = try object(
            Cordwood_V1_CreateTopicRequest.with {
                $0.name = "orders"
                $0.settings = ["a": "1", "b": ""]
            })
        #expect(topic["settings"] as? [String: String] == ["a": "1", "b": ""])
        #expect(topic["validate_only"] as? Bool == false)
        let stats = try object(
            Cordwood_V1_GetFiguresResponse.with {
                $0.servers = [
                    .with {
                        $0.memoryBytes = .max
                        $0.durations = [.with { $0.sumSeconds = 1e-7 }]
                    }
                ]
            })
        let server = try #require((stats["servers"] as? [[String: Any]])?.first)
        #expect((server["memory_bytes"] as? NSNumber)?.uint64Value == .max)
        let durations = try #require((server["durations"] as? [[String: Any]])?.first)
        #expect(durations["sum_seconds"] as? Double == 1e-7)
    }

    @Test("protobuf's own parser reads it")
    func roundTrip() throws {
        let message = Cordwood_V1_DescribeTopicResponse.with {
            $0.topic.name = "orders"
            $0.topic.settings = [.with { $0.name = "retention.ms" }]
            $0.partitions = [
                .with {
                    $0.highWatermark = 7
                    $0.damaged = [.with { $0.end = 3 }]
                    $0.replicas = ["a", "b"]
                }
            ]
        }
        let read = try Cordwood_V1_DescribeTopicResponse(
            jsonUTF8Bytes: try MessageJSON.text(of: message))
        #expect(read == message)
    }
}

@Suite("Requests over HTTP")
struct RequestFieldsTests {
    @Test("queries and paths are decoded")
    func decoding() {
        let fields = RequestFields.parse(query: "a=1+2&b=%C3%A9%2f&c&d=%zz%")
        #expect(fields.map(\.name) == ["a", "b", "c", "d"])
        #expect(fields.map(\.value) == ["1 2", "é/", "", "%zz%"])
        #expect(PercentEncoding.decode("a+b%20c") == "a+b c")
        #expect(PercentEncoding.decode("%-0%+5%4") == "%-0%+5%4")
    }

    @Test("fields come from the address and the body")
    func fields() throws {
        let request = try RequestFields.message(
            Cordwood_V1_ConfigureTopicRequest.self, of: [("name", "orders")],
            body: Array(#"{"set":{"retention.ms":"1"},"reset":["segment.ms"]}"#.utf8))
        #expect(request.name == "orders")
        #expect(request.set == ["retention.ms": "1"])
        #expect(request.reset == ["segment.ms"])
        let list = try RequestFields.message(
            Cordwood_V1_ListGroupsRequest.self,
            of: [("states", "Empty"), ("page_size", "7"), ("states", "Stable")], body: [])
        #expect(list.states == ["Empty", "Stable"])
        #expect(list.pageSize == 7)
    }

    @Test(
        "what does not fit is refused",
        arguments: [[("nam", "x")], [("page_size", "many")], [("page_size", "99999999999")]])
    func refusals(fields: [(name: String, value: String)]) {
        #expect(throws: Fault.self) {
            try RequestFields.message(Cordwood_V1_ListGroupsRequest.self, of: fields, body: [])
        }
    }

    @Test("the description has each path, and all schemas that it names")
    func openAPI() throws {
        let text = OpenAPI.document.text
        let document = try #require(
            try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        let paths = try #require(document["paths"] as? [String: Any])
        #expect(Set(paths.keys) == Set(Route.all.map(\.path)))
        let components = try #require(document["components"] as? [String: Any])
        let schemas = try #require(components["schemas"] as? [String: Any])
        let named = text.matches(of: /#\/components\/schemas\/([A-Za-z0-9_.]+)/).map {
            String($0.1)
        }
        #expect(Set(named).isSubset(of: Set(schemas.keys)))
        #expect(named.count > 50)
    }
}
