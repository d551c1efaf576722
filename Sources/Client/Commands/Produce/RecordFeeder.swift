// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults

/// Reads an input in large pieces, and sends the records in it.
struct RecordFeeder {
    /// The result of sending an input.
    struct Summary: Sendable, Equatable {
        var recordCount = 0
        /// The size of the input, in bytes.
        var byteCount = 0
        /// The offsets by partition; `nil` if there were too many records to track.
        var ranges: [OffsetRange]? = []
        /// Records that were sent again because an answer was lost, and may be stored twice.
        var repeatedCount = 0
    }

    /// The range of offsets in one partition.
    struct OffsetRange: Sendable, Equatable {
        var partition: Int
        var first: Offset
        var last: Offset
    }

    /// The size of one read, in bytes.
    private static let pieceBytes = 1 << 20
    /// The largest record, in bytes: the highest limit that a topic can have.
    private static let recordBytesMax = 64 << 20
    /// The limit for records whose offsets are tracked; with more, only their number is reported.
    private static let watchedMax = 1000
    private static let newline: [UInt8] = [0x0a]

    private let input: Input
    private let console: Console
    private let form: InputForm
    private let encoder: RecordEncoder?
    private let isFile: Bool
    private let path: String?
    private let key: [UInt8]?
    private let headers: [Record.Header]
    private let partition: Int?

    init(
        _ command: ProduceCommand, form: InputForm, encoder: RecordEncoder?, input: Input,
        console: Console
    ) {
        self.encoder = encoder
        self.input = input
        self.console = console
        self.form = form
        isFile = command.file != nil
        path = command.file == "-" ? nil : command.file
        key = command.key.map { Array($0.utf8) }
        headers = command.header
        partition = command.partition
    }

    /// Sends the whole input, and waits until it is as durable as the topic's settings require.
    ///
    /// - Parameter producer: A producer that stops at the first failure.
    /// - Throws: The first failure, with the number of stored records and the position to resume
    ///   from.
    func feed(_ producer: Producer) async throws -> Summary {
        var run = Run()
        var parts = LineFormat.Parts(headers: headers)
        switch form {
        case .whole:
            let bytes = try await input.readAll(limit: Self.recordBytesMax)
            run.summary.byteCount = bytes.count
            parts = LineFormat.Parts(value: bytes, headers: headers + unterminated)
        case .tombstone: break
        case .lines, .jsonl, .csv: return try await feedRecords(producer)
        }
        do {
            try await send(parts, producer, &run)
        } catch let error as BadInput {
            throw unreadable(run, error.reason, hint: error.hint ?? "Correct the input.")
        }
        try await finish(producer, &run)
        return run.summary
    }

    private func feedRecords(_ producer: Producer) async throws -> Summary {
        var run = Run()
        do {
            do {
                if case .csv(let options) = form {
                    try await feedRows(CSVReader(options), producer, &run)
                } else {
                    try await feedLines(producer, &run)
                }
            } catch let fault as Fault {
                // Store the valid lines before the invalid one, then report the error.
                try await finish(producer, &run)
                throw fault.stopping(at: stoppingPoint(before: run.summary.recordCount, in: run))
            }
            try await finish(producer, &run)
            return run.summary
        } catch let error as CordwoodError {
            let progress = producer.progress
            guard error.code != .cancelled, let failed = progress.firstFailed else { throw error }
            var point = stoppingPoint(
                before: failed, behind: progress.storedCount - failed, in: run)
            point.mayBeStored = progress.mayBeStored
            throw error.stopping(at: point, of: input.name)
        }
    }

    private func finish(_ producer: Producer, _ run: inout Run) async throws {
        try await producer.flush()
        try await settle(&run)
        run.summary.repeatedCount = producer.progress.repeatedCount
    }

    private func stoppingPoint(before: Int, behind: Int = 0, in run: Run) -> StoppingPoint {
        StoppingPoint(
            before: before, behind: behind, file: delimiter == Self.newline ? path : nil,
            skipped: run.blankIndices.count { $0 <= before })
    }

    private struct Run {
        var summary = Summary()
        var deliveries: [Delivery] = []
        var blankCount = 0
        let began = ContinuousClock.now
        /// The number of records before each skipped line; kept only for files, which have an end.
        var blankIndices: [Int] = []
    }

    /// The bytes that end a record; `nil` unless the input consists of lines.
    private var delimiter: [UInt8]? {
        switch form {
        case .lines(let line, _): line.delimiter
        case .jsonl: Self.newline
        case .csv, .whole, .tombstone: nil
        }
    }

    /// Reads the next piece of the input, and shows the progress.
    private func read(_ run: inout Run) async throws -> [UInt8] {
        let piece = try await input.read(upTo: Self.pieceBytes)
        run.summary.byteCount += piece.count
        if !input.isTerminal, !piece.isEmpty {
            console.show(
                ProgressLine(
                    done: run.summary.byteCount, total: input.byteCount, unit: .bytes,
                    elapsed: .now - run.began))
        }
        return piece
    }

