// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Decides whether one Avro schema can read another one's data (Avro 1.12, "Schema Resolution").
///
/// Logical types are not compared, as in the Java library.
struct AvroComparison {
    private typealias Node = AvroSchema.Node

    private let reader: AvroSchema
    private let writer: AvroSchema
    private var walk = Walk(depthMax: 400)
    private var defaults: AvroChecks
    private var assumed = Assumptions()

    static func check(_ reader: AvroSchema, _ writer: AvroSchema) throws(SchemaError) {
        var comparison = AvroComparison(reader: reader, writer: writer)
        try comparison.compare(reader.root, writer.root)
    }

    private init(reader: AvroSchema, writer: AvroSchema) {
        self.reader = reader
        self.writer = writer
        defaults = AvroChecks(reader)
    }

    /// - Parameter hint: The branch of a reader's union to try first.
    private mutating func compare(
        _ readerIndex: Int, _ writerIndex: Int, at step: String? = nil, hint: Int = 0
    ) throws(SchemaError) {
        try walk.enter(step)
        let (read, written) = (reader.nodes[readerIndex], writer.nodes[writerIndex])
        let pair = Assumptions.Pair(reader: readerIndex, writer: writerIndex)
        if written.kind == .union {
            for (number, branch) in written.children.enumerated() {
                try compare(readerIndex, branch, hint: number)
            }
        } else if read.kind == .union {
            try findBranch(of: read, for: writerIndex, from: hint)
        } else if !Self.matches(read, written) {
            throw walk.error("\(written.name.quoted) cannot be read as \(read.name.quoted)")
        } else if read.kind == .array || read.kind == .map {
            try compare(read.children[0], written.children[0], at: "*")
        } else if read.kind.isNamed, try assumed.begin(pair) {
            do {
                try compareContent(read, written)
            } catch {
                assumed.fail(pair, with: error)
                throw error
            }
        }
        walk.leave()
    }

    private mutating func findBranch(
        of union: Node, for writerIndex: Int, from hint: Int
    ) throws(SchemaError) {
        let (written, depth) = (writer.nodes[writerIndex], walk.depth)
        var failure: SchemaError?
        for number in union.children.indices {
            try walk.spend(1)
            let branch = union.children[(number + hint) % union.children.count]
            guard Self.matches(reader.nodes[branch], written) else { continue }
            do {
                return try compare(branch, writerIndex)
            } catch {
                try walk.back(to: depth, after: error)
                failure = failure ?? error
            }
        }
        throw failure ?? walk.error("the reader's union has no branch for \(written.name.quoted)")
    }

    /// Whether kinds and names match; the content may still differ.
    private static func matches(_ read: Node, _ written: Node) -> Bool {
        switch (written.kind, read.kind) {
        case (.int, .long), (.int, .float), (.int, .double), (.long, .float), (.long, .double),
            (.float, .double), (.string, .bytes), (.bytes, .string):
            true
        default:
            read.kind == written.kind
                && (read.name == written.name || read.aliases.contains(written.name)
                    || read.name.qualifierAndName.name == written.name.qualifierAndName.name)
        }
    }

    private mutating func compareContent(_ read: Node, _ written: Node) throws(SchemaError) {
        try walk.spend(read.symbols.count + written.symbols.count + written.fields.count)
        guard read.size == written.size else {
            throw walk.error("\(written.size) bytes cannot be read as \(read.size) bytes")
        }
        let symbols = Set(read.symbols)
        let hasDefault = JSON.object(read.attributes)["default"]?.asString.map(symbols.contains)
        if hasDefault != true, let lost = written.symbols.first(where: { !symbols.contains($0) }) {
            throw walk.error("the reader's enum has neither \(lost.quoted) nor a default")
        }
        let types = Dictionary(written.fields.map { ($0.name, $0.type) }) { $1 }
        for field in read.fields {
            try walk.spend(1 + field.aliases.count)
            if let type = types[field.name] ?? field.aliases.compactMap({ types[$0] }).first {
                try compare(field.type, type, at: field.name)
            } else if try !defaults.hasDefault(field) {
                let lack = field.defaultValue == nil ? "no default" : "a default of another type"
                throw walk.error(
                    "the writer lacks this field, and the reader has \(lack)", at: field.name)
            }
        }
    }
}
