// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
package import Faults

/// `cordwood produce`: appends lines or a file to a topic.
package struct ProduceCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "produce",
        abstract: "Produce records from standard input or a file, one per line.",
        usage: "cordwood produce TOPIC [options]",
        discussion: examples(
            #"echo '{"id":1}' | cordwood produce orders -k u42"#,
            "cordwood produce logs --file /var/log/syslog",
            """
            With --file, `cordwood consume TOPIC` reproduces the file exactly, even if its last \
            line has no newline (that record carries a header named \
            \(RecordPrinter.unterminatedHeader)). Order is preserved only within a partition; use \
            -p 0 to keep a file's lines in order.

            -i jsonl and -i json read the JSON that `cordwood consume`, `kcat -J` and `rpk topic \
            consume` print. -i csv makes each row a JSON object of strings, named by the header. \
            A file is checked completely before its first record is sent.

            With --schema, each value is JSON as `cordwood consume --decode` prints it; dates and \
            times may also be ISO 8601 text.
            A missing topic is created automatically on a local server, and with --create on a \
            remote one.
            """))

    @Argument(help: "The topic to append to.")
    var topic: String

    @Option(
        name: [.short, .long],
        help: ArgumentHelp("The key for all records; equal keys go to the same partition."))
    var key: String?

    @Option(
        name: [.customShort("H"), .long],
        help: ArgumentHelp(
            "A header to add to all records; may be repeated.", valueName: "name=value"),
        transform: HeaderText.header)
    var header: [Record.Header] = []

    @Option(
        name: .long,
        help: ArgumentHelp("Read this file; - treats standard input as a file."),
        completion: .file())
    var file: String?

    @Option(
        name: [.short, .long],
        help: "The partition. If omitted, it is chosen by key, or round-robin.")
    var partition: Int?

    @Flag(
        inversion: .prefixedNo,
        help: "Create the topic if it does not exist. (default: only on a local server)")
    var create: Bool?

    @Option(help: "Compression codec.")
    var compression = CompressionName.none

    @Flag(help: "Never write a record twice: fail instead of retrying if the connection is lost.")
    var atMostOnce = false

    @OptionGroup var reading: InputFormatOptions
    @OptionGroup var encoding: EncodingOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    package init() {}

    package func check() throws(Fault) {
        try encoding.check()
        let form = try reading.form(hasKey: key != nil)
        if form.hasKey, key != nil {
            throw Fault(
                .invalidUsage, "the key is set by both \(form.source) and --key",
                hint: "Omit one of them.")
        }
        if reading.field != nil, key != nil || form.isLines && form.hasKey {
            throw Fault(
                .invalidUsage,
                "the key is set by both --key-field and \(key == nil ? "--format" : "--key")",
                hint: "Omit one of them.")
        }
        if form.hasPartition, partition != nil {
            throw Fault(
                .invalidUsage, "the partition is set by both \(form.source) and --partition",
                hint: "Omit one of them.")
        }
        if case .tombstone = form, file != nil {
            throw Fault(
                .invalidUsage, "--tombstone with --key reads no input",
                hint: "Omit --key or --file.")
        }
    }

    package func perform(in session: Session) async throws {
        let input = try openInput(in: session)
        let form = try reading.form(hasKey: key != nil)
        let began = ContinuousClock.now
        let summary = try await connection.withClient(in: session) { client in
            let encoder = try await encoding.encoder(client)
            var feeder = RecordFeeder(
                self, form: form, encoder: encoder, input: input, console: session.console)
            try await feeder.check()
            let topic = try await ensureTopic(client, session)
            let count = topic.partitionCount
            if file != nil, form.isLines, count > 1, partition == nil, key == nil,
                reading.keyField == nil
            {
                session.console.say(
                    "note: \(topic.name) has \(count) partitions; -p 0 keeps the lines in order")
            }
            if input.isTerminal, form.isLines {
                session.console.remark("each line is a record; press Ctrl-D to finish")
            }
            let reminder = SchemaReminder(
                topic: topic.name, client: client, console: session.console)
            return try await client.withProducer(topic.name, options(for: topic)) { producer in
                try await feeder.feed(producer, reminder: reminder)
            }
        }
        try await report(summary, in: .now - began, session)
    }

    /// Sends one large batch at a time, so that no record after a refused one is stored.
    private func options(for topic: Topic) -> ProducerOptions {
        var options = ProducerOptions()
        let accepted = topic[setting: "max.message.bytes"].flatMap { Int($0) }
        options.batchBytesMax = min(accepted ?? .max, 1 << 20)
        options.windowBytesMax = 16 << 20
        options.batchesInFlightMax = 1
        options.stopsAtFailure = true
        options.compression = compression.option
        options.guarantee = atMostOnce ? .atMostOnce : .atLeastOnce
        return options
    }

    private func openInput(in session: Session) throws -> Input {
        guard let file, file != "-" else { return session.input }
        return try Input.file(file)
    }

    /// Returns the topic; creates it if it is missing and may be created.
    private func ensureTopic(_ client: CordwoodClient, _ session: Session) async throws -> Topic {
        if let topic = try await existingTopic(client, session) { return topic }
        do {
            let made =
                try await create == true
                ? client.createTopic(topic) : client.createTopic(automatically: topic)
            session.console.say(
                "created \(topic), \(HumanText.noun(made.partitionCount, "partition"))")
            return made
        } catch {
            // Another client may have created the topic meanwhile.
            guard error.code == .topicExists else { throw error }
            return try await client.describeTopic(topic).topic
        }
    }

    /// Returns the topic; `nil` if it is missing and may be created.
    private func existingTopic(
        _ client: CordwoodClient, _ session: Session
    ) async throws -> Topic? {
        do throws(CordwoodError) {
            return try await client.describeTopic(topic).topic
        } catch {
            guard error.code == .topicNotFound else { throw error }
            if try create ?? connection.isLocal(in: session) { return nil }
            var missing = error
            if create == nil { missing.hint = "cordwood produce \(topic) --create" }
            throw missing
        }
    }

    private func report(
        _ summary: RecordFeeder.Summary, in time: Duration, _ session: Session
    ) async throws {
        if summary.repeatedCount > 0 {
            session.console.say(
                "note: the connection was lost, and "
                    + "\(HumanText.noun(summary.repeatedCount, "record")) may be stored twice")
        }
        switch output.format {
        case .table:
            let style = session.console.style
            session.console.endProgress()
            session.console.write(
                style.green(summary.placesText(topic: topic) ?? topic)
                    + "  \(HumanText.noun(summary.recordCount, "record")), "
                    + "\(HumanText.bytes(Double(summary.byteCount))) in "
                    + HumanText.duration(time) + "\n")
        case .json, .jsonl:
            let ranges = summary.ranges.map { ranges in
                JSON.array(
                    ranges.map { range in
                        .object([
                            .init("partition", .number(range.partition)),
                            .init("first_offset", .number(range.first.rawValue)),
                            .init("last_offset", .number(range.last.rawValue)),
                        ])
                    })
            }
            let object = JSON.object([
                .init("topic", .string(topic)), .init("records", .number(summary.recordCount)),
                .init("bytes", .number(summary.byteCount)),
                .init("seconds", .decimal(time.seconds)), .init("partitions", ranges ?? .null),
            ])
            try await session.output.write(object.text + "\n")
        }
    }
}

/// The compression codecs as typed.
enum CompressionName: String, Sendable, CaseIterable, ExpressibleByArgument {
    case none
    case gzip
    case snappy
    case lz4
    case zstd

    /// The codec as an option of the client.
    var option: ProducerOptions.Compression {
        switch self {
        case .none: .none
        case .gzip: .gzip
        case .snappy: .snappy
        case .lz4: .lz4
        case .zstd: .zstd
        }
    }
}

/// Headers as option values.
enum HeaderText {
    /// Parses text such as `type=created`.
    static func header(_ text: String) throws -> Record.Header {
        guard let pair = NameAndValue(text) else {
            throw ValidationError("expected a header in the form name=value")
        }
        return Record.Header(pair.name, Array(pair.value.utf8))
    }
}
