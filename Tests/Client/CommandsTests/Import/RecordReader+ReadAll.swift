// SPDX-License-Identifier: Apache-2.0

@testable import Commands

extension RecordReader {
    /// Reads an input up to its first error, in pieces that cut through every token.
    mutating func readAll(_ bytes: [UInt8]) -> (records: [LineFormat.Parts], error: BadInput?) {
        var records: [LineFormat.Parts] = []
        do {
            for piece in bytes.map({ [$0] }) + [[]] {
                try append(piece)
                while let parts = try next() { records.append(parts) }
            }
            return (records, nil)
        } catch {
            return (records, error)
        }
    }
}
