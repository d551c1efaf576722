// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient

/// Reads a record from each line, or from each piece before another delimiter.
struct LineReader: RecordReader {
    /// The meaning of the lines.
    enum Content {
        /// Values that are stored unchanged, with these headers on a last line without its delimiter.
        case raw(unterminated: [Record.Header])
        /// Fields of text, without a byte order mark and carriage returns.
        case text
        /// Text whose value is JSON, so that a blank line is never a record.
        case json
    }

    private static let newline: [UInt8] = [0x0a]

    private let format: LineFormat
    private let content: Content
    private var splitter: RecordSplitter
    private var isAtEnd = false
    private(set) var line = 0

    var isResumable: Bool { format.delimiter == Self.newline }
    var notes: [String] { [] }

    init(_ format: LineFormat, content: Content) {
        self.format = format
        self.content = content
        splitter = RecordSplitter(delimiter: format.delimiter)
    }

    mutating func append(_ bytes: [UInt8]) {
        isAtEnd = bytes.isEmpty
        splitter.append(bytes)
    }

    mutating func next() throws(BadInput) -> LineFormat.Parts? {
        while let (bytes, isTerminated) = try nextLine() {
            if case .raw(let unterminated) = content {
                return LineFormat.Parts(value: bytes, headers: isTerminated ? [] : unterminated)
            }
            let text = try text(of: bytes, isTerminated: isTerminated)
            let isBlank = text.allSatisfy(" \t\r\n".utf8.contains)
            if isBlank, case .json = content { continue }
            do {
                let parts = try format.parts(of: Array(text))
                if parts.value != nil || !text.isEmpty { return parts }
            } catch {
                // A blank line is skipped only if it is no record of the format.
                guard isBlank else {
                    throw BadInput(
                        error.reason, hint: error.hint ?? "Correct the line, or the --format.")
                }
            }
        }
        return nil
    }

    private mutating func nextLine() throws(BadInput) -> ([UInt8], isTerminated: Bool)? {
        let whole = splitter.next()
        guard let bytes = whole ?? (isAtEnd ? splitter.takeRest() : nil) else {
            guard splitter.pendingCount > InputLimits.recordBytesMax else { return nil }
            line += 1
            throw BadInput(
                "it is longer than \(InputLimits.recordBytesMax >> 20) MiB",
                hint: "Use another --delimiter.")
        }
        line += 1
        return (bytes, whole != nil)
    }

    private func text(of bytes: [UInt8], isTerminated: Bool) throws(BadInput) -> ArraySlice<UInt8> {
        var text = line == 1 ? try TextStart.checked(bytes[...]) : bytes[...]
        guard format.delimiter == Self.newline else { return text }
        if text.last == 0x0d { text.removeLast() }
        guard line > 1 || isTerminated || !text.contains(0x0d) else {
            throw BadInput(
                "the lines end with carriage returns only", hint: #"Convert them: tr '\r' '\n'."#)
        }
        return text
    }
}
