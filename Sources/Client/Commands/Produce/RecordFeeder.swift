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
    /// The limit for records whose offsets are tracked; with more, only their number is reported.
    private static let watchedMax = 1000

    private let input: Input
    private let console: Console
    private let form: InputForm
    private let path: String?
    /// A parser that has read nothing yet.
    private let parser: RecordParser
    /// The pieces of a pipe that were read for the check.
    private var checkedPieces: ArraySlice<[UInt8]> = []
    private var shownNoteCount = 0

    init(
        _ command: ProduceCommand, form: InputForm, encoder: RecordEncoder?, input: Input,
        console: Console
    ) {
        self.input = input
        self.console = console
        self.form = form
        path = command.file == "-" ? nil : command.file
        parser = RecordParser(command, form: form, encoder: encoder, inputName: input.name)
    }

    /// Parses the input without sending it, so that a bad file is refused as a whole.
    ///
    /// A pipe cannot be read twice, and its lines should be sent as they arrive. Only the first
    /// piece of a table in a pipe is checked, and kept for ``feed(_:reminder:)``.
    mutating func check() async throws {
        let isTable = if case .csv = form { true } else { false }
        guard parser.canRefuse, input.canRewind || isTable else { return }
        var run = Run(parser: parser)
        var pieces: [[UInt8]] = []
        do {
            while !run.isAtEnd, input.canRewind || run.summary.byteCount < Self.pieceBytes {
                defer { showNotes(of: run) }
                let piece = try await read(&run)
                if !input.canRewind { pieces.append(piece) }
                try run.parser.append(piece)
                while try run.parser.next() != nil {}
            }
        } catch let fault as Fault {
            throw fault.stopping(at: StoppingPoint(before: 0))
        }
        checkedPieces = pieces[...]
        try input.rewind()
    }

    /// Sends the whole input, and waits until it is as durable as the topic's settings require.
    ///
    /// - Parameter producer: A producer that stops at the first failure.
    /// - Throws: The first failure, with the number of stored records and the position to resume
    ///   from.
    mutating func feed(_ producer: Producer, reminder: SchemaReminder) async throws -> Summary {
        var run = Run(parser: parser)
        do {
            do {
                try await sendAll(producer, reminder, &run)
            } catch let fault as Fault {
                // Store the valid lines before the invalid one, then report the error.
                try await finish(producer, &run)
                throw fault.stopping(at: stoppingPoint(before: run.summary.recordCount, in: run))
            }
            try await finish(producer, &run)
            return run.summary
        } catch let error as CordwoodError {
            let progress = producer.progress
            guard !form.isSingleRecord, error.code != .cancelled, let failed = progress.firstFailed
            else { throw error }
            var point = stoppingPoint(
                before: failed, behind: progress.storedCount - failed, in: run)
            point.mayBeStored = progress.mayBeStored
            throw error.stopping(at: point, of: input.name)
        }
    }

    /// One pass over the input.
    private struct Run {
        var parser: RecordParser
        var summary = Summary()
        var deliveries: [Delivery] = []
        var isAtEnd = false
        let began = ContinuousClock.now
        /// The number of further lines before a record, for each record at which it changes.
        ///
        /// It is kept only for files, which have an end.
        var skips: [(record: Int, lineCount: Int)] = []
        var isResumable = true
    }

    private mutating func sendAll(
        _ producer: Producer, _ reminder: SchemaReminder, _ run: inout Run
    )
        async throws
    {
        var reminder = reminder
        while !run.isAtEnd {
            defer { showNotes(of: run) }
            let piece = try await read(&run)
            try run.parser.append(piece)
            while let (record, partition) = try run.parser.next() {
                while let side = reminder.takeRawSide(of: record) {
                    await reminder.remind(of: side)
                }
                if path != nil { Self.noteLine(&run) }
                run.summary.recordCount += 1
                if run.deliveries.count < Self.watchedMax {
                    run.deliveries.append(try await producer.submit(record, to: partition))
                } else {
                    try await producer.send(record, to: partition)
                }
            }
        }
    }

    /// Reads the next piece of the input, and shows the progress.
    private mutating func read(_ run: inout Run) async throws -> [UInt8] {
        let piece: [UInt8] =
            if case .tombstone = form { [] } else if let checked = checkedPieces.popFirst() {
                checked
            } else { try await input.read(upTo: Self.pieceBytes) }
        run.summary.byteCount += piece.count
        run.isAtEnd = piece.isEmpty
        if !input.isTerminal, !piece.isEmpty {
            console.show(
                ProgressLine(
                    done: run.summary.byteCount, total: input.byteCount, unit: .bytes,
                    elapsed: .now - run.began))
        }
        return piece
    }

    /// Prints each of the reader's notes once, although both passes give them.
    private mutating func showNotes(of run: Run) {
        for note in run.parser.reader.notes.dropFirst(shownNoteCount) {
            console.say(note)
            shownNoteCount += 1
        }
    }

    /// Remembers the line of the record that was just parsed.
    private static func noteLine(_ run: inout Run) {
        run.isResumable = run.isResumable && run.parser.reader.isResumable
        let lineCount = run.parser.reader.line - run.parser.count
        guard run.isResumable, lineCount != run.skips.last?.lineCount ?? 0 else { return }
        // A smaller number means that two records share a line.
        run.isResumable = lineCount > run.skips.last?.lineCount ?? 0
        run.skips.append((run.summary.recordCount, lineCount))
    }

    private func stoppingPoint(before: Int, behind: Int = 0, in run: Run) -> StoppingPoint {
        StoppingPoint(
            before: before, behind: behind, file: run.isResumable ? path : nil,
            skipped: run.skips.last { $0.record <= before }?.lineCount ?? 0)
    }

    /// Waits for all records, and collects the offsets of the tracked ones.
    private func finish(_ producer: Producer, _ run: inout Run) async throws {
        try await producer.flush()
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
        run.summary.repeatedCount = producer.progress.repeatedCount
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
