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
        var places: [Place]? = []
        /// Records that were sent again because an answer was lost, and may be stored twice.
        var repeatedCount = 0
    }

    /// The range of offsets in one partition.
    struct Place: Sendable, Equatable {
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
    private let line: LineFormat
    private let isWhole: Bool
    /// Whether a format was given; byte-order marks and Windows line ends are then removed.
    private let isFormatted: Bool
    private let isFile: Bool
    private let path: String?
    private let key: [UInt8]?
    private let headers: [Record.Header]
    private let partition: Int?

    init(_ command: ProduceCommand, input: Input, console: Console) throws {
        self.input = input
        self.console = console
        line = try command.lineFormat()
        isWhole = command.whole
        isFormatted = command.format != nil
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
        if isWhole {
            let bytes = try await input.readAll(limit: Self.recordBytesMax)
            run.summary.byteCount = bytes.count
            let record = Record(key: key, value: bytes, headers: headers + unterminated)
            try await send(record, to: partition, producer, &run)
            try await finish(producer, &run)
            return run.summary
        }
        do {
            do {
                try await feedLines(producer, &run)
            } catch let fault as Fault {
                // Store the valid lines before the invalid one, then report the error.
                try await finish(producer, &run)
                throw fault.stopping(at: place(before: run.summary.recordCount, in: run))
            }
            try await finish(producer, &run)
            return run.summary
        } catch let error as CordwoodError {
            let progress = producer.progress
            guard error.code != .cancelled, let failed = progress.firstFailed else { throw error }
            var place = place(before: failed, behind: progress.storedCount - failed, in: run)
            place.mayBeStored = progress.mayBeStored
            throw error.stopping(at: place, of: input.name)
        }
    }

    private func finish(_ producer: Producer, _ run: inout Run) async throws {
        try await producer.flush()
        try await settle(&run)
        run.summary.repeatedCount = producer.progress.repeatedCount
    }

    private func place(before: Int, behind: Int = 0, in run: Run) -> StoppingPlace {
        StoppingPlace(
            before: before, behind: behind, file: line.delimiter == Self.newline ? path : nil,
            skipped: run.blankPlaces.count { $0 <= before })
    }

    private struct Run {
        var summary = Summary()
        var deliveries: [Delivery] = []
        var blankCount = 0
        /// The number of records before each skipped line; kept only for files, which have an end.
        var blankPlaces: [Int] = []
    }

    private func feedLines(_ producer: Producer, _ run: inout Run) async throws {
        var splitter = RecordSplitter(delimiter: line.delimiter)
        let began = ContinuousClock.now
        while true {
            let piece = try await input.read(upTo: Self.pieceBytes)
            if piece.isEmpty { break }
            run.summary.byteCount += piece.count
            splitter.append(piece)
            while let bytes = splitter.next() {
                try await send(bytes, headers, producer, &run)
            }
            guard splitter.pendingCount <= Self.recordBytesMax else {
                throw unreadable(
                    run, "it is longer than 64 MiB", hint: "Use another --delimiter.")
            }
            if !input.isTerminal {
                console.show(
                    ProgressLine(
                        done: run.summary.byteCount, total: input.byteCount, unit: .bytes,
                        elapsed: .now - began))
            }
        }
        if let rest = splitter.takeRest() {
            try await send(rest, headers + unterminated, producer, &run)
        }
    }

    /// The header for the last record of a file without a final delimiter.
    ///
    /// Used only with `--file`; the last line of other input always counts as complete.
    private var unterminated: [Record.Header] {
        isFile ? [Record.Header(RecordPrinter.unterminatedHeader, [])] : []
    }

    private func send(
        _ bytes: [UInt8], _ headers: [Record.Header], _ producer: Producer, _ run: inout Run
    ) async throws {
        let bytes = try isFormatted ? text(bytes, run) : bytes
        if line.isValueOnly {
            let record = Record(key: key, value: bytes, headers: headers)
            return try await send(record, to: partition, producer, &run)
        }
        do {
            let parts = try line.parts(of: bytes)
            let record = Record(
                key: parts.key ?? key, value: parts.value, headers: parts.headers + headers,
                timestamp: parts.timestamp)
            try await send(record, to: parts.partition ?? partition, producer, &run)
        } catch let error as LineFormat.Mismatch {
            // A blank line is skipped only if it is no record of the format.
            guard bytes.allSatisfy(" \t\r\n".utf8.contains) else {
                throw unreadable(run, error.reason, hint: "Correct the line, or the --format.")
            }
            run.blankCount += 1
            if path != nil { run.blankPlaces.append(run.summary.recordCount) }
        }
    }

    /// Removes the byte-order mark and the carriage return from a line of formatted input.
    private func text(_ bytes: [UInt8], _ run: Run) throws -> [UInt8] {
        var text = bytes[...]
        if run.summary.recordCount == 0 {
            if text.starts(with: [0xff, 0xfe]) || text.starts(with: [0xfe, 0xff]) {
                throw unreadable(
                    run, "it is UTF-16", hint: "Convert it: iconv -f UTF-16 -t UTF-8.")
            }
            if text.starts(with: [0xef, 0xbb, 0xbf]) { text.removeFirst(3) }
        }
        if line.delimiter == Self.newline, text.last == 0x0d { text.removeLast() }
        return text.count == bytes.count ? bytes : Array(text)
    }

    private func send(
        _ record: Record, to partition: Int?, _ producer: Producer, _ run: inout Run
    ) async throws {
        run.summary.recordCount += 1
        if run.deliveries.count < Self.watchedMax {
            run.deliveries.append(try await producer.submit(record, to: partition))
        } else {
            try await producer.send(record, to: partition)
        }
    }

    /// Waits for the tracked records, and collects their offsets.
    private func settle(_ run: inout Run) async throws {
        var places: [Int: Place] = [:]
        for delivery in run.deliveries {
            let place = try await delivery.metadata
            let known = places[place.partition]
            places[place.partition] = Place(
                partition: place.partition, first: min(known?.first ?? place.offset, place.offset),
                last: max(known?.last ?? place.offset, place.offset))
        }
        let isAll = run.deliveries.count == run.summary.recordCount
        run.summary.places = isAll ? places.values.sorted { $0.partition < $1.partition } : nil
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
        guard let places, !places.isEmpty, places.count <= 8 else { return nil }
        return places.map { place in
            let last = place.last == place.first ? "" : "-\(place.last.rawValue)"
            return "\(topic)[\(place.partition)] @ \(place.first.rawValue)\(last)"
        }.joined(separator: ", ")
    }
}
