// SPDX-License-Identifier: Apache-2.0

public import Faults
internal import FoundationEssentials
internal import Yams

/// A YAML file of settings: its keys with their lines, and their values.
public struct SettingsFile {
    /// A key in the file, with its line.
    public struct Key: Equatable {
        /// The key, with dots between its parts.
        public var name: String
        /// The line in the file.
        public var line: Int?
        /// Whether the value is a list.
        public var isList = false
        /// Whether the value is missing, `~` or `null`.
        public var isNull = false
        /// The text of the value, or of each item of a list.
        public var texts: [String] = []
    }

    /// The largest size in bytes; a larger file was named by mistake.
    package static let sizeMax = 1 << 20
    /// The most keys; only aliases that multiply themselves lead to more.
    private static let keysMax = 1000

    /// The file's path.
    public let path: String
    /// All keys, nested ones with dots, in the file's order.
    public private(set) var keys: [Key] = []
    /// The names of the keys that exist.
    private let names: [String]

    /// Reads a file in which keys with these names may stand.
    ///
    /// Other keys are no errors here; ``unknownKeys(among:)`` lists them.
    public init(path: String, names: [String]) throws(Fault) {
        self.path = path
        self.names = names
        let text = try Self.read(path)
        if let first = Self.properties(in: text).first {
            throw Fault(
                .configurationUnreadable,
                "\(path):\(first.line): expected YAML, but found a line of the form key=value",
                hint: "Write each setting as key: value.")
        }
        guard let mapping = try Self.parse(text, path: path) else { return }
        try collect(mapping, under: "")
    }

    /// Parses the text of a file; `nil` if it has only comments.
    static func parse(_ text: String, path: String) throws(Fault) -> Yams.Node.Mapping? {
        let root: Yams.Node?
        do {
            root = try Yams.compose(yaml: text)
        } catch let error as YamlError {
            throw Fault(
                .configurationUnreadable, "\(path):\(describe(error))", hint: hint(for: error))
        } catch {
            throw Fault(.configurationUnreadable, "\(path): \(error)")
        }
        guard let root else { return nil }
        guard case .mapping(let mapping) = root else {
            throw Fault(
                .configurationUnreadable, "\(path): expected keys and values at the top level")
        }
        return mapping
    }

    /// The keys that are not among some valid names, each with its source, such as `cordwood.yaml:3`.
    package func unknownKeys(among names: [String]) -> [(name: String, source: SettingSource)] {
        keys.filter { key in
            !names.contains { $0 == key.name || key.isNull && $0.hasPrefix("\(key.name).") }
        }.map { ($0.name, .file(path: path, line: $0.line)) }
    }

    package func line(of name: String) -> Int? {
        keys.first { $0.name == name }?.line
    }

    /// The keys of a text in the format of Java's properties, such as Kafka's `server.properties`.
    ///
    /// The first line with content decides the format; the result is empty for any other text.
    package static func properties(in text: String) -> [(name: String, line: Int)] {
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var keys: [(name: String, line: Int)] = []
        for (index, line) in lines.enumerated() where keys.count < keysMax {
            let content = line.drop(while: \.isWhitespace)
            if content.isEmpty || content.first == "#" { continue }
            let name = content.prefix { $0.isLetter || $0.isNumber || "._-".contains($0) }
            let rest = content[name.endIndex...].drop(while: \.isWhitespace)
            if !name.isEmpty, rest.first == "=" { keys.append((String(name), index + 1)) }
            if keys.isEmpty { break }
        }
        return keys
    }

    private mutating func collect(_ mapping: Yams.Node.Mapping, under prefix: String) throws(Fault)
    {
        for (key, value) in mapping {
            guard let word = key.string else {
                throw Fault(
                    .configurationUnreadable, "\(location(key.mark)): a key must be a string")
            }
            let name = prefix.isEmpty ? word : "\(prefix).\(word)"
            switch value {
            case .mapping(let inner): try collect(inner, under: name)
            case .scalar(let scalar):
                let isNull = Self.isNull(scalar)
                if isNull, isSection(name) { continue }
                try add(
                    Key(name: name, line: key.mark?.line, isNull: isNull, texts: [scalar.string]))
            case .alias: try add(Key(name: name, line: key.mark?.line))
            case .sequence(let items):
                let texts = items.compactMap { $0.scalar?.string }
                guard texts.count == items.count else {
                    throw Fault(
                        .configurationUnreadable,
                        "\(location(key.mark)): each item of \(name) must be a single value")
                }
                try add(Key(name: name, line: key.mark?.line, isList: true, texts: texts))
            }
        }
    }

