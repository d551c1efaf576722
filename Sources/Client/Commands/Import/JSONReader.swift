// SPDX-License-Identifier: Apache-2.0

/// Reads the records that `cordwood consume`, kcat or rpk has printed as JSON.
struct JSONReader: RecordReader {
    /// JSON needs up to six bytes for one.
    private static let objectBytesMax = 6 * InputLimits.recordBytesMax

    private let keepsPartitions: Bool
    private let decoded: ExportedRecord.DecodedSides
    private let keyField: KeyField?
    /// The first bytes, until they are enough to be checked.
    private var start: [UInt8]? = []
    private var splitter = JSONSplitter()
    private var isAtEnd = false

    var line: Int { splitter.line }
    var isResumable: Bool { !splitter.isInArray }
    var notes: [String] { [] }

    /// - Parameter keyField: An object with this field is a value, and not an exported record.
    init(
        keepsPartitions: Bool = false, decoded: ExportedRecord.DecodedSides = (false, false),
        keyField: KeyField? = nil
    ) {
        self.keepsPartitions = keepsPartitions
        self.decoded = decoded
        self.keyField = keyField
    }

    mutating func append(_ bytes: [UInt8]) throws(BadInput) {
        isAtEnd = bytes.isEmpty
        guard let text = start.map({ $0 + bytes }) else { return splitter.append(bytes[...]) }
        start = text
        guard isAtEnd || text.count >= TextStart.size else { return }
        start = nil
        splitter.append(try TextStart.checked(text[...]))
    }

    mutating func next() throws(BadInput) -> LineFormat.Parts? {
        guard let object = try splitter.next() else {
            if isAtEnd { try splitter.finish() }
            guard splitter.pendingCount > Self.objectBytesMax else { return nil }
            throw BadInput("it is longer than \(Self.objectBytesMax >> 20) MiB")
        }
        let exported = try ExportedRecord(object)
        if let keyField, exported.hasForeignMember, try keyField.isPresent(in: object) {
            return LineFormat.Parts(value: JSONScanner.onOneLine(object))
        }
        var parts = try exported.parts(preferring: decoded)
        if !keepsPartitions { parts.partition = nil }
        return parts
    }
}
