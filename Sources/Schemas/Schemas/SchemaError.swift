// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A mistake in a schema or in data, or the reason why two schemas are incompatible.
package struct SchemaError: Error, Sendable, Equatable, CustomStringConvertible {
    var reason: String
    /// The names and indexes that lead to the mistake.
    var path: [String] = []
    /// The place of the mistake in a text.
    var offset: Int?
    private var position: TextPosition?
    /// The name of the referenced schema that has the mistake.
    private var source: String?

    init(_ reason: String, path: [String] = [], offset: Int? = nil) {
        self.reason = reason
        self.path = path
        self.offset = offset
    }

    static func outputExceeds(_ size: Int) -> SchemaError {
        SchemaError("the decoded data exceeds \(size) bytes")
    }

    /// The error with line and column instead of its offset.
    func located(in text: [UInt8]) -> SchemaError {
        var error = SchemaError(reason, path: path)
        error.position = offset.map { TextPosition(of: $0, in: text) }
        return error
    }

    /// The error as one of a referenced schema; unchanged for `nil`.
    func within(_ reference: String?) -> SchemaError {
        var error = self
        error.source = reference
        return error
    }

    /// The description for data that is itself a line of a file.
    package var withoutLine: String {
        guard let position, position.line == 1 else { return description }
        return "column \(position.column): \(SchemaError(reason, path: path))"
    }

    package var description: String {
        let steps = path.isEmpty ? nil : "at /" + path.map(\.shortened).joined(separator: "/")
        let locations = [
            source.map { "in the reference \($0.quoted)" }, position?.description, steps,
        ]
        return (locations.compactMap { $0 } + [reason]).joined(separator: ": ")
    }
}

extension String {
    /// The most bytes of a full name, which many types may repeat.
    static let nameSizeMax = 512

    /// The beginning of a user's text, for a message.
    var shortened: String {
        utf8.count <= 100 ? self : String(decoding: utf8.prefix(100), as: UTF8.self) + "…"
    }

    var quoted: String { "'\(shortened)'" }

    /// The parts before and after the last dot; the first is empty without one.
    var qualifierAndName: (qualifier: String, name: String) {
        guard let dot = unicodeScalars.lastIndex(of: ".") else { return ("", self) }
        return (String(unicodeScalars[..<dot]), String(unicodeScalars[dot...].dropFirst()))
    }

    /// A name within this qualifier, which may be empty.
    func qualifying(_ name: String) -> String { isEmpty ? name : "\(self).\(name)" }
}

extension JSON {
    /// Parses a text and reads the value; errors with a path get its line and column.
    static func reading<Value>(
        _ text: [UInt8], valuesMax: Int = 100_000, _ read: (JSON) throws(SchemaError) -> Value
    ) throws(SchemaError) -> Value {
        let parser = JSONParser(text, valuesMax: valuesMax)
        let value: JSON
        do {
            value = try parser.document()
        } catch {
            throw SchemaError(error.reason, offset: error.offset).located(in: text)
        }
        do {
            return try read(value)
        } catch {
            // The search reads a value once for each step.
            let offset = JSONParser(text, valuesMax: .max).offset(of: error.path)
            throw SchemaError(error.reason, path: error.path, offset: offset).located(in: text)
        }
    }

    /// The value for a message: a scalar itself, or the kind of a container.
    var summary: String {
        asObject != nil ? "an object" : asArray != nil ? "an array" : text.shortened
    }
}
