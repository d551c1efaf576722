// SPDX-License-Identifier: Apache-2.0

/// Finds the documents and the subschemas with an `$id` that a `$ref` can name.
struct SchemaAddresses {
    /// The bytes of an address that count.
    private static let sizeMax = 1024

    private var nodes: [String: Int] = [:]
    /// By the last part of their address; `nil` if several have it.
    private var byLastPart: [Substring: Int?] = [:]

    mutating func add(_ address: String, for node: Int) {
        nodes[address] = node
        let last = address.split(separator: "/").last ?? ""
        byLastPart[last] = .some(byLastPart[last] ?? node == node ? node : nil)
    }

    /// Since references have arbitrary names, a relative address also matches by its last part.
    func node(at address: String, from base: String) -> Int? {
        if let node = nodes[Self.resolve(address, from: base)] ?? nodes[address] { return node }
        return address.contains(":")
            ? nil : byLastPart[address.split(separator: "/").last ?? ""] ?? nil
    }

    /// Resolves an address without a fragment (RFC 3986, section 5.2).
    static func resolve(_ address: String, from base: String) -> String {
        let address = String(decoding: address.utf8.prefix(sizeMax), as: UTF8.self)
        guard !address.contains(":") else { return address }
        var parts = Array(base.split(separator: "/", omittingEmptySubsequences: false).dropLast())
        // Scheme, an empty part, and the host.
        let rootCount = base.contains(":") ? min(3, parts.count) : 0
        if address.hasPrefix("/") { parts.removeLast(parts.count - rootCount) }
        for part in address.split(separator: "/") where part != "." {
            if part == "..", parts.count > rootCount {
                parts.removeLast()
            } else {
                parts.append(part)
            }
        }
        return String(decoding: parts.joined(separator: "/").utf8.suffix(sizeMax), as: UTF8.self)
    }
}
