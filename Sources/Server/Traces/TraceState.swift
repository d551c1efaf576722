// SPDX-License-Identifier: Apache-2.0

/// The entries that tracing vendors attach to a trace: the `tracestate` of W3C's Trace Context.
///
/// A server adds no entry. It passes them on in their order, and exports them with its spans.
public struct TraceState: Hashable, Sendable {
    /// The header that carries the entries, in gRPC's metadata and in records.
    public static let header = "tracestate"

    /// The most entries of a valid header.
    private static let entriesMax = 32
    /// The most bytes of a key, and of a value.
    private static let partSizeMax = 256
    /// The most bytes that are kept, which is the least that the standard asks for.
    private static let sizeMax = 512
    /// Entries with more bytes are the first to be dropped from a header that is too long.
    private static let largeEntrySize = 128

    /// The value of a `tracestate` header.
    public let text: String

    /// Parses the value of a header, such as `a=1,b@c=2`; `nil` if it is invalid or has no entries.
    ///
    /// A header of more than 512 bytes loses whole entries from its end, the large ones first.
    public init?(_ header: some Collection<UInt8>) {
        var entries: [[UInt8]] = []
        var keys: Set<[UInt8]> = []
        var rest = header[...]
        while !rest.isEmpty {
            let member = rest.prefix { $0 != UInt8(ascii: ",") }
            rest = rest[member.endIndex...].dropFirst()
            var entry = Array(member.drop(while: Self.isBlank))
            while let last = entry.last, Self.isBlank(last) { entry.removeLast() }
            if entry.isEmpty { continue }
            guard entries.count < Self.entriesMax, let key = Self.key(of: entry),
                keys.insert(key).inserted
            else { return nil }
            entries.append(entry)
        }
        // Each entry but the last is followed by a comma.
        while entries.reduce(-1, { $0 + $1.count + 1 }) > Self.sizeMax {
            let large = entries.lastIndex { $0.count > Self.largeEntrySize }
            entries.remove(at: large ?? entries.count - 1)
        }
        guard !entries.isEmpty else { return nil }
        text = entries.map { String(decoding: $0, as: UTF8.self) }.joined(separator: ",")
    }

    /// The key of an entry; `nil` if the entry is invalid.
    private static func key(of entry: [UInt8]) -> [UInt8]? {
        let parts = entry.split(
            separator: UInt8(ascii: "="), maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 2, parts.allSatisfy({ (1...partSizeMax).contains($0.count) }),
            parts[0].prefix(1).allSatisfy(isLowercaseOrDigit),
            parts[0].allSatisfy({ isLowercaseOrDigit($0) || "_-*/@".utf8.contains($0) }),
            parts[1].allSatisfy({ (0x20...0x7e).contains($0) })
        else { return nil }
        return Array(parts[0])
    }

    private static func isLowercaseOrDigit(_ byte: UInt8) -> Bool {
        UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte
            || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte
    }

    private static func isBlank(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t")
    }
}
