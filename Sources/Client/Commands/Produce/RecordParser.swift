// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults

/// Makes the records of an input, with the keys, headers and encoding that the options ask for.
struct RecordParser {
    /// A record, and its partition if the input or an option names one.
    typealias Item = (record: Record, partition: Int?)

    private let form: InputForm
    private let inputName: String
    private let encoder: RecordEncoder?
    private let keyField: KeyField?
    private let key: [UInt8]?
    private let headers: [Record.Header]
    private let partition: Int?
    private(set) var reader: any RecordReader
    /// The number of records that were returned.
    private(set) var count = 0

    init(_ command: ProduceCommand, form: InputForm, encoder: RecordEncoder?, inputName: String) {
        self.form = form
        self.inputName = inputName
        self.encoder = encoder
        keyField = command.reading.field
        key = command.key.map { Array($0.utf8) }
        headers = command.header
        partition = command.partition
        // Without --file, the last line always counts as complete.
        let isExact = command.file != nil && encoder?.value == nil
        let unterminated = isExact ? [Record.Header(RecordPrinter.unterminatedHeader, [])] : []
        reader =
            switch form {
            case .lines(let format, _) where encoder?.value != nil || keyField != nil:
                LineReader(format, content: .json)
            case .lines(let format, let isText):
                LineReader(format, content: isText ? .text : .raw(unterminated: unterminated))
            case .jsonl(let keepsPartitions):
                JSONReader(
                    keepsPartitions: keepsPartitions,
                    decoded: (encoder?.key != nil && keyField == nil, encoder?.value != nil),
                    keyField: keyField)
            case .csv(let options): CSVReader(options)
            case .whole: SingleRecordReader(LineFormat.Parts(value: [], headers: unterminated))
            case .tombstone: SingleRecordReader(LineFormat.Parts())
            }
    }

    /// Whether the content of the input can be wrong; raw lines and whole files are any bytes.
    var canRefuse: Bool {
        switch form {
        case .lines(_, isText: false), .whole: encoder != nil || keyField != nil
        case .lines, .jsonl, .csv: true
        case .tombstone: false
        }
    }

    /// Takes the next bytes of the input; none at its end.
    mutating func append(_ bytes: [UInt8]) throws(Fault) {
        do {
            try reader.append(bytes)
        } catch {
            // The reason for a layout names its own lines.
            throw fault(error, at: reader.line == 1 ? inputName : place)
        }
    }

    /// Returns the next record; `nil` if more bytes are needed.
    mutating func next() throws(Fault) -> Item? {
        do {
            guard var parts = try reader.next() else { return nil }
            if let keyField, let value = parts.value { parts.key = try keyField.key(of: value) }
            var record = Record(
                key: parts.key ?? key, value: parts.value, headers: parts.headers + headers,
                timestamp: parts.timestamp)
            try encode(&record)
            count += 1
            return (record, parts.partition ?? partition)
        } catch {
            throw fault(error, at: place)
        }
    }

    private func encode(_ record: inout Record) throws(BadInput) {
        do {
            try encoder?.encode(&record)
        } catch {
            guard case .csv = form else { throw error }
            let options =
                "--omit-columns leaves columns out, and --header-line with --columns renames them."
            throw BadInput(error.reason, hint: error.hint.map { "\($0) \(options)" })
        }
    }

    private var place: String {
        if case .csv = form { return "line \(reader.line) of \(inputName)" }
        let line = reader.line == count + 1 ? "" : " (line \(reader.line))"
        return "record \(count + 1) of \(inputName)\(line)"
    }

    private func fault(_ error: BadInput, at place: String) -> Fault {
        Fault(
            .inputUnreadable, "\(place) cannot be read: \(error.reason)",
            hint: error.hint ?? "Correct the input.")
    }
}
