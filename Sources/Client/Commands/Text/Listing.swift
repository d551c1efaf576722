// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// Rows of named values, printed as a table or as JSON.
package struct Listing: Sendable, Equatable {
    /// A value in a row.
    package struct Field: Sendable, Equatable {
        /// The name in JSON; in capitals the title of the table's column.
        var name: String
        var json: JSON
        /// The text in a table; a column is omitted if it is `nil` in all rows.
        var text: String?
        var isNumber: Bool

        package init(name: String, json: JSON, text: String?, isNumber: Bool) {
            self.name = name
            self.json = json
            self.text = text
            self.isNumber = isNumber
        }

        package static func text(_ name: String, _ value: String?) -> Field {
            Field(name: name, json: .text(value), text: value ?? "-", isNumber: false)
        }

        package static func count(_ name: String, _ value: Int) -> Field {
            Field(name: name, json: .number(value), text: "\(value)", isNumber: true)
        }

        /// A count that has a column only if it is not zero in some row.
        static func exceptionalCount(_ name: String, _ value: Int) -> Field {
            Field(
                name: name, json: .number(value), text: value == 0 ? nil : "\(value)",
                isNumber: true)
        }

        package static func bytes(_ name: String, _ value: Int64) -> Field {
            Field(
                name: name, json: .number(value), text: HumanText.bytes(Double(value)),
                isNumber: true)
        }

        package static func flag(_ name: String, _ value: Bool) -> Field {
            Field(name: name, json: .bool(value), text: value ? "yes" : "no", isNumber: false)
        }

        /// A value that is too long for a table, and appears only in JSON.
        package static func hidden(_ name: String, _ json: JSON) -> Field {
            Field(name: name, json: json, text: nil, isNumber: false)
        }
    }

    /// All rows have the same names in the same order.
    package var rows: [[Field]]

    package init(_ rows: [[Field]]) { self.rows = rows }

    /// The rows as aligned columns with a line of titles.
    func table() -> String {
        guard let first = rows.first else { return "" }
        let columns = first.indices.filter { column in rows.contains { $0[column].text != nil } }
        let titles = columns.map { column in
            first[column].name.uppercased().replacing("_", with: "-")
        }
        var lines = [titles]
        lines += rows.map { row in columns.map { Self.printable(row[$0].text ?? "") } }
        let widths = titles.indices.map { column in
            lines.map { $0[column].count }.max() ?? 0
        }
        return lines.map { line in
            var text = ""
            for (position, cell) in line.enumerated() {
                let isNumber = first[columns[position]].isNumber
                text +=
                    isNumber
                    ? cell.leftPadded(to: widths[position])
                    : cell.rightPadded(to: widths[position])
                text += "  "
            }
            while text.unicodeScalars.last == " " { text.unicodeScalars.removeLast() }
            return text + "\n"
        }.joined()
    }

    /// The rows as objects.
    var objects: [JSON] {
        rows.map { row in .object(row.map { .init($0.name, $0.json) }) }
    }

    /// The rows in a format.
    package func text(as format: OutputFormat) -> String {
        switch format {
        case .table: table()
        case .json: Self.array(objects)
        case .jsonl: objects.map { $0.text + "\n" }.joined()
        }
    }

    /// An array with one value per line, so that people can read it.
    static func array(_ values: [JSON]) -> String {
        if values.isEmpty { return "[]\n" }
        return "[\n" + values.map { "  \($0.text)" }.joined(separator: ",\n") + "\n]\n"
    }

    /// Escapes like ``printable(_:)``, but keeps the ends of lines.
    package static func printable(lines text: String) -> String {
        text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
            .map { printable(String($0)) }.joined(separator: "\n")
    }

    /// Escapes characters that could control the terminal.
    package static func printable(_ text: String) -> String {
        guard text.unicodeScalars.contains(where: \.isHarmful) else { return text }
        var result = ""
        for scalar in text.unicodeScalars {
            if scalar.isHarmful {
                result += scalar.escaped(asASCII: true)
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
