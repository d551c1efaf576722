// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults
internal import Records

/// A record in the body of `POST topics/{topic}/records`.
struct PostedRecord: Equatable {
    private static let names =
        ContentEncoding.names(of: "key") + ContentEncoding.names(of: "value")
        + ["headers", "partition", "timestamp_ms"]
    private static let example = #"{"key": "ann", "value": "hello"}"#

    var record: Record
    /// The partition that the client has chosen.
    var partition: Int?

    /// Parses a body: one record, an array of records, or an object with such an array as `records`.
    static func parse(_ body: [UInt8], as encoding: ContentEncoding) throws(Fault) -> [PostedRecord]
    {
        let json: JSON
        do throws(JSONParser.Failure) {
            json = try JSONParser(body).document()
        } catch {
            throw Fault(notJSON: "the request body", error)
        }
        if json["records"] != nil { try check(json, names: ["records"], at: "the request body") }
        let list = json["records"] ?? json
        guard let elements = list.asArray else {
            return [try PostedRecord(list, encoding, at: "record")]
        }
        guard !elements.isEmpty else { throw refusal("the request has no records") }
        return try elements.enumerated().map { index, element throws(Fault) in
            try PostedRecord(element, encoding, at: "records[\(index)]")
        }
    }

    private init(_ json: JSON, _ encoding: ContentEncoding, at path: String) throws(Fault) {
        try Self.check(json, names: Self.names, at: path)
        // A forgotten value must not delete its key in a compacted topic.
        guard ContentEncoding.names(of: "value").contains(where: { json[$0] != nil }) else {
            throw Fault(
                .invalidArgument, "\(path) has no value", hint: #"A tombstone needs "value": null."#
            )
        }
        let time = try Self.number("timestamp_ms", in: json, at: path)
        partition = try Self.number("partition", in: json, at: path)
        record = Record(
            key: try encoding.ofKeys.bytes(of: "key", in: json, at: path),
            value: try encoding.bytes(of: "value", in: json, at: path),
            headers: try Self.headers(
                json["headers"] ?? .null, encoding.ofKeys, at: path + ".headers"),
            timestamp: time.map { Timestamp(milliseconds: Int64($0)) } ?? .none)
    }

    /// Parses headers: an object of names and values, or an array of objects with `name` and `value`.
    private static func headers(
        _ json: JSON, _ encoding: ContentEncoding, at path: String
    ) throws(Fault) -> [Record.Header] {
        guard json != .null else { return [] }
        let members = json.asObject?.map {
            JSON.members(["name": .string($0.name), "value": $0.value])
        }
        guard let elements = members ?? json.asArray else {
            throw refusal("\(path) must be an object or an array")
        }
        return try elements.enumerated().map { index, element throws(Fault) in
            let path = "\(path)[\(index)]"
            try check(element, names: ["name"] + ContentEncoding.names(of: "value"), at: path)
            guard let name = element["name"]?.asString else { throw refusal("\(path) has no name") }
            return Record.Header(name, try encoding.bytes(of: "value", in: element, at: path))
        }
    }

    private static func number(_ name: String, in json: JSON, at path: String) throws(Fault) -> Int?
    {
        guard let value = json[name], value != .null else { return nil }
        guard let number = value.asInteger, number >= 0 else {
            throw refusal("\(path).\(name) must be an integer from 0 on, not \(value.text.excerpt)")
        }
        return number
    }

    /// Throws unless a value is an object whose members have known names, each once.
    private static func check(_ json: JSON, names: [String], at path: String) throws(Fault) {
        guard let members = json.asObject else { throw refusal("\(path) must be an object") }
        if let unknown = members.first(where: { !names.contains($0.name) }) {
            throw Fault(
                .invalidArgument, "\(path) has the unknown field \(unknown.name.excerpt)",
                hint: "Valid fields: \(names.joined(separator: ", ")).")
        }
        guard Set(members.map(\.name)).count == members.count else {
            throw refusal("\(path) has a field twice")
        }
    }

    private static func refusal(_ message: String) -> Fault {
        Fault(.invalidArgument, message, hint: "A record looks like \(example).")
    }
}
