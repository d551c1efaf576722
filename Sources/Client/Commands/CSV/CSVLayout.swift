// SPDX-License-Identifier: Apache-2.0

/// The separator of a CSV file and the line of its header, as its beginning shows them.
struct CSVLayout: Equatable {
    /// The bytes that are enough to tell.
    static let sampleSize = 64 << 10
    private static let separators = Array(",;\t|".utf8)
    /// The most rows of a title above the header.
    private static let titleRowsMax = 8

    var separator: UInt8
    var headerLine: Int

    /// A separator with which the file looks like a table.
    private struct Candidate {
        var layout: CSVLayout
        /// Whether all rows have as many cells as the header, and not only most.
        var isExact: Bool

        /// Lower is more likely.
        var rank: (Int, Int) { (isExact ? 0 : 1, layout.headerLine) }
    }

    /// Finds what the user has not stated; the header is the first row with several cells.
    static func detect(
        in sample: ArraySlice<UInt8>, isWhole: Bool, firstLine: Int, separator: UInt8?,
        headerLine: Int?
    ) throws(BadInput) -> CSVLayout {
        func rows(_ separator: UInt8) -> [CSVRows.Row] {
            var splitter = CSVRows(separator: separator, firstLine: firstLine)
            return splitter.split(sample, isEnd: isWhole).filter { $0.line >= headerLine ?? 0 }
        }
        let tried = separator.map { [$0] } ?? separators
        let found = tried.compactMap {
            candidate(rows($0), separator: $0, mayHaveTitle: headerLine == nil)
        }.sorted { $0.rank < $1.rank }
        if found.count > 1, found[0].rank == found[1].rank {
            let names = found.prefix(2).map { BadInput.quoted([$0.layout.separator]) }
            throw BadInput(
                "its separator may be \(names[0]) or \(names[1])", hint: "Name it with --separator."
            )
        }
        if let best = found.first { return best.layout }
        // A file of one column, or one with so many bad rows that the first of them is reported.
        let widest =
            tried.max { rows($0).first?.cells.count ?? 0 < rows($1).first?.cells.count ?? 0 }
            ?? separators[0]
        return CSVLayout(
            separator: widest, headerLine: rows(widest).first?.line ?? headerLine ?? firstLine)
    }

    private static func candidate(_ rows: [CSVRows.Row], separator: UInt8, mayHaveTitle: Bool)
        -> Candidate?
    {
        let index = rows.prefix(mayHaveTitle ? titleRowsMax + 1 : 1).firstIndex {
            $0.filledCount > 1
        }
        guard let index, !rows[index].isMalformed else { return nil }
        let data = rows[(index + 1)...]
        let fitting = data.count { $0.cells.count == rows[index].cells.count && !$0.isMalformed }
        guard data.isEmpty ? index == 0 : 2 * fitting >= data.count else { return nil }
        return Candidate(
            layout: CSVLayout(separator: separator, headerLine: rows[index].line),
            isExact: fitting == data.count)
    }
}