    private mutating func add(_ key: Key) throws(Fault) {
        if let first = keys.first(where: { $0.name == key.name }) {
            throw Fault(
                .configurationUnreadable,
                "\(path):\(key.line ?? 0): \(key.name) is already set on line \(first.line ?? 0)")
        }
        guard keys.count < Self.keysMax else {
            throw Fault(.configurationUnreadable, "\(path): more than \(Self.keysMax) keys")
        }
        keys.append(key)
    }

    /// Whether a name is a section with keys below it, which has no value of its own.
    private func isSection(_ name: String) -> Bool {
        names.contains { $0.hasPrefix("\(name).") }
    }

    static func isNull(_ scalar: Yams.Node.Scalar) -> Bool {
        scalar.style == .plain && ["", "~", "null", "Null", "NULL"].contains(scalar.string)
    }

    private func location(_ mark: Mark?) -> String {
        mark.map { "\(path):\($0.line)" } ?? path
    }

    /// Reads a file; follows symbolic links, since a container's settings file is one.
    package static func read(_ path: String) throws(Fault) -> String {
        let data: Data
        do {
            data = try Data(contentsOf: URL(filePath: path))
        } catch {
            // A path without readable attributes is reported with the error of the read.
            let type = (try? FileManager.default.attributesOfItem(atPath: path))?[.type]
            let reason =
                switch (error as? CocoaError)?.code {
                case _ where type as? FileAttributeType == .typeDirectory: "it is a directory"
                case .fileReadNoSuchFile?: "no such file"
                case .fileReadNoPermission?: "permission denied"
                default: "\(error)"
                }
            throw Fault(.configurationUnreadable, "cannot read \(path): \(reason)")
        }
        guard data.count <= sizeMax else {
            throw Fault(.configurationUnreadable, "\(path) is larger than \(sizeMax) bytes")
        }
        return try decode([UInt8](data), path: path)
    }

    static func decode(_ bytes: [UInt8], path: String) throws(Fault) -> String {
        do {
            return try FileText.decode(bytes)
        } catch {
            let location = error.line.map { "\(path):\($0)" } ?? path
            throw Fault(
                .configurationUnreadable, "\(location): neither UTF-8 nor UTF-16",
                hint: "Save the file as UTF-8.")
        }
    }

    /// The remedy for syntax errors whose cause is hard to see.
    private static func hint(for error: YamlError) -> String? {
        guard case .scanner(let context, _, let mark, let text) = error else { return nil }
        if context?.text == "while scanning an alias" {
            return "Put a value that begins with * in quotes."
        }
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
            .prefix(mark.line)
        if lines.last?.prefix(while: \.isWhitespace).contains("\t") == true {
            return "Indent with spaces, not tabs."
        }
        if lines.last?.hasPrefix("```") == true { return "Remove the lines that begin with ```." }
        guard let index = lines.lastIndex(where: { $0.contains("\u{a0}") }) else { return nil }
        return "Line \(index + 1) has a no-break space; replace it with an ordinary one."
    }

    /// The line of an error, and its description.
    private static func describe(_ error: YamlError) -> String {
        switch error {
        case .composer(_, "but found another document", let mark, _):
            "\(mark.line): a second YAML document begins here, but the file must have only one"
        case .scanner(_, let problem, let mark, _), .parser(_, let problem, let mark, _),
            .composer(_, let problem, let mark, _):
            "\(mark.line): invalid YAML: \(problem)"
        case .duplicatedKeysInMapping(let duplicates, let context):
            "\(context.mark.line): duplicate key: \(duplicates.joined(separator: ", "))"
        case .reader(let problem, _, _, _): " invalid YAML: \(problem)"
        default: " invalid YAML: \(error)"
        }
    }
}
