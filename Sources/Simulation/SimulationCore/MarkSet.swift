// SPDX-License-Identifier: Apache-2.0

/// A set of marks: code paths that the seeds should cover.
public struct MarkSet<Mark: CaseIterable & RawRepresentable<UInt8>>: Sendable, Equatable, Codable {
    /// One bit for each raw value below 128, and for each of the others.
    private var low: UInt128
    private var high: UInt128 = 0

    /// Creates a set; with one bit for the raw value of each mark.
    public init(bits: UInt64 = 0) { low = UInt128(bits) }

    /// The marks that are not in the set.
    public var missing: [Mark] { Mark.allCases.filter { !contains($0) } }

    public func contains(_ mark: Mark) -> Bool {
        (mark.rawValue < 128 ? low : high) & Self.bit(of: mark) != 0
    }

    public mutating func insert(_ mark: Mark) {
        if mark.rawValue < 128 { low |= Self.bit(of: mark) } else { high |= Self.bit(of: mark) }
    }

    public mutating func formUnion(_ other: MarkSet) {
        low |= other.low
        high |= other.high
    }

    private static func bit(of mark: Mark) -> UInt128 { 1 << UInt128(mark.rawValue % 128) }
}
