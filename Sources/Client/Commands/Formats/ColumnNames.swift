// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// The names of columns and fields, as options and messages use them.
enum ColumnNames {
    private static let listedMax = 50

    /// Splits an option such as `id, name`.
    static func parse(_ text: String) -> [String] {
        text.split(separator: ",", omittingEmptySubsequences: false)
            .map { $0.trimmingCharacters(in: .whitespaces) }
    }

    static func text(_ name: [UInt8]) -> String { String(decoding: name, as: UTF8.self) }

    /// The position of a name; without an exact match, that of the only one in another case.
    static func index(of name: String, in names: [String]) throws(BadInput) -> Int? {
        if let index = names.lastIndex(of: name) { return index }
        let folded = name.lowercased()
        let matches = names.indices.filter { names[$0].lowercased() == folded }
        guard matches.count <= 1 else {
            throw BadInput(
                "\(BadInput.quoted(name.utf8)) may mean any of \(list(matches.map { names[$0] }))",
                hint: "Write the name in its exact case.")
        }
        return matches.first
    }

    /// The names in quotes, for a message.
    static func list(_ names: [String]) -> String {
        let rest = names.count > listedMax ? " and \(names.count - listedMax) more" : ""
        return names.prefix(listedMax).map { BadInput.quoted($0.utf8) }.joined(separator: ", ")
            + rest
    }
}
