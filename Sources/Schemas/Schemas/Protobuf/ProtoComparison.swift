// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Decides whether one Protobuf schema can read another one's data, by the numbers of fields.
struct ProtoComparison {
    private typealias Message = ProtoPool.Message

    /// The full names of two messages, which differ if an imported file has changed its package.
    private struct Pair: Hashable {
        var read: String
        var written: String
    }

    private static let requiredInOne = "only one of the schemas requires this field"

    private let reader: ProtoPool
    private let writer: ProtoPool
    /// The messages that are still to be compared.
    private var pending: [Pair] = []

    static func check(_ reader: ProtoSchema, _ writer: ProtoSchema) throws(SchemaError) {
        guard reader.file.package == writer.file.package else {
            throw SchemaError(
                "the package \(writer.file.package.quoted) differs from \(reader.file.package.quoted)"
            )
        }
        var comparison = ProtoComparison(reader: reader.pool, writer: writer.pool)
        comparison.addMessages(in: writer.recordFile.body, named: writer.recordFile.package)
        var seen: Set<Pair> = []
        while let pair = comparison.pending.popLast() {
            if seen.insert(pair).inserted { try comparison.compare(pair) }
        }
    }

    /// Maps and groups are compared with their fields, and may be removed with them.
    private mutating func addMessages(in parent: ProtoMessage, named scope: String) {
        for message in parent.messages.reversed() where message.isOrdinary {
            let name = scope.qualifying(message.name)
            addMessages(in: message, named: name)
            pending.append(Pair(read: name, written: name))
        }
    }

    private mutating func compare(_ pair: Pair) throws(SchemaError) {
        let name = pair.written
        guard let written = writer.messages[name] else { return }
        guard let read = reader.messages[pair.read] else {
            throw SchemaError("the reader lacks this message", path: [name])
        }
        for field in written.fieldsInUse {
            let own = read.field(numbered: field.number)
            let reason =
                Self.breaksRequirement(own, field)
                ? Self.requiredInOne : own.flatMap { conflict($0, field) }
            if let reason { throw SchemaError(reason, path: [name, field.name]) }
        }
        for field in read.fieldsInUse
        where field.label == .required && written.byNumber[field.number] == nil {
            throw SchemaError(Self.requiredInOne, path: [name, field.name])
        }
        try Self.compareOneofs(read, written, named: name)
    }

    /// As in Confluent's registry, a required field may become optional unless it is a number.
    private static func breaksRequirement(_ read: ProtoField?, _ written: ProtoField) -> Bool {
        guard written.label == .required else { return read?.label == .required }
        return read?.label != .required && read?.type.wire != .bytes
    }

    /// A field may leave a oneof for the message itself, and may be removed only with its whole oneof.
    private static func compareOneofs(_ read: Message, _ written: Message, named name: String)
        throws(SchemaError)
    {
        let names = Set(read.oneofs)
        let kept = Set(
            written.fieldsInUse.filter { read.byNumber[$0.number] != nil }.compactMap(\.oneof))
        // The writer's first field in each of the reader's oneofs.
        var firsts: [Int: ProtoField] = [:]
        for field in written.fieldsInUse {
            guard let own = read.field(numbered: field.number) else {
                guard let oneof = field.oneof,
                    kept.contains(oneof) || names.contains(written.oneofs[oneof])
                else { continue }
                throw SchemaError("the reader's oneof lacks this field", path: [name, field.name])
            }
            guard let oneof = own.oneof else { continue }
            if let first = firsts[oneof], field.oneof == nil || field.oneof != first.oneof {
                throw SchemaError(
                    "the writer can set both this field and \(first.name.quoted), which the reader has in one oneof",
                    path: [name, field.name])
            }
            firsts[oneof] = firsts[oneof] ?? field
        }
    }

    /// The reason why a field cannot read one with its number; the names of enums do not count.
    private mutating func conflict(_ read: ProtoField, _ written: ProtoField, inMap: Bool = false)
        -> String?
    {
        let (own, other) = (reader.messages[read.target], writer.messages[written.target])
        // A renamed map has an entry of another name.
        if !inMap, let own, own.isMapEntry, let other, other.isMapEntry {
            return zip(own.fields, other.fields).compactMap { conflict($0, $1, inMap: true) }.first
        }
        guard read.type.wireGroup == written.type.wireGroup, own?.localName == other?.localName
        else { return "\(Self.type(of: written)) cannot be read as \(Self.type(of: read))" }
        // Confluent's registry lets a number without a label become repeated, which loses nothing.
        let isRepeatedInOne = (read.label == .repeated) != (written.label == .repeated)
        guard read.type.wire == .bytes || !isRepeatedInOne || written.label == nil
        else { return "the number is repeated in only one of the schemas" }
        if written.type.isMessage {
            pending.append(Pair(read: read.target, written: written.target))
        }
        return nil
    }

    private static func type(of field: ProtoField) -> String {
        let name = field.type.isNamed ? field.target : "\(field.type)"
        return field.type == .group ? "the group \(name.quoted)" : name.quoted
    }
}
