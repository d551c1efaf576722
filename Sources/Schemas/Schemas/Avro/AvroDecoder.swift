// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Converts Avro's binary encoding to JSON.
///
/// The JSON is Avro's own, except that decimals are numbers and only ambiguous unions name branches.
struct AvroDecoder {
    private static let depthMax = 100

    private let nodes: [AvroSchema.Node]
    private let input: ArraySlice<UInt8>
    private let times: TimeForm
    private var position: Int
    private var output: JSONOutput

    static func json(
        of payload: ArraySlice<UInt8>, _ schema: AvroSchema, _ sizeMax: Int, times: TimeForm
    ) throws(SchemaError) -> [UInt8] {
        var decoder = AvroDecoder(
            nodes: schema.nodes, input: payload, times: times, position: payload.startIndex,
            output: JSONOutput(sizeMax: sizeMax, expecting: 4 * payload.count + 64))
        if schema.isPlainBytes {
            try decoder.writeBytes(payload.count, scale: nil)
        } else {
            try decoder.decode(schema.root, depth: 0)
        }
        try decoder.output.check()
        guard decoder.position == payload.endIndex else {
            throw SchemaError("\(payload.endIndex - decoder.position) bytes follow the data")
        }
        return decoder.output.bytes
    }

    private mutating func decode(_ index: Int, depth: Int) throws(SchemaError) {
        // Each value adds to the output, so its limit also bounds arrays of empty items.
        try output.check()
        switch nodes[index].kind {
        case .null: output.write(word: "null")
        case .boolean: output.write(word: try choice(among: 2, size: 1) == 0 ? "false" : "true")
        case .int, .long: try writeInteger(as: times == .text ? nodes[index].time : nil)
        case .float: output.write(real: Float(bitPattern: UInt32(try littleEndian(4))))
        case .double: output.write(real: Double(bitPattern: try littleEndian(8)))
        case .string: try output.write(utf8: try take(Int(try long())))
        case .bytes: try writeBytes(Int(try long()), scale: nodes[index].scale)
        case .fixed: try writeBytes(nodes[index].size, scale: nodes[index].scale)
        case .enumeration:
            let number = try choice(among: nodes[index].symbols.count)
            output.write(string: nodes[index].symbols[number])
        case .union: try decodeUnion(index, depth: depth)
        case .array, .map: try decodeBlocks(index, depth: try deeper(depth))
        case .record:
            let depth = try deeper(depth)
            output.write(mark: "{")
            for field in nodes[index].fields {
                output.separate()
                output.write(field.label)
                try decode(field.type, depth: depth)
            }
            output.write(mark: "}")
        }
    }

    private mutating func decodeUnion(_ index: Int, depth: Int) throws(SchemaError) {
        let number = try choice(among: nodes[index].children.count)
        let branch = nodes[index].children[number]
        guard nodes[index].isAmbiguous, nodes[branch].kind != .null else {
            // The text of a time would be taken for the union's string.
            if nodes[branch].time != nil,
                nodes[index].children.contains(where: { nodes[$0].shape == .string })
            {
                return try writeInteger(as: nil)
            }
            return try decode(branch, depth: depth)
        }
        output.write(mark: "{")
        output.write(string: nodes[branch].name)
        output.write(mark: ":")
        try decode(branch, depth: try deeper(depth))
        output.write(mark: "}")
    }

    private mutating func decodeBlocks(_ index: Int, depth: Int) throws(SchemaError) {
        let (isMap, item) = (nodes[index].kind == .map, nodes[index].children[0])
        output.write(mark: isMap ? "{" : "[")
        while case let count = try long(), count != 0 {
            // A negative count is followed by the size of the block.
            if count < 0 { _ = try long() }
            for _ in 0..<count.magnitude {
                output.separate()
                if isMap {
                    try output.write(utf8: try take(Int(try long())))
                    output.write(mark: ":")
                }
                try decode(item, depth: depth)
            }
        }
        output.write(mark: isMap ? "}" : "]")
    }

    private mutating func writeInteger(as time: TimeType?) throws(SchemaError) {
        let number = try long()
        guard let text = time?.text(of: Int128(number)) else {
            return output.write(word: String(number))
        }
        output.write(string: text)
    }

    /// Writes a decimal, or a string with one code point for each byte.
    private mutating func writeBytes(_ count: Int, scale: Int?) throws(SchemaError) {
        let bytes = try take(count)
        if let scale, let number = AvroDecimal.text(of: bytes, scale: scale) {
            return output.write(word: number)
        }
        var text: [UInt8] = []
        for byte in bytes {
            if byte >= 0x80 { text.append(0xc0 | byte >> 6) }
            text.append(byte >= 0x80 ? byte & 0xbf : byte)
        }
        try output.write(utf8: text[...])
    }

    private func deeper(_ depth: Int) throws(SchemaError) -> Int {
        guard depth < Self.depthMax else {
            throw SchemaError("the nesting is deeper than \(Self.depthMax) levels")
        }
        return depth + 1
    }

    // MARK: Input

    private mutating func take(_ count: Int) throws(SchemaError) -> ArraySlice<UInt8> {
        guard count >= 0, count <= input.endIndex - position else { throw Self.cutShort }
        position += count
        return input[(position - count)..<position]
    }

    private static let cutShort = SchemaError("the data ends too early for its schema")

    private mutating func littleEndian(_ size: Int) throws(SchemaError) -> UInt64 {
        try take(size).reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Unlike `Varint`, accepts padded encodings, which Avro allows.
    private mutating func long() throws(SchemaError) -> Int64 {
        var (value, shift) = (UInt64(0), UInt64(0))
        while position < input.endIndex, shift < 64 {
            let byte = input[position]
            position += 1
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return Varint.unZigZag(value) }
            shift += 7
        }
        throw shift < 64 ? Self.cutShort : SchemaError("an integer has more than 64 bits")
    }

    /// Reads an index, as a long unless it has a fixed size.
    private mutating func choice(among count: Int, size: Int? = nil) throws(SchemaError) -> Int {
        let number = if let size { Int(try littleEndian(size)) } else { Int(try long()) }
        guard (0..<count).contains(number) else {
            throw SchemaError("the data selects alternative \(number) of \(count)")
        }
        return number
    }
}
