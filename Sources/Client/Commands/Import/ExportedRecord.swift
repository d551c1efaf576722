// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Records

/// A record as the JSON object of `cordwood consume`, `kcat -J` or `rpk topic consume`.
///
/// A key or value that is neither a string nor null is taken as its JSON text.
struct ExportedRecord {
    /// Whether to prefer the decoded key and value, since they are encoded anew.
    typealias DecodedSides = (key: Bool, value: Bool)

    private enum Writer { case cordwood, kcat, rpk }

    /// The members that say nothing about the content of a record.
    private static let ignored: Set<String> = [
        "topic", "offset", "key_schema", "key_decoded", "key_error", "value_schema",
        "value_decoded", "value_error", "tstype", "broker", "key_schema_id", "value_schema_id",
    ]
    private static let known = ignored.union([
        "partition", "timestamp", "timestamp_ms", "ts", "key", "key_base64", "value",
        "value_base64", "payload", "headers",
    ])
    private static let plainObjectHint =
        "To store each object as a value, omit -i for a file of lines, or add --key-field."

    private let text: [UInt8]
    private let members: JSONMembers
    /// Whether each code point of a string stands for one byte.
    private let isWidened: Bool

    /// Parses an object, also one into whose strings kcat has written binary data.
    init(_ object: [UInt8]) throws(BadInput) {
        text = object
        isWidened = String(validating: object, as: UTF8.self) == nil
        members = try JSONMembers(isWidened ? object.flatMap { Unicode.Scalar($0).utf8 } : object)
        guard !isWidened || writer == .kcat else {
            throw BadInput("it is not UTF-8", hint: "Convert it: iconv -f WINDOWS-1252 -t UTF-8.")
        }
    }

    /// Whether the object has a member that no export has.
    var hasForeignMember: Bool { members.name(outside: Self.known) != nil }

    private var writer: Writer {
        guard members.has("topic"), members.has("offset") else { return .cordwood }
        if members.has("payload") { return .kcat }
        return members.hasNumber("timestamp") && !members.has("timestamp_ms") ? .rpk : .cordwood
    }

    func parts(preferring decoded: DecodedSides) throws(BadInput) -> LineFormat.Parts {
        var members = members
        if decoded.key { members.preferDecoded("key") }
        if decoded.value { members.preferDecoded("value") }
        try checkContent(members)
        var parts = LineFormat.Parts(
            key: try restored(members.takeContent("key")),
            value: try restored(members.takeContent(writer == .kcat ? "payload" : "value")),
            headers: try headers(members.take("headers")))
        if let partition = try members.takeInteger("partition") {
            guard partition >= 0 else { throw BadInput("invalid partition \(partition)") }
            parts.partition = Int(partition)
        }
        parts.timestamp = try takeTimestamp(&members)
        try members.requireOnly(
            Self.ignored, hint: writer == .cordwood ? Self.plainObjectHint : nil)
        return parts
    }

    /// Throws if the object lacks the record's bytes; rpk omits the value of a tombstone.
    private func checkContent(_ members: JSONMembers) throws(BadInput) {
        switch writer {
        case .cordwood where !members.has("value") && !members.has("value_base64"):
            throw BadInput("it has no member \"value\"", hint: Self.plainObjectHint)
        case .kcat where members.has("payload_error") || members.has("key_error"):
            throw BadInput("kcat could not decode it", hint: "Export it without kcat's -s.")
        case .rpk where members.has("value_size"):
            throw BadInput("rpk has left out its value", hint: "Export it without --meta-only.")
        case .rpk where hasReplacedBytes:
            throw BadInput(
                "rpk has replaced its binary data with U+FFFD",
                hint: #"Export and import it with -f '%k{hex} %v{hex}\n'."#)
        default: break
        }
    }

    /// Go writes the escape `\ufffd` for a byte that is not UTF-8, and the real character unescaped.
    private var hasReplacedBytes: Bool {
        var rest = text[...]
        while let backslash = rest.firstIndex(of: UInt8(ascii: "\\")) {
            if rest[backslash...].starts(with: #"\ufffd"#.utf8) { return true }
            rest = rest[backslash...].dropFirst(2)
        }
        return false
    }

    private func takeTimestamp(_ members: inout JSONMembers) throws(BadInput) -> Timestamp {
        let name = writer == .kcat ? "ts" : writer == .rpk ? "timestamp" : "timestamp_ms"
        let milliseconds = try members.takeInteger(name)
        let text = members.take("timestamp")
        if let milliseconds { return Timestamp(milliseconds: milliseconds) }
        guard let text else { return .none }
        guard let time = Timestamp(text: String(decoding: text, as: UTF8.self)) else {
            throw BadInput(
                "invalid timestamp \(BadInput.quoted(text))",
                hint: #"Write 2026-01-31T10:00:00Z, or milliseconds in "timestamp_ms"."#)
        }
        return time
    }

    /// The original bytes of a string.
    private func restored(_ bytes: [UInt8]?) throws(BadInput) -> [UInt8]? {
        guard isWidened, let bytes else { return bytes }
        let scalars = String(decoding: bytes, as: UTF8.self).unicodeScalars
        guard scalars.allSatisfy({ $0.value <= 0xff }) else { throw BadInput("it is not UTF-8") }
        return scalars.map { UInt8($0.value) }
    }

    // MARK: Headers

    private func headers(_ text: [UInt8]?) throws(BadInput) -> [Record.Header] {
        guard let text else { return [] }
        var headers: [Record.Header] = []
        for (name, value) in writer == .kcat ? try Self.kcatHeaders(text) : try Self.headers(text) {
            guard let name = try restored(name) else { throw BadInput("a header has no name") }
            headers.append(
                Record.Header(String(decoding: name, as: UTF8.self), try restored(value)))
        }
        return headers
    }

    private typealias Pair = (name: [UInt8]?, value: [UInt8]?)

    /// Parses an array of objects; rpk calls the name of a header its key.
    private static func headers(_ text: [UInt8]) throws(BadInput) -> [Pair] {
        guard text.first == UInt8(ascii: "[") else {
            throw BadInput(#""headers" is not an array of objects with "name" and "value""#)
        }
        return try JSONScanner.elements(of: text).map { element throws(BadInput) in
            var members = try JSONMembers(element.bytes ?? [])
            let name = members.take("name") ?? members.take("key")
            let value = try members.takeContent("value")
            try members.requireOnly([])
            return (name, value)
        }
    }

    /// Parses an array of names and values in turn, or an object with the values of each name.
    private static func kcatHeaders(_ text: [UInt8]) throws(BadInput) -> [Pair] {
        guard text.first == UInt8(ascii: "[") else {
            var pairs: [Pair] = []
            for (name, value) in try JSONScanner.members(of: text) {
                var values = [value]
                if case .other(let list) = value { values = try JSONScanner.elements(of: list) }
                pairs += values.map { (name, $0.bytes) }
            }
            return pairs
        }
        let items = try JSONScanner.elements(of: text).map(\.bytes)
        guard items.count.isMultiple(of: 2) else { throw BadInput("a header has no value") }
        return stride(from: 0, to: items.count, by: 2).map { (items[$0], items[$0 + 1]) }
    }
}
