// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The subschemas of a JSON Schema and of its references, which refer to each other by index.
///
/// All drafts have the keywords of draft 2020-12 here.
struct JSONSchema: Sendable {
    struct Node {
        /// Whether no value is valid.
        var isNever = false
        /// The keywords without subschemas.
        var values: [String: JSON] = [:]
        /// The keywords with one subschema, or with an array of them.
        var lists: [String: [Int]] = [:]
        /// The keywords with an object of subschemas.
        var maps: [String: [String: Int]] = [:]
        /// The target of `$ref`.
        var target: Int?
        /// The steps that comparing the node takes, apart from its subschemas.
        var weight = 0

        /// The target of a `$ref` that has no constraints beside it.
        var alias: Int? {
            guard let target, lists.isEmpty,
                maps.keys.allSatisfy(["definitions", "$defs"].contains),
                values.keys.allSatisfy({
                    $0.hasPrefix("$") || ["title", "description", "default"].contains($0)
                })
            else { return nil }
            return target
        }

        /// The subschemas that apply to the same value as the node.
        var applied: [Int] {
            ["allOf", "anyOf", "oneOf", "if", "then", "else"].flatMap { lists[$0] ?? [] }
                + (maps["dependentSchemas"] ?? [:]).values.sorted() + [target].compactMap { $0 }
        }

        /// The subschema of a keyword; a missing one accepts everything.
        subscript(keyword: String) -> Int { lists[keyword]?.first ?? JSONSchema.anything }
    }

    /// The node of the schema `true`.
    static let anything = 0

    static let typeNames = ["array", "boolean", "integer", "null", "number", "object", "string"]

    var nodes = [Node()]
    var root = anything
    var source = JSON.null
    /// The referenced documents by their names.
    var referenced: [JSON.Member] = []
}
