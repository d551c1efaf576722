// SPDX-License-Identifier: Apache-2.0

/// The versions of the language, with the names that texts have for them.
enum ProtoSyntax: String, Sendable, CaseIterable {
    case proto2, proto3
    case edition2023 = "2023"
    case edition2024 = "2024"
    case edition2026 = "2026"

    /// The number of an edition in `descriptor.proto`.
    var edition: Int? {
        switch self {
        case .proto2, .proto3: nil
        case .edition2023: 1000
        case .edition2024: 1001
        case .edition2026: 1002
        }
    }

    var isEdition: Bool { edition != nil }

    /// The word that introduces the name in a text.
    var keyword: String { isEdition ? "edition" : "syntax" }

    /// The error for a name that a keyword does not have.
    static func unknown(_ name: String, after keyword: String, at offset: Int? = nil) -> SchemaError
    {
        let names = allCases.filter { $0.keyword == keyword }.map(\.rawValue)
        return SchemaError(
            "the \(keyword) is \(names.joined(separator: " or ")), not \(name.quoted)",
            offset: offset)
    }
}
