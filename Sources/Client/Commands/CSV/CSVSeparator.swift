// SPDX-License-Identifier: Apache-2.0

/// Detects the separator of a CSV file.
enum CSVSeparator {
    private static let usual = Array(",;\t|".utf8)

    /// Consecutive rows with the same number of cells.
    private struct Run {
        var line: Int
        var rowCount: Int
        /// The number of rows with several cells in the whole sample.
        var splitCount: Int

        /// Lower is more likely: a decimal comma splits the data, but not the header above it.
        var rank: (Int, Int, Int) { (line, -rowCount, -splitCount) }
    }

    /// Returns the separator with which a table begins first.
    ///
    /// - Parameter split: Returns the first rows of the file for a separator.
    static func detect(_ split: (UInt8) -> [CSVRows.Row]) throws(BadInput) -> UInt8 {
        let tried = usual.map { (separator: $0, rows: split($0)) }
        let found = tried.compactMap { item in
            table(in: item.rows).map { (separator: item.separator, rank: $0.rank) }
        }.sorted { $0.rank < $1.rank }
        if found.count > 1, found[0].rank == found[1].rank {
            let names = found.prefix(2).map { BadInput.quoted([$0.separator]) }
            throw BadInput(
                "its separator may be \(names[0]) or \(names[1])", hint: "Name it with --separator."
            )
        }
        if let best = found.first { return best.separator }
        // The file has one column, few rows, or so many bad rows that the first is reported.
        func width(_ rows: [CSVRows.Row]) -> Int {
            rows.filter { !$0.isMalformed }.map(\.cells.count).max() ?? 0
        }
        return tried.max { width($0.rows) < width($1.rows) }?.separator ?? usual[0]
    }

    /// The first run of several rows with several cells that is not outnumbered by the rows below it.
    private static func table(in rows: [CSVRows.Row]) -> Run? {
        var rest = rows[...]
        while let first = rest.first {
            let run = rest.prefix { $0.cells.count == first.cells.count && !$0.isMalformed }
            rest = rest.dropFirst(max(1, run.count))
            if first.cells.count > 1, run.count >= max(min(2, rows.count), rest.count) {
                return Run(
                    line: first.line, rowCount: run.count,
                    splitCount: rows.count { $0.cells.count > 1 })
            }
        }
        return nil
    }
}
