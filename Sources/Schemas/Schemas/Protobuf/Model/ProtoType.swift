// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The types of fields, with the numbers of `descriptor.proto`.
enum ProtoType: UInt64, Sendable, CaseIterable {
    case double = 1
    case float, int64, uint64, int32, fixed64, fixed32, bool, string
    case group, message, bytes, uint32, enumeration, sfixed32, sfixed64, sint32, sint64

    static let scalars = Dictionary(
        uniqueKeysWithValues: allCases.filter { !$0.isNamed }.map { ("\($0)", $0) })

    var isMessage: Bool { self == .message || self == .group }
    var isNamed: Bool { isMessage || self == .enumeration }

    /// A group counts as bytes, as ``ProtoWire`` returns it.
    var wire: ProtobufFields.WireType {
        switch self {
        case .double, .fixed64, .sfixed64: .fixed64
        case .float, .fixed32, .sfixed32: .fixed32
        case .string, .bytes, .message, .group: .bytes
        default: .varint
        }
    }

    /// One of the types that can read each other's values.
    var wireGroup: ProtoType {
        switch self {
        case .int32, .uint32, .int64, .uint64, .bool, .enumeration: .int64
        case .sint32: .sint64
        case .sfixed32: .fixed32
        case .sfixed64: .fixed64
        case .string: .bytes
        default: self
        }
    }

    /// The wire value of a decimal number or a boolean; `nil` if the type does not have it.
    func bits(of word: String) -> UInt64? {
        switch self {
        case .double: Double(finite: word)?.bitPattern
        case .float: Float(finite: word).map { UInt64($0.bitPattern) }
        case .bool: Bool(word).map { $0 ? 1 : 0 }
        case .int32, .sfixed32, .enumeration: Int32(word).map { UInt64(truncatingIfNeeded: $0) }
        case .int64, .sfixed64: Int64(word).map { UInt64(bitPattern: $0) }
        case .uint32, .fixed32: UInt32(word).map { UInt64($0) }
        case .uint64, .fixed64: UInt64(word)
        case .sint32: Int32(word).map { Varint.zigZag(Int64($0)) }
        case .sint64: Int64(word).map(Varint.zigZag)
        case .string, .bytes, .message, .group: nil
        }
    }

    /// The inverse of ``bits(of:)``.
    func word(of bits: UInt64) -> String {
        let low = UInt32(truncatingIfNeeded: bits)
        return switch self {
        case .double: "\(Double(bitPattern: bits))"
        case .float: "\(Float(bitPattern: low))"
        case .bool: "\(bits != 0)"
        case .int32, .sfixed32, .enumeration: "\(Int32(bitPattern: low))"
        case .int64, .sfixed64: "\(Int64(bitPattern: bits))"
        case .uint32, .fixed32: "\(low)"
        case .sint32: "\(Varint.unZigZag(UInt64(low)))"
        case .sint64: "\(Varint.unZigZag(bits))"
        case .uint64, .fixed64, .string, .bytes, .message, .group: "\(bits)"
        }
    }
}
