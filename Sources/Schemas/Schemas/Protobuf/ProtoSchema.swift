// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A Protobuf schema: a linked file, and the declarations of all that it imports.
struct ProtoSchema: Sendable {
    let file: ProtoFile
    let pool: ProtoPool
    private let imported: [(path: String, file: ProtoFile)]

    init(_ text: String, _ dependencies: [Schema.Dependency]) throws(SchemaError) {
        var linker = ProtoLinker.base
        imported = try dependencies.map { dependency throws(SchemaError) in
            (dependency.name, try linker.add(dependency.text, at: dependency.name))
        }
        file = try linker.add(text, at: nil)
        pool = linker.pool
    }

    func text(isNormal: Bool) -> String {
        isNormal
            ? ProtoPrinter.text(of: normal(file), .normal) : ProtoPrinter.text(of: file, .stored)
    }

    /// Built-in files are left out: some serializers send them as references, and others do not.
    var identity: String {
        let own = imported.filter { item in !BuiltInProtos.files.contains { $0.path == item.path } }
        return ([file] + own.sorted { $0.path < $1.path }.map(\.file))
            .map { ProtoPrinter.text(of: normal($0), .identity) }.joined()
    }

    /// Options that no file declares are left out, since only their numbers could be written.
    var descriptor: [UInt8] {
        var file = file
        // Encoding does not throw.
        try? file.changeOptions { OptionCodec(pool: pool).encode(&$0, of: $1, in: $2) }
        return DescriptorWriter.bytes(of: file)
    }

    /// The file with the options as a descriptor would have them: merged, and sorted by number.
    private func normal(_ file: ProtoFile) -> ProtoFile {
        let codec = OptionCodec(pool: pool)
        var normal = file
        do {
            try normal.changeOptions { options, kind, scope throws(SchemaError) in
                let unknown = codec.encode(&options, of: kind, in: scope)
                try codec.decode(&options, of: kind)
                options += unknown.sorted { $0.path.lexicographicallyPrecedes($1.path) }
            }
            return normal
        } catch {
            // A long path with a nested value is too deep to be merged.
            return file
        }
    }

    // MARK: Messages in records

    /// The positions of a message and of those around it: their number and each one, in zigzag varints.
    ///
    /// A single 0 stands for the first message of the file.
    func selector(of name: String?) throws(SchemaError) -> [UInt8] {
        guard let name else { return [0] }
        let full = pool.resolve(name, in: file.package) { $0 == .message } ?? name
        var (positions, messages) = ([Int](), file.body.messages)
        for part in full.split(separator: ".").dropFirst(file.package.split(separator: ".").count) {
            guard let index = messages.firstIndex(where: { $0.name == part }) else { break }
            positions.append(index)
            messages = messages[index].messages
        }
        var bytes: [UInt8] = []
        for number in positions == [0] ? [0] : [positions.count] + positions {
            bytes.appendZigZag(Int64(number))
        }
        var rest = bytes[...]
        guard try message(selectedBy: &rest) == full else {
            throw SchemaError("the schema has no message \(name.quoted)")
        }
        return bytes
    }

    /// Reads a selector, and returns the full name of its message.
    func message(selectedBy bytes: inout ArraySlice<UInt8>) throws(SchemaError) -> String {
        func number() throws(SchemaError) -> Int {
            let end = bytes.prefix(5).firstIndex { $0 < 0x80 }
            guard let end else { throw SchemaError("the data selects no message") }
            defer { bytes = bytes[(end + 1)...] }
            return Int(
                Varint.unZigZag(bytes[...end].reversed().reduce(0) { $0 << 7 | UInt64($1 & 0x7f) }))
        }
        let count = try number()
        var (name, messages) = (file.package, file.body.messages)
        for _ in 0..<max(1, count) {
            let index = count == 0 ? 0 : try number()
            guard count >= 0, messages.indices.contains(index) else {
                throw SchemaError("the schema has no message at position \(index)")
            }
            (name, messages) = (name.qualifying(messages[index].name), messages[index].messages)
        }
        return name
    }
}
