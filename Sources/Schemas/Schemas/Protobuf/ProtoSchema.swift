// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A Protobuf schema: a linked file, and the declarations of all that it imports.
struct ProtoSchema: Sendable {
    private(set) var file: ProtoFile
    let pool: ProtoPool
    private var imported: [(path: String, file: ProtoFile)] = []
    /// The imports that are neither built in nor among the references.
    private let missing: Set<String>

    init(_ text: String, _ dependencies: [Schema.Dependency]) throws(SchemaError) {
        var linker = ProtoLinker.base
        var seen: Set<[String]> = []
        for dependency in dependencies
        where seen.insert([dependency.name, dependency.text]).inserted {
            imported.append((dependency.name, try linker.add(dependency.text, at: dependency.name)))
        }
        file = try linker.add(text, at: nil)
        pool = linker.pool
        missing = Set(file.imports.map(\.path).filter { !linker.has($0) })
    }

    /// The schema for a writer that does not count map entries.
    var skippingMapEntries: ProtoSchema {
        var schema = self
        schema.file.body.postponeMessages(where: \.isMapEntry)
        return schema
    }

    /// A descriptor stays one if its text would fail Java's deserializer, which reads base64 too:
    /// that parses no edition, and counts no group.
    func text(isNormal: Bool) -> String {
        if file.isDescriptor, file.syntax.isEdition || file.body.hasEarlyGroup {
            return Base64.encode(descriptor(of: file))
        }
        return isNormal
            ? ProtoPrinter.text(of: normal(file), .normal) : ProtoPrinter.text(of: file, .stored)
    }

    /// The normal forms of the file and its imports, and the positions by which records name messages.
    ///
    /// Built-in files are left out: some serializers send them as references, and others do not.
    var identity: String {
        let own = imported.filter { item in !BuiltInProtos.files.contains { $0.path == item.path } }
        var seen: Set<String> = []
        let texts = ([file] + own.sorted { $0.path < $1.path }.map(\.file))
            .map { ProtoPrinter.text(of: normal($0), .identity) }
        return texts.filter { seen.insert($0).inserted }.joined() + Self.positions(in: file.body)
    }

    private static func positions(in parent: ProtoMessage) -> String {
        parent.messages.enumerated().filter(\.element.isOrdinary)
            .map { "\($0){\(positions(in: $1))}" }.joined()
    }

    /// Missing imports are left out, since libraries refuse a descriptor with them.
    var descriptor: [UInt8] {
        var file = file
        file.imports.removeAll { missing.contains($0.path) }
        return descriptor(of: file)
    }

    /// Options that no file declares are left out, since only their numbers could be written.
    private func descriptor(of file: ProtoFile) -> [UInt8] {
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

    /// The file whose messages the records name: the imported one, if the schema only passes that on.
    var recordFile: ProtoFile {
        guard file.body.messages.isEmpty, file.imports.map(\.kind) == ["public"] else {
            return file
        }
        return imported.first { $0.path == file.imports[0].path }?.file ?? file
    }

    /// The ``MessageIndexes`` of a message, or of the first one for `nil`.
    func selector(of name: String?) throws(SchemaError) -> [UInt8] {
        guard let name else { return [0] }
        let full = pool.resolve(name, in: recordFile.package) { $0 == .message } ?? name
        return try MessageIndexes(of: full, in: recordFile).bytes
    }

    /// Reads a selector, and returns the full name of its message.
    func message(selectedBy bytes: inout ArraySlice<UInt8>) throws(SchemaError) -> String {
        try MessageIndexes(from: &bytes).message(in: recordFile)
    }
}
