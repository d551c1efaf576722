// SPDX-License-Identifier: Apache-2.0

/// Reads a whole input as the value of one record.
struct SingleRecordReader: RecordReader {
    /// `nil` once it was returned.
    private var parts: LineFormat.Parts?
    private var isAtEnd = false

    var line: Int { 1 }
    var isResumable: Bool { false }
    var notes: [String] { [] }

    /// - Parameter parts: The record, to whose value the input is added.
    init(_ parts: LineFormat.Parts) { self.parts = parts }

    mutating func append(_ bytes: [UInt8]) throws(BadInput) {
        isAtEnd = bytes.isEmpty
        parts?.value? += bytes
        guard parts?.value?.count ?? 0 <= InputLimits.recordBytesMax else {
            throw BadInput(
                "it exceeds \(InputLimits.recordBytesMax) bytes",
                hint: "Omit --whole, or split the input.")
        }
    }

    mutating func next() -> LineFormat.Parts? { isAtEnd ? parts.take() : nil }
}
