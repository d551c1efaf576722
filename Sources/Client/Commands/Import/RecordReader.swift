// SPDX-License-Identifier: Apache-2.0

/// Turns the bytes of an input into records, piece by piece.
protocol RecordReader {
    /// Takes the next bytes of the input; none at its end.
    mutating func append(_ bytes: [UInt8]) throws(BadInput)

    /// Returns the next record; `nil` if more bytes are needed.
    mutating func next() throws(BadInput) -> LineFormat.Parts?

    /// The line of the last record or error, from 1.
    var line: Int { get }

    /// Whether the input from the last record's line on could be read by itself.
    var isResumable: Bool { get }

    /// The choices that the reader has made so far, as lines for the user.
    var notes: [String] { get }
}

/// The limits of input.
enum InputLimits {
    /// The largest record, in bytes: the highest limit that a topic can have.
    static let recordBytesMax = 64 << 20
}
