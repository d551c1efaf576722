// SPDX-License-Identifier: Apache-2.0

import Bytes
import Records
import Schemas

/// Parses a schema, the first byte choosing its type, and converts the data after the first zero.
///
/// A first byte of 3 makes the whole input a Protobuf descriptor.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzSchemaTexts(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    guard let start, count >= 1 else { return 0 }
    let bytes = Array(UnsafeBufferPointer(start: start + 1, count: count - 1))
    let isDescriptor = start[0] % 4 == 3
    let type = SchemaType.allCases[min(2, Int(start[0] % 4))]
    let source = bytes.prefix { $0 != 0 }
    let text = isDescriptor ? Base64.encode(bytes) : String(decoding: source, as: UTF8.self)
    do {
        let schema = try Schema(type, text)
        checkForms(of: schema, type)
        convert(Array(bytes.dropFirst(source.count + 1)), schema)
    } catch {
        precondition(!error.description.isEmpty)
    }
    return 0
}

/// A form may be refused, for example for its depth, and is not stored then.
private func checkForms(of schema: Schema, _ type: SchemaType) {
    let forms = [false, true].map(schema.text(isNormal:))
    for text in forms + [schema.text(inFormat: "serialized")].compactMap(\.self) {
        guard let again = try? Schema(type, text) else { continue }
        precondition(
            !forms.contains(text) || again.identity == schema.identity, "another schema: \(text)")
        do {
            try again.checkReading(schema)
        } catch {
            let isLimit = ["too complex", "deeper than"].contains { error.description.contains($0) }
            precondition(isLimit, "a schema cannot read its own data: \(error)")
        }
    }
}

private func convert(_ data: [UInt8], _ schema: Schema) {
    let record = Record(key: nil, value: SchemaTag.id(1).bytes + data)
    if let framed = FramedData(.value, of: record),
        let json = try? schema.decode(framed, sizeMax: 1 << 16)
    {
        precondition(
            (try? JSONParser(json, depthMax: 400).document()) != nil, "the output is not JSON")
        _ = try? schema.encode(json, selector: [0])
    }
    _ = try? schema.encode(data, selector: [0])
}
