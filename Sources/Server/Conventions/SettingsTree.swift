// SPDX-License-Identifier: Apache-2.0

package import Faults
internal import Yams

/// A value of a YAML file with its line, for files that have lists of entries.
///
/// It is decoded and parsed like a ``SettingsFile``. Aliases and merge keys are expanded.
package struct SettingsTree: Sendable {
    package enum Value: Sendable {
        /// The value is missing, `~` or `null`.
        case null
        case text(String)
        case list([SettingsTree])
        case map([Entry])
    }

    package typealias Entry = (key: String, node: SettingsTree)

    /// The most values, which also stops aliases that multiply themselves.
    private static let valuesMax = 1_000_000
    private static let depthMax = 32
    private static let mergeKey = "<<"

    package var value: Value
    /// The place of the value or of its key, such as `cluster.yaml:3`; empty if it was not read.
    package var source = ""

    package init(_ value: Value) { self.value = value }

    /// Parses the content of a file, which has keys and values at its top level, or nothing.
    package init(bytes: [UInt8], path: String) throws(Fault) {
        let text = try SettingsFile.decode(bytes, path: path)
        var converter = Converter(path: path)
        let mapping = try SettingsFile.parse(text, path: path) ?? [:]
        self = try converter.tree(of: .mapping(mapping), at: nil, depth: 0)
    }

    /// The value as a YAML document.
    package func yaml() throws(Fault) -> String {
        do {
            return try Yams.serialize(node: node, width: -1, allowUnicode: true)
        } catch {
            throw Fault(.internalError, "cannot write YAML: \(error)")
        }
    }

    private var node: Yams.Node {
        switch value {
        case .null: return .scalar(.init("null", Tag(.str)))
        case .text(let text): return Self.scalar(text)
        case .list(let items):
            let isFlat = items.allSatisfy { if case .text = $0.value { true } else { false } }
            return .sequence(.init(items.map(\.node), .implicit, isFlat ? .flow : .block))
        case .map(let entries):
            return .mapping(.init(entries.map { (Self.scalar($0.key), $0.node.node) }))
        }
    }

    /// The emitter adds the quotes that the syntax needs; words with a special meaning get them here.
    private static func scalar(_ text: String) -> Yams.Node {
        var scalar = Yams.Node.Scalar(text, Tag(.str), .plain)
        if SettingsFile.isNull(scalar) || text == mergeKey {
            scalar.style = .singleQuoted
        } else if text.utf8.contains(UInt8(ascii: "\n")) {
            scalar.style = .literal
        }
        return .scalar(scalar)
    }

    /// Converts the parser's nodes within the limits.
    private struct Converter {
        let path: String
        var count = 0

        mutating func tree(of node: Yams.Node, at mark: Mark?, depth: Int) throws(Fault)
            -> SettingsTree
        {
            var tree = SettingsTree(.null)
            tree.source = SettingSource.file(path: path, line: mark?.line).description
            count += 1
            guard count <= valuesMax, depth <= depthMax else {
                throw Fault(
                    .configurationUnreadable,
                    "\(tree.source): more than \(valuesMax) values or \(depthMax) levels")
            }
            switch node {
            case .scalar(let scalar):
                if !SettingsFile.isNull(scalar) { tree.value = .text(scalar.string) }
            case .sequence(let sequence):
                var items: [SettingsTree] = []
                for item in sequence {
                    items.append(try self.tree(of: item, at: item.mark, depth: depth + 1))
                }
                tree.value = .list(items)
            case .mapping(let mapping): tree.value = .map(try entries(of: mapping, depth: depth))
            case .alias: throw Fault(.configurationUnreadable, "\(tree.source): unknown alias")
            }
            return tree
        }

        private mutating func entries(of mapping: Yams.Node.Mapping, depth: Int) throws(Fault)
            -> [Entry]
        {
            var own: [Entry] = []
            var merged: [Entry] = []
            for (key, value) in mapping {
                let node = try tree(of: value, at: key.mark, depth: depth + 1)
                guard case .scalar(let scalar) = key else {
                    throw Fault(.configurationUnreadable, "\(node.source): a key must be a string")
                }
                if scalar.style == .plain, scalar.string == mergeKey {
                    merged += try node.entriesToMerge()
                } else {
                    own.append((scalar.string, node))
                }
            }
            var seen = Set(own.map(\.key))
            return own + merged.filter { seen.insert($0.key).inserted }
        }
    }

    private func entriesToMerge() throws(Fault) -> [Entry] {
        switch value {
        case .map(let entries): return entries
        case .list(let items):
            return try items.map { item throws(Fault) in try item.entriesToMerge() }.flatMap { $0 }
        case .null, .text:
            throw Fault(.configurationUnreadable, "\(source): << needs keys and values to merge")
        }
    }
}
