// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The fields of a record's message, with the content of groups, which `ProtobufFields` does not read.
struct ProtoWire {
    typealias Field = (number: Int, value: ProtobufFields.Value, isGroup: Bool)

    /// The wire types of the tags around a group.
    static let (groupStart, groupEnd): (UInt64, UInt64) = (3, 4)

    private var rest: ArraySlice<UInt8>

    var isAtEnd: Bool { rest.isEmpty }

    init(_ message: ArraySlice<UInt8>) { rest = message }

    /// Returns `nil` if the next field is malformed.
    mutating func takeField() -> Field? {
        guard let tag = takeVarint() else { return nil }
        let isGroup = tag & 7 == Self.groupStart
        let value = isGroup ? takeGroup(number: tag >> 3) : takeValue(after: tag)
        return value.map { (Int(tag >> 3), $0, isGroup) }
    }

    /// Inner groups are only counted, so that deep nesting needs no stack.
    private mutating func takeGroup(number: UInt64) -> ProtobufFields.Value? {
        let start = rest
        var depth = 1
        while true {
            let content = start[..<rest.startIndex]
            guard let tag = takeVarint() else { return nil }
            switch tag & 7 {
            case Self.groupStart: depth += 1
            case Self.groupEnd where depth == 1: return tag >> 3 == number ? .bytes(content) : nil
            case Self.groupEnd: depth -= 1
            default: guard takeValue(after: tag) != nil else { return nil }
            }
        }
    }

    private mutating func takeValue(after tag: UInt64) -> ProtobufFields.Value? {
        guard let type = ProtobufFields.WireType(rawValue: tag & 7) else { return nil }
        guard type != .varint else { return takeVarint().map { .integer($0) } }
        let size = type == .bytes ? takeVarint() : type == .fixed64 ? 8 : 4
        guard let size, size <= rest.count else { return nil }
        let bytes = rest.prefix(Int(size))
        rest = rest.dropFirst(bytes.count)
        var fixed = ProtobufFields(bytes)
        return type == .bytes ? .bytes(bytes) : fixed.take(type)
    }

    private mutating func takeVarint() -> UInt64? {
        var position = 0
        let number = unsafe rest.withUnsafeBytes { unsafe Varint.read($0, at: &position) }
        rest = rest.dropFirst(position)
        return number
    }
}

extension [UInt8] {
    /// Appends the value of a field of a message type, with a length or as a group.
    mutating func append(message: [UInt8], of field: ProtoField) {
        guard field.type == .group else { return append(field: field.number, bytes: message) }
        append(bits: UInt64(field.number) << 3 | ProtoWire.groupStart, as: .varint)
        self += message
        append(bits: UInt64(field.number) << 3 | ProtoWire.groupEnd, as: .varint)
    }
}
