// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults
internal import Records

/// The partition that a record was read from.
struct RecordLocation {
    var topic: String
    var partition: Int
}

/// Formats records for the output.
package struct RecordPrinter: Sendable {
    /// The output formats for records.
    enum Form: Sendable, Equatable {
        /// The value's bytes and a delimiter; reproduces a file that was produced line by line.
        case raw(delimiter: [UInt8])
        /// A line for people.
        case table
        /// One JSON array of objects.
        case json
        /// One JSON object per line.
        case jsonl
        /// A header, and a row for each record.
        case csv(CSVWriter)
        /// A custom format.
        case template(RecordTemplate)
    }

    /// The header that marks the last record of a file without a final newline.
    ///
    /// With it `consume` reproduces the file exactly.
    package static let unterminatedHeader = "cordwood.unterminated"

    private var form: Form
    private var printed = 0

    /// `nil` if keys and values are printed as they are.
    private var decoder: RecordDecoder?
    /// The first record whose bytes were printed without the reason, although it names a schema.
    private var firstUndecoded: String?
    private var undecodedCount = 0

    /// - Parameter decodes: Whether to decode also in the forms that would otherwise keep the bytes.
    init(_ form: Form, decodes: Bool = false) {
        self.form = form
        decoder = decodes || [.table, .json, .jsonl].contains(form) ? RecordDecoder() : nil
    }

    /// The note for people about such records; `nil` if there were none.
    var undecodedNote: String? {
        let rest =
            undecodedCount > 1 ? "; -o jsonl has the reasons for \(undecodedCount - 1) more" : ""
        return firstUndecoded.map { Listing.printable("note: \($0)\(rest)") }
    }

    /// Fetches the schemas of the next records.
    mutating func prepare(for records: some Sequence<Record>, _ client: CordwoodClient) async {
        await decoder?.prepare(for: records, client)
    }

    /// The text before the first record.
    var opening: String { form == .json ? "[" : "" }

    /// The text after the last record.
    var closing: String {
        guard form == .json else { return "" }
        return printed == 0 ? "]\n" : "\n]\n"
    }

    /// Appends a record; throws if the format cannot hold it.
    mutating func append(_ record: Record, from location: RecordLocation, to bytes: inout [UInt8])
        throws(Fault)
    {
        var (record, problem) = (record, String?.none)
        if decoder != nil, form != .json, form != .jsonl { problem = decode(&record) }
        if let problem, form != .table {
            undecodedCount += 1
            firstUndecoded =
                firstUndecoded
                ?? "\(location.topic)[\(location.partition)] @ \(record.offset.rawValue): \(problem)"
        }
        switch form {
        case .raw(let delimiter):
            if let value = record.value { bytes.append(contentsOf: value) }
            if record.headers.isEmpty || !record.isUnterminated {
                bytes.append(contentsOf: delimiter)
            }
        case .table: appendLine(record, location, problem, to: &bytes)
        case .json:
            bytes += (printed == 0 ? "\n  " : ",\n  ").utf8
            RecordJSON.append(record, from: location, decoder: decoder, to: &bytes)
        case .jsonl:
            RecordJSON.append(record, from: location, decoder: decoder, to: &bytes)
            bytes.append(0x0a)
        case .csv(var writer):
            do {
                try writer.append(record, to: &bytes)
            } catch {
                throw Fault(
                    .outputFailed,
                    "\(location.topic)[\(location.partition)] @ \(record.offset.rawValue) cannot be written as CSV: \(error.reason)",
                    hint: error.hint ?? "Use -o jsonl.")
            }
            form = .csv(writer)
        case .template(let template): append(record, location, template, to: &bytes)
        }
        printed += 1
    }

    /// Replaces key and value by their JSON; returns the reason if one that names a schema stays as it is.
    private func decode(_ record: inout Record) -> String? {
        let (key, value) = (decoder?.decode(.key, of: record), decoder?.decode(.value, of: record))
        if let json = key?.json { record.key = json }
        if let json = value?.json { record.value = json }
        return value?.error.map { "value not decoded: \($0)" }
            ?? key?.error.map { "key not decoded: \($0)" }
    }

    private func appendLine(
        _ record: Record, _ location: RecordLocation, _ problem: String?, to bytes: inout [UInt8]
    ) {
        func text(_ bytes: [UInt8]) -> String {
            Listing.printable(String(decoding: bytes, as: UTF8.self))
        }
        var line = "\(location.topic)[\(location.partition)] @ \(record.offset.rawValue)  "
        if let key = record.key { line += "\(text(key))  " }
        line += record.value.map(text) ?? "(no value)"
        if let problem { line += "  (\(Listing.printable(problem)))" }
        bytes += line.utf8
        bytes.append(0x0a)
    }

    private func append(
        _ record: Record, _ location: RecordLocation, _ template: RecordTemplate,
        to bytes: inout [UInt8]
    ) {
        for piece in template.pieces {
            switch piece {
            case .literal(let literal): bytes += literal
            case .field(let field, nil): append(field, of: record, location, to: &bytes)
            case .field(let field, let encoding?):
                bytes += encoding.encode((field == .key ? record.key : record.value) ?? []).utf8
            }
        }
    }

    private func append(
        _ field: RecordTemplate.Field, of record: Record, _ location: RecordLocation,
        to bytes: inout [UInt8]
    ) {
        switch field {
        case .topic: bytes += location.topic.utf8
        case .partition: bytes += "\(location.partition)".utf8
        case .offset: bytes += "\(record.offset.rawValue)".utf8
        case .key: bytes += record.key ?? []
        case .value: bytes += record.value ?? []
        case .headers:
            for (number, header) in record.headers.enumerated() {
                if number > 0 { bytes.append(UInt8(ascii: ",")) }
                bytes += header.name.utf8
                bytes.append(UInt8(ascii: "="))
                bytes += header.value ?? []
            }
        case .milliseconds: bytes += "\(record.timestamp.rawValue)".utf8
        case .time: bytes += (record.timeText ?? RecordTemplate.noTime).utf8
        // -1 distinguishes a missing value from an empty one, as in kcat.
        case .keyLength: bytes += "\(record.key?.count ?? -1)".utf8
        case .valueLength: bytes += "\(record.value?.count ?? -1)".utf8
        }
    }
}

extension Record {
    /// Whether the record was the last line of a file, without a newline.
    fileprivate var isUnterminated: Bool {
        headers.contains { $0.name == RecordPrinter.unterminatedHeader }
    }

    /// The timestamp as text; `nil` for a record without one.
    var timeText: String? { timestamp == .none ? nil : timestamp.text }
}
