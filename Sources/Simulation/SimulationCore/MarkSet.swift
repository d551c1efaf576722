// SPDX-License-Identifier: Apache-2.0

/// A set of marks: code paths that the seeds should cover.
public struct MarkSet<Mark: CaseIterable & RawRepresentable<UInt8>>: Sendable, Equatable, Codable {
    private var bits: UInt128

    /// Creates a set; with one bit for the raw value of each mark.
    public init(bits: UInt64 = 0) {
        precondition(Mark.allCases.count <= UInt128.bitWidth, "more marks than bits")
        self.bits = UInt128(bits)
    }

    /// The marks that are not in the set.
    public var missing: [Mark] { Mark.allCases.filter { !contains($0) } }

    public func contains(_ mark: Mark) -> Bool { bits & (1 << UInt64(mark.rawValue)) != 0 }
    public mutating func insert(_ mark: Mark) { bits |= 1 << UInt64(mark.rawValue) }
    public mutating func formUnion(_ other: MarkSet) { bits |= other.bits }
}
