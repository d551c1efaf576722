// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Writes a linked file, whose options are encoded, as a `FileDescriptorProto`.
struct DescriptorWriter {
    private let isProto3: Bool

    static func bytes(of file: ProtoFile) -> [UInt8] {
        let writer = DescriptorWriter(isProto3: file.syntax == .proto3)
        // A schema has no file name, and some libraries demand one.
        var bytes = named("default")
        if !file.package.isEmpty { bytes.append(field: 2, bytes: file.package.utf8) }
        let imports = file.imports.filter { $0.kind != "option" }
        for item in imports { bytes.append(field: 3, bytes: item.path.utf8) }
        for message in file.body.messages {
            bytes.append(field: 4, bytes: writer.bytes(of: message))
        }
        for enumeration in file.body.enums {
            bytes.append(field: 5, bytes: Self.bytes(of: enumeration))
        }
        for service in file.services { bytes.append(field: 6, bytes: Self.bytes(of: service)) }
        for field in file.body.extensions { bytes.append(field: 7, bytes: writer.bytes(of: field)) }
        bytes.append(field: 8, options: file.body.options)
        for (index, item) in imports.enumerated() where !item.kind.isEmpty {
            bytes.append(field: item.kind == "public" ? 10 : 11, integer: index)
        }
        if let edition = file.syntax.edition {
            bytes.append(field: 12, bytes: "editions".utf8)
            bytes.append(field: 14, integer: edition)
        } else if file.syntax == .proto3 {
            bytes.append(field: 12, bytes: "proto3".utf8)
        }
        for item in file.imports where item.kind == "option" {
            bytes.append(field: 15, bytes: item.path.utf8)
        }
        return bytes
    }

    private func bytes(of message: ProtoMessage) -> [UInt8] {
        var (bytes, oneofs) = (Self.named(message.name), message.oneofs)
        var names = Set(message.fields.map(\.name) + oneofs.map(\.name))
        for var field in message.fields {
            // A descriptor of proto3 shows presence by a oneof with one field.
            if isProto3, field.label == .optional {
                var name = field.name.hasPrefix("_") ? field.name : "_\(field.name)"
                while !names.insert(name).inserted { name = "X\(name)" }
                field.oneof = oneofs.count
                oneofs.append(.init(name: name))
            }
            bytes.append(field: 2, bytes: self.bytes(of: field))
        }
        for nested in message.messages { bytes.append(field: 3, bytes: self.bytes(of: nested)) }
        for enumeration in message.enums {
            bytes.append(field: 4, bytes: Self.bytes(of: enumeration))
        }
        bytes.append(field: 5, ranges: message.extensionRanges, gap: 1)
        for field in message.extensions { bytes.append(field: 6, bytes: self.bytes(of: field)) }
        bytes.append(field: 7, options: message.options)
        for oneof in oneofs {
            var own = Self.named(oneof.name)
            own.append(field: 2, options: oneof.options)
            bytes.append(field: 8, bytes: own)
        }
        bytes.append(field: 9, ranges: message.reserved.ranges, gap: 1)
        for name in message.reserved.names { bytes.append(field: 10, bytes: name.utf8) }
        if let keyword = message.visibility { bytes.append(field: 11, integer: keyword.rawValue) }
        return bytes
    }

    private func bytes(of field: ProtoField) -> [UInt8] {
        var bytes = Self.named(field.name)
        if !field.extendee.isEmpty { bytes.append(field: 2, bytes: field.extendee.utf8) }
        bytes.append(field: 3, integer: field.number)
        bytes.append(field: 4, bits: (field.label ?? .optional).rawValue)
        bytes.append(field: 5, bits: field.type.rawValue)
        if field.type.isNamed { bytes.append(field: 6, bytes: ".\(field.target)".utf8) }
        switch field.defaultValue {
        case .word(let word): bytes.append(field: 7, bytes: word.utf8)
        case .string(let text) where field.type == .bytes:
            bytes.append(field: 7, bytes: ProtoPrinter.escaped(text, keepsUnicode: false).utf8)
        case .string(let text): bytes.append(field: 7, bytes: text)
        default: break
        }
        bytes.append(field: 8, options: field.options)
        if let oneof = field.oneof { bytes.append(field: 9, integer: oneof) }
        if let name = field.jsonName { bytes.append(field: 10, bytes: name.utf8) }
        if isProto3, field.label == .optional { bytes.append(field: 17, integer: 1) }
        return bytes
    }

    private static func bytes(of enumeration: ProtoEnum) -> [UInt8] {
        var bytes = named(enumeration.name)
        for value in enumeration.values {
            var own = named(value.name)
            own.append(field: 2, integer: value.number)
            own.append(field: 3, options: value.options)
            bytes.append(field: 2, bytes: own)
        }
        bytes.append(field: 3, options: enumeration.options)
        bytes.append(field: 4, ranges: enumeration.reserved.ranges, gap: 0)
        for name in enumeration.reserved.names { bytes.append(field: 5, bytes: name.utf8) }
        if let keyword = enumeration.visibility {
            bytes.append(field: 6, integer: keyword.rawValue)
        }
        return bytes
    }

    private static func bytes(of service: ProtoService) -> [UInt8] {
        var bytes = named(service.name)
        for method in service.methods {
            var own = named(method.name)
            for (index, type) in method.types.enumerated() {
                own.append(field: 2 + index, bytes: type.name.utf8)
                if type.isStream { own.append(field: 5 + index, integer: 1) }
            }
            own.append(field: 4, options: method.options)
            bytes.append(field: 2, bytes: own)
        }
        bytes.append(field: 3, options: service.options)
        return bytes
    }

    private static func named(_ name: String) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(field: 1, bytes: name.utf8)
        return bytes
    }
}

extension [UInt8] {
    fileprivate mutating func append(field: Int, integer: Int) {
        append(field: field, bits: UInt64(truncatingIfNeeded: integer))
    }

    fileprivate mutating func append(field: Int, options: [ProtoOption]) {
        for case .string(let bytes) in options.map(\.value) { append(field: field, bytes: bytes) }
    }

    /// - Parameter gap: 1 if the end is exclusive.
    fileprivate mutating func append(field: Int, ranges: [ClosedRange<Int>], gap: Int) {
        for range in ranges {
            var own: [UInt8] = []
            own.append(field: 1, integer: range.lowerBound)
            own.append(field: 2, integer: range.upperBound + gap)
            append(field: field, bytes: own)
        }
    }
}
