// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Resolves the names in files, checks what `protoc` checks for data, and adds the files to a pool.
struct ProtoLinker: Sendable {
    private(set) var pool = ProtoPool()
    /// The paths of the files that were added.
    private var paths: Set<String> = []
    /// The imports of the built-in files, by path.
    private var builtIns: [String: [String]] = [:]
    /// The first import of the present file that is neither built in nor added.
    private var missingImport: String?

    /// A linker that knows the built-in files, which ``BuiltInProtos`` lists after their imports.
    static let base: ProtoLinker = {
        var linker = ProtoLinker()
        for (path, descriptor) in BuiltInProtos.files {
            do throws(SchemaError) {
                let bytes = Base64.decode(descriptor.filter { !$0.isNewline }) ?? []
                var file = try DescriptorReader.file(bytes[...])
                linker.builtIns[path] = file.imports.map(\.path)
                linker.pool.imported.insert(path)
                try linker.add(&file, at: path, isBuiltIn: true)
            } catch {
                preconditionFailure("the built-in file \(path) is invalid: \(error)")
            }
        }
        linker.pool.imported = []
        return linker
    }()

    /// Whether a file is built in or was added.
    func has(_ path: String) -> Bool { paths.contains(path) || builtIns[path] != nil }

    /// Parses and links a text, or a descriptor in base64.
    ///
    /// Several subjects may have a file of one path. The first definition of each name then counts.
    mutating func add(_ text: String, at path: String?) throws(SchemaError) -> ProtoFile {
        // Every statement of a text has a character that base64 lacks.
        let bytes = Array(text.utf8)
        let packed =
            bytes.contains { "{;".utf8.contains($0) } ? "" : text.filter { !$0.isWhitespace }
        let descriptor = packed.isEmpty || packed.hasPrefix("//") ? nil : Base64.decode(packed)
        do {
            var file =
                if let descriptor { try DescriptorReader.file(descriptor[...]) } else {
                    try ProtoParser.parse(bytes)
                }
            let earlier = path.map(paths.contains) == true ? pool : nil
            try add(&file, at: path, isBuiltIn: false)
            if let earlier { pool.prefer(earlier) }
            if let path { paths.insert(path) }
            return file
        } catch {
            throw (descriptor == nil ? error : SchemaError(error.reason)).located(in: bytes).within(
                path)
        }
    }

    private mutating func add(_ file: inout ProtoFile, at path: String?, isBuiltIn: Bool)
        throws(SchemaError)
    {
        addImports(of: file)
        guard file.package.utf8.count <= String.nameSizeMax, !file.package.hasPrefix(".") else {
            throw SchemaError("\(file.package.quoted) cannot be the name of a package")
        }
        try declare(file.body, in: file.package, at: path, isBuiltIn: isBuiltIn)
        try link(&file.body, in: file.package)
        for service in file.services.indices {
            for index in file.services[service].methods.indices {
                let method = file.services[service].methods[index]
                file.services[service].methods[index].types = try method.types.map {
                    type throws(SchemaError) in
                    (try message(type.name, in: file.package, at: method.offset), type.isStream)
                }
            }
        }
        pool.define(file)
        if file.isDescriptor {
            let codec = OptionCodec(pool: pool)
            try file.changeOptions { options, kind, _ throws(SchemaError) in
                try codec.decode(&options, of: kind)
            }
            pool.define(file)
        }
        try ProtoChecks(syntax: file.syntax).check(file.body)
    }

    /// A missing file is no error unless a type is unknown: one that only options use needs no reference.
    private mutating func addImports(of file: ProtoFile) {
        missingImport = file.imports.first { !has($0.path) }?.path
        var pending = file.imports
        while let item = pending.popLast() {
            guard !paths.contains(item.path), let imports = builtIns[item.path] else { continue }
            if pool.imported.insert(item.path).inserted {
                pending += imports.map { .init(path: $0) }
            }
        }
    }

    // MARK: Names

