// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The positions of a record's message and of those around it, outermost first.
///
/// A record has their number and each one, in zigzag varints; a single 0 stands for the first message.
struct MessageIndexes {
    private var positions: [Int] = []

    init(of name: String, in file: ProtoFile) throws(SchemaError) {
        var messages = file.body.messages
        for part in name.split(separator: ".").dropFirst(file.package.split(separator: ".").count) {
            guard let index = messages.firstIndex(where: { $0.name == part }) else { break }
            positions.append(index)
            messages = messages[index].messages
        }
        guard path(in: file, order: { $0 })?.name == name else {
            throw SchemaError("the schema has no message \(name.quoted)")
        }
    }

    init(from bytes: inout ArraySlice<UInt8>) throws(SchemaError) {
        func number() throws(SchemaError) -> Int {
            let end = bytes.prefix(5).firstIndex { $0 < 0x80 }
            guard let end else { throw SchemaError("the data selects no message") }
            defer { bytes = bytes[(end + 1)...] }
            return Int(
                Varint.unZigZag(bytes[...end].reversed().reduce(0) { $0 << 7 | UInt64($1 & 0x7f) }))
        }
        let count = try number()
        guard (0...ProtoParser.depthMax).contains(count) else {
            throw SchemaError("the data selects no message")
        }
        for _ in 0..<max(1, count) { positions.append(count == 0 ? 0 : try number()) }
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for number in positions == [0] ? [0] : [positions.count] + positions {
            bytes.appendZigZag(Int64(number))
        }
        return bytes
    }

    /// The full name of the message.
    ///
    /// No record is a map entry. Indexes that lead to one, or to nothing, come from a writer that has
    /// counted entries at the places of their maps, as `protoc` does.
    func message(in file: ProtoFile) throws(SchemaError) -> String {
        let found = path(in: file) { $0 }
        if let found, !found.isMapEntry { return found.name }
        let declared = path(in: file) { $0.sorted { $0.offset ?? 0 < $1.offset ?? 0 } }
        guard let name = (declared ?? found)?.name else {
            let steps = positions.map(String.init).joined(separator: ".")
            throw SchemaError("the schema has no message at position \(steps.shortened)")
        }
        return name
    }

    private func path(in file: ProtoFile, order: ([ProtoMessage]) -> [ProtoMessage])
        -> (name: String, isMapEntry: Bool)?
    {
        var name = file.package
        var message = file.body
        for index in positions {
            guard message.messages.indices.contains(index) else { return nil }
            message = order(message.messages)[index]
            name = name.qualifying(message.name)
        }
        return positions.isEmpty ? nil : (name, message.isMapEntry)
    }
}