    private func feedLines(_ producer: Producer, _ run: inout Run) async throws {
        var splitter = RecordSplitter(delimiter: delimiter ?? Self.newline)
        while case let piece = try await read(&run), !piece.isEmpty {
            splitter.append(piece)
            while let bytes = splitter.next() {
                try await send(bytes, headers, producer, &run)
            }
            // JSON needs up to six bytes for one.
            let sizeMax = form.isLines ? Self.recordBytesMax : 6 * Self.recordBytesMax
            guard splitter.pendingCount <= sizeMax else {
                throw unreadable(
                    run, "it is longer than \(sizeMax >> 20) MiB", hint: "Use another --delimiter.")
            }
        }
        if let rest = splitter.takeRest() {
            try await send(rest, form.isLines ? headers + unterminated : headers, producer, &run)
        }
    }

    private func feedRows(_ reader: CSVReader, _ producer: Producer, _ run: inout Run) async throws
    {
        var reader = reader
        defer {
            if reader.titleCount > 0 {
                console.say(
                    "note: skipped \(HumanText.noun(reader.titleCount, "row")) above the header")
            }
        }
        do {
            var piece: [UInt8]
            repeat {
                piece = try await read(&run)
                try reader.append(piece, rowSizeMax: Self.recordBytesMax)
                while var parts = try reader.next() {
                    parts.headers = headers
                    try await send(parts, producer, &run)
                }
            } while !piece.isEmpty
        } catch let error as BadInput {
            throw Fault(
                .inputUnreadable,
                "line \(reader.line) of \(input.name) cannot be read: \(error.reason)",
                hint: error.hint)
        }
    }

    /// The header for the last record of a file without a final delimiter.
    ///
    /// Used only with `--file`; the last line of other input always counts as complete.
    private var unterminated: [Record.Header] {
        isFile && encoder?.value == nil ? [Record.Header(RecordPrinter.unterminatedHeader, [])] : []
    }

    private func send(
        _ bytes: [UInt8], _ headers: [Record.Header], _ producer: Producer, _ run: inout Run
    ) async throws {
        do {
            var parts = try parts(of: bytes, isFirst: run.summary.recordCount == 0)
            parts.headers += headers
            try await send(parts, producer, &run)
        } catch let error as BadInput {
            // A blank line is skipped only if it is no record of the format.
            guard bytes.allSatisfy(" \t\r\n".utf8.contains) else {
                let hint = form.isLines ? "Correct the line, or the --format." : "Correct the line."
                throw unreadable(run, error.reason, hint: error.hint ?? hint)
            }
            run.blankCount += 1
            if path != nil { run.blankIndices.append(run.summary.recordCount) }
        }
    }

    private func parts(of bytes: [UInt8], isFirst: Bool) throws(BadInput) -> LineFormat.Parts {
        if case .lines(_, isText: false) = form { return LineFormat.Parts(value: bytes) }
        var text = isFirst ? try CSVReader.withoutByteOrderMark(bytes[...]) : bytes[...]
        if delimiter == Self.newline, text.last == 0x0d { text.removeLast() }
        guard case .lines(let line, _) = form else {
            var parts = try RecordJSON.parts(
                of: Array(text), decoded: (encoder?.key != nil, encoder?.value != nil))
            if !form.hasPartition { parts.partition = nil }
            return parts
        }
        let parts = try line.parts(of: Array(text))
        guard parts.value != nil || !text.isEmpty else { throw BadInput("it has no key") }
        return parts
    }

    private func send(_ parts: LineFormat.Parts, _ producer: Producer, _ run: inout Run)
        async throws
    {
        var record = Record(
            key: parts.key ?? key, value: parts.value, headers: parts.headers,
            timestamp: parts.timestamp)
        try encoder?.encode(&record)
        let partition = parts.partition ?? partition
        run.summary.recordCount += 1
        if run.deliveries.count < Self.watchedMax {
            run.deliveries.append(try await producer.submit(record, to: partition))
        } else {
            try await producer.send(record, to: partition)
        }
    }

    /// Waits for the tracked records, and collects their offsets.
    private func settle(_ run: inout Run) async throws {
        var ranges: [Int: OffsetRange] = [:]
        for delivery in run.deliveries {
            let stored = try await delivery.metadata
            let known = ranges[stored.partition]
            ranges[stored.partition] = OffsetRange(
                partition: stored.partition,
                first: min(known?.first ?? stored.offset, stored.offset),
                last: max(known?.last ?? stored.offset, stored.offset))
        }
        let isAll = run.deliveries.count == run.summary.recordCount
        run.summary.ranges = isAll ? ranges.values.sorted { $0.partition < $1.partition } : nil
    }

    private func unreadable(_ run: Run, _ reason: String, hint: String) -> Fault {
        let number = run.summary.recordCount + 1
        let line = run.blankCount > 0 ? " (line \(number + run.blankCount))" : ""
        return Fault(
            .inputUnreadable,
            "record \(number) of \(input.name)\(line) cannot be read: \(reason)",
            hint: hint)
    }
}

extension RecordFeeder.Summary {
    /// The partitions and offsets of the records, such as `orders[0] @ 0-9`.
    func placesText(topic: String) -> String? {
        guard let ranges, !ranges.isEmpty, ranges.count <= 8 else { return nil }
        return ranges.map { stored in
            let last = stored.last == stored.first ? "" : "-\(stored.last.rawValue)"
            return "\(topic)[\(stored.partition)] @ \(stored.first.rawValue)\(last)"
        }.joined(separator: ", ")
    }
}
