// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import CordwoodClient
package import Faults

/// `cordwood consume`: prints a topic's records to standard output.
package struct ConsumeCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "consume",
        abstract: "Print the records of a topic.",
        usage: "cordwood consume TOPIC [options]",
        discussion: examples(
            "cordwood consume orders --follow",
            #"cordwood consume orders --from @-15m -f '%o %k %v\n'"#,
            """
            By default, reads from the start to the current end, skips aborted records, and \
            stops before the first open transaction. --latest prints only the last record of each \
            key. To share partitions and commit offsets, use `cordwood group consume`.

            On a terminal, each line shows a record's partition, offset, key and value. Otherwise, \
            or with -o raw, each value is printed unchanged and followed by a newline, so a produced \
            file is reproduced exactly.

            -o jsonl keeps everything about a record, for `cordwood produce -i jsonl`. -o csv prints \
            values that are JSON objects as rows.

            Keys and values that name a schema of the registry are decoded to JSON in the table, in \
            the members key_decoded and value_decoded of JSON output, and elsewhere with --decode.
            FORMAT (-f): \(RecordTemplate.fields)
            """))

    @Argument(help: "The topic to read.")
    var topic: String

    @Option(
        name: .long, parsing: .unconditional,
        help: ArgumentHelp(
            StartText.forms,
            valueName: "position"),
        transform: StartText.option)
    var from = StartText.position(.start)

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Stop before this position, in the forms of --from.", valueName: "position"),
        transform: StartText.option)
    var to: StartText?

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("Exit after this many records.", valueName: "number"))
    var count: Int?

    @Flag(help: "Wait for more records at the end.")
    var follow = false

    @Option(
        help: ArgumentHelp(
            "uncommitted also prints open and aborted transactions.", valueName: "level"))
    var isolation = IsolationText.committed

    @Flag(help: "Print only the last record of each key, unless that is a tombstone.")
    var latest = false

    @Option(help: "Print only the records with this key; may be repeated.")
    var key: [String] = []

    @Option(
        help: ArgumentHelp(
            "With --latest, the memory limit. (default: 256MiB)", valueName: "size"),
        transform: SizeText.bytes)
    var memory: Int?

    @Option(
        name: [.short, .long], help: "The partition to read; may be repeated. (default: all)")
    var partition: [Int] = []

    @OptionGroup var format: RecordFormatOptions
    @OptionGroup var connection: ClientOptions

    package init() {}

    package func check() throws(Fault) {
        if let count, count < 1 {
            throw Fault(.invalidUsage, "--count must be positive, not \(count)", hint: "-n 10")
        }
        if latest, follow || from != .position(.start) {
            throw Fault(
                .invalidUsage, "--latest cannot be combined with --from or --follow",
                hint: "Remove --from and --follow.")
        }
        if to != nil, latest || follow {
            throw Fault(
                .invalidUsage, "--to cannot be combined with --latest or --follow",
                hint: "Remove one of them.")
        }
        if latest, isolation != .committed {
            throw Fault(
                .invalidUsage, "--latest reads only committed records", hint: "Remove --isolation.")
        }
        if !latest, memory != nil {
            throw Fault(.invalidUsage, "--memory requires --latest", hint: "Add --latest.")
        }
        _ = try format.form(isTerminal: false)
    }

    package func perform(in session: Session) async throws {
        let printer = RecordPrinter(
            try format.form(isTerminal: session.output.isTerminal), decodes: format.decode)
        var run = Run(printer: printer, session: session, remaining: count ?? .max)
        do {
            try await connection.withClient(in: session) { client in
                if latest { return try await printLatest(of: client, &run) }
                let (partitions, now) = (partition.isEmpty ? nil : partition, session.now())
                try await client.withConsumer(
                    topic, partitions: partitions, from: from.position(now: now),
                    before: follow ? nil : to?.position(now: now) ?? .end,
                    isolation: isolation == .committed ? .committed : .uncommitted
                ) { consumer in
                    try await print(consumer, client, &run)
                }
            }
        } catch  where follow && Task.isCancelled && !(error is Output.ReaderIsGone) {
            // Ctrl-C ends `--follow`, and is not an error.
        } catch let error as CordwoodError {
            // An export keeps the records before the offset that cannot be read.
            try await flush(&run)
            throw error
        }
        session.console.endProgress()
        if let note = run.printer.undecodedNote { session.console.say(note) }
        if session.output.isFile {
            session.console.remark(HumanText.noun(run.recordCount, "record"))
        }
    }

    /// The size at which buffered output is written, in bytes.
    private static let pieceBytes = 256 << 10

    private struct Run {
        var printer: RecordPrinter
        let session: Session
        var remaining: Int
        var recordCount = 0
        /// The records that were read, with those of other keys.
        var readCount = 0
        var buffer: [UInt8] = []
        let began = ContinuousClock.now
    }

    private func print(_ consumer: Consumer, _ client: CordwoodClient, _ run: inout Run)
        async throws
    {
        run.buffer += run.printer.opening.utf8
        let keys = Set(key.map { Array($0.utf8) })
        for try await batch in consumer.batches {
            let location = RecordLocation(topic: batch.topic, partition: batch.partition)
            await run.printer.prepare(for: batch.records, client)
            for record in batch.records where run.remaining > 0 {
                guard keys.isEmpty || record.key.map(keys.contains) == true else { continue }
                try await print(record, from: location, &run)
            }
            run.readCount += batch.records.count
            if run.remaining == 0 { break }
            if follow || run.session.output.isTerminal { try await flush(&run) }
            if run.session.output.isFile, !follow {
                run.session.console.show(
                    ProgressLine(
                        done: run.readCount, total: nil, unit: .records,
                        elapsed: .now - run.began))
            }
        }
        run.buffer += run.printer.closing.utf8
        try await flush(&run)
    }

    /// Prints the last record of each key, in the order of partitions and offsets.
    private func printLatest(of client: CordwoodClient, _ run: inout Run) async throws {
        let table = try await client.table(
            topic, partitions: partition.isEmpty ? nil : partition,
            keys: key.isEmpty ? nil : Set(key.map { Array($0.utf8) }), bytesMax: memory ?? 256 << 20
        )
        let records = table.values.sorted { ($0.partition, $0.offset) < ($1.partition, $1.offset) }
        run.buffer += run.printer.opening.utf8
        await run.printer.prepare(for: records.lazy.map(\.record), client)
        for found in records.prefix(run.remaining) {
            let location = RecordLocation(topic: topic, partition: found.partition)
            try await print(found.record, from: location, &run)
        }
        run.buffer += run.printer.closing.utf8
        try await flush(&run)
    }

    private func print(_ record: Record, from location: RecordLocation, _ run: inout Run)
        async throws
    {
        do {
            try run.printer.append(record, from: location, to: &run.buffer)
        } catch {
            try await flush(&run)
            throw error
        }
        (run.recordCount, run.remaining) = (run.recordCount + 1, run.remaining - 1)
        if run.buffer.count >= Self.pieceBytes { try await flush(&run) }
    }

    private func flush(_ run: inout Run) async throws {
        try await run.session.output.write(run.buffer)
        run.buffer.removeAll(keepingCapacity: true)
    }
}

/// The records of transactions that are printed.
enum IsolationText: String, Sendable, CaseIterable, ExpressibleByArgument {
    case committed
    case uncommitted
}
