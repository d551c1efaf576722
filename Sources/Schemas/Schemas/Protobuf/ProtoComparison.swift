// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Decides whether one Protobuf schema can read another one's data, by the numbers of fields.
struct ProtoComparison {
    private typealias Message = ProtoPool.Message

    private let reader: ProtoPool
    private let writer: ProtoPool
    /// The full names of the writer's messages that are still to be compared.
    private var pending: [String] = []

    static func check(_ reader: ProtoSchema, _ writer: ProtoSchema) throws(SchemaError) {
        guard reader.file.package == writer.file.package else {
            throw SchemaError(
                "the package \(writer.file.package.quoted) differs from \(reader.file.package.quoted)"
            )
        }
        var comparison = ProtoComparison(reader: reader.pool, writer: writer.pool)
        comparison.addMessages(in: writer.file.body, named: writer.file.package)
        var seen: Set<String> = []
        while let name = comparison.pending.popLast() {
            if seen.insert(name).inserted { try comparison.compare(name) }
        }
    }

    private mutating func addMessages(in parent: ProtoMessage, named scope: String) {
        for message in parent.messages.reversed() where !message.isMapEntry {
            addMessages(in: message, named: scope.qualifying(message.name))
            pending.append(scope.qualifying(message.name))
        }
    }

    private mutating func compare(_ name: String) throws(SchemaError) {
        guard let written = writer.messages[name] else { return }
        guard let read = reader.messages[name] else {
            throw SchemaError("the reader lacks this message", path: [name])
        }
        // The first field in each of the reader's oneofs, and the writer's oneofs that it has by any name.
        var firsts: [Int: ProtoField] = [:]
        let pairs = written.fields.map { field in
            (field, read.byNumber[field.number].map { read.fields[$0] })
        }
        let kept = Set(pairs.compactMap { $1?.oneof == nil ? nil : $0.oneof })
        let names = Set(read.oneofs)
        for (field, own) in pairs {
            var reason = own.flatMap { conflict($0, field) }
            if (own?.label == .required) != (field.label == .required) {
                reason = Self.requiredInOne
            } else if let oneof = own?.oneof, let first = firsts[oneof] {
                if field.oneof == nil || field.oneof != first.oneof {
                    reason =
                        "the writer can set both this field and \(first.name.quoted), which the reader has in one oneof"
                }
            } else if let oneof = own?.oneof {
                firsts[oneof] = field
            } else if let oneof = field.oneof,
                kept.contains(oneof) || names.contains(written.oneofs[oneof])
            {
                reason = "the reader's oneof lacks this field"
            }
            if let reason { throw SchemaError(reason, path: [name, field.name]) }
        }
        for field in read.fields
        where field.label == .required && written.byNumber[field.number] == nil {
            throw SchemaError(Self.requiredInOne, path: [name, field.name])
        }
    }

    private static let requiredInOne = "only one of the schemas requires this field"

    /// The reason why a field cannot read one with its number.
    private mutating func conflict(_ read: ProtoField, _ written: ProtoField, inMap: Bool = false)
        -> String?
    {
        // A renamed map has an entry of another name.
        if !inMap, let own = reader.messages[read.target], own.isMapEntry,
            let other = writer.messages[written.target], other.isMapEntry
        {
            return zip(own.fields, other.fields).compactMap { conflict($0, $1, inMap: true) }.first
        }
        let names = [written, read].map { $0.type.isNamed ? $0.target : "\($0.type)" }
        guard read.type.wireGroup == written.type.wireGroup,
            !read.type.isNamed || !written.type.isNamed || read.target == written.target
        else { return "\(names[0].quoted) cannot be read as \(names[1].quoted)" }
        guard read.type.wire == .bytes || (read.label == .repeated) == (written.label == .repeated)
        else { return "the number is repeated in only one of the schemas" }
        if written.type == .message { pending.append(written.target) }
        return nil
    }
}
