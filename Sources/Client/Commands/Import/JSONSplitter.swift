// SPDX-License-Identifier: Apache-2.0

/// Finds the objects in a stream of JSON: one on each line, indented over several, or in an array.
///
/// The splitter only follows brackets and strings. The text of each object is parsed later.
struct JSONSplitter {
    private enum State { case betweenObjects, inObject, inString, afterBackslash }

    private var pending: ArraySlice<UInt8> = []
    private var state = State.betweenObjects
    private var object: [UInt8] = []
    private var depth = 0
    private var previous: UInt8?
    /// The last byte of the object that is no white space.
    private var lastMark: UInt8?
    private var currentLine = 1
    private(set) var isInArray = false
    /// The line of the last object or error.
    private(set) var line = 1

    /// The size of the unfinished object, in bytes.
    var pendingCount: Int { object.count }

    mutating func append(_ bytes: ArraySlice<UInt8>) {
        if pending.isEmpty { pending = bytes } else { pending += bytes }
    }

    /// Returns the text of the next object; `nil` if more bytes are needed.
    mutating func next() throws(BadInput) -> [UInt8]? {
        while let byte = pending.popFirst() {
            defer { previous = byte }
            if byte == 0x0a { currentLine += 1 }
            if state == .betweenObjects {
                try skip(byte)
            } else if try take(byte) {
                defer { object = [] }
                return object
            }
        }
        return nil
    }

    /// Throws if the input has ended inside an object or an array.
    func finish() throws(BadInput) {
        guard state == .betweenObjects else { throw Self.unfinished }
        guard !isInArray else {
            throw BadInput(
                "the array has no closing ']'", hint: "Check that the export is complete.")
        }
    }

    private static let unfinished = BadInput(
        "the object has no closing '}'", hint: "Complete it, or remove it.")

    private mutating func skip(_ byte: UInt8) throws(BadInput) {
        switch Unicode.Scalar(byte) {
        case " ", "\t", "\r", "\n", ",": break
        case "[" where !isInArray: isInArray = true
        case "]" where isInArray: isInArray = false
        case "{":
            line = currentLine
            object = [byte]
            lastMark = byte
            depth = 1
            state = .inObject
        default:
            line = currentLine
            throw BadInput("it is not a JSON object", hint: "Correct the line, or remove it.")
        }
    }

    /// Adds a byte to the object, and returns whether the object is complete.
    private mutating func take(_ byte: UInt8) throws(BadInput) -> Bool {
        object.append(byte)
        switch (state, Unicode.Scalar(byte)) {
        case (.afterBackslash, _): state = .inString
        case (.inString, "\\"): state = .afterBackslash
        case (.inString, "\""): state = .inObject
        case (.inString, "\n"): throw BadInput("a string has no closing quote on its line")
        case (.inString, _): break
        case (_, "\""): state = .inString
        case (_, "{") where previous == 0x0a && !":,[".utf8.contains(where: { $0 == lastMark }):
            // No value can begin here, so the line before was cut. A pipe would wait for ever.
            throw Self.unfinished
        case (_, "{"), (_, "["): depth += 1
        case (_, "}"), (_, "]"): depth -= 1
        default: break
        }
        if byte > 0x20 { lastMark = byte }
        if depth == 0 { state = .betweenObjects }
        return depth == 0
    }
}