    private mutating func declare(
        _ message: ProtoMessage, in scope: String, at path: String?, isBuiltIn: Bool
    )
        throws(SchemaError)
    {
        var names: [(String, ProtoPool.Kind, Int?)] =
            message.messages.map { ($0.name, .message, $0.offset) }
            + message.extensions.map { ($0.name, .extension, $0.offset) }
        for enumeration in message.enums {
            // The values of an enum are its siblings, as in C++.
            names.append((enumeration.name, .enumeration, enumeration.offset))
            names += enumeration.values.map { ($0.name, .other, $0.offset) }
        }
        for (name, kind, offset) in names {
            let full = scope.qualifying(name)
            guard full.utf8.count <= String.nameSizeMax else {
                throw SchemaError("a full name exceeds \(String.nameSizeMax) bytes", offset: offset)
            }
            // A reference may replace a built-in file, or repeat another reference.
            let earlier = pool.symbols.updateValue(
                .init(kind: kind, path: path, isBuiltIn: isBuiltIn), forKey: full)
            if let earlier, !earlier.isBuiltIn,
                earlier.path != path || path.map(paths.contains) != true
            {
                throw SchemaError("\(full.quoted) is defined twice", offset: offset)
            }
        }
        for nested in message.messages {
            try declare(nested, in: scope.qualifying(nested.name), at: path, isBuiltIn: isBuiltIn)
        }
    }

    private func link(_ message: inout ProtoMessage, in scope: String) throws(SchemaError) {
        for index in message.fields.indices {
            message.fields[index].extendee = ""
            try link(&message.fields[index], in: scope)
        }
        for index in message.extensions.indices {
            let field = message.extensions[index]
            message.extensions[index].oneof = nil
            message.extensions[index].extendee = try self.message(
                field.extendee, in: scope, at: field.offset)
            try link(&message.extensions[index], in: scope)
        }
        for index in message.messages.indices {
            let inner = scope.qualifying(message.messages[index].name)
            try link(&message.messages[index], in: inner)
        }
    }

    private func link(_ field: inout ProtoField, in scope: String) throws(SchemaError) {
        guard (1...ProtoField.numberMax).contains(field.number),
            !(19_000...19_999).contains(field.number)
        else {
            throw SchemaError(
                "the number of \(field.name.quoted) must be 1 to 18999, or 20000 to "
                    + "\(ProtoField.numberMax)", offset: field.offset)
        }
        if !field.typeName.isEmpty {
            let target = pool.resolve(field.typeName, in: scope) {
                $0 == .message || $0 == .enumeration
            }
            guard let target else { throw unknown(field.typeName, at: field.offset) }
            field.target = target
            if field.type != .group {
                field.type = pool.symbols[target]?.kind == .message ? .message : .enumeration
            }
        }
        switch field.defaultValue {
        case nil: return
        case .string where field.type.wireGroup == .bytes: return
        case .word(let word) where field.type == .enumeration && ProtoLexer.isName(word): return
        case .word(let word) where field.type != .enumeration:
            // One spelling for each value, since descriptors do not keep the original one.
            guard let bits = field.type.bits(of: word) else { break }
            field.defaultValue = .word(field.type.word(of: bits))
            return
        default: break
        }
        throw SchemaError(
            "the default of \(field.name.quoted) does not fit its type", offset: field.offset)
    }

    /// A dot and the full name of a message.
    private func message(_ name: String, in scope: String, at offset: Int?) throws(SchemaError)
        -> String
    {
        guard let full = pool.resolve(name, in: scope, where: { $0 == .message }) else {
            throw unknown(name, at: offset)
        }
        return ".\(full)"
    }

    private func unknown(_ name: String, at offset: Int?) -> SchemaError {
        let hint = missingImport.map { "\($0.quoted) is neither built in nor among the references" }
        return SchemaError(
            "unknown type \(name.quoted); \(hint ?? "define it, or import its file")",
            offset: offset)
    }
}
