// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood bench`.
package struct BenchCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "bench", abstract: "Measure produce and consume performance.",
        discussion: examples(
            "cordwood bench produce", "cordwood bench consume --records 5000000 --size 200"),
        subcommands: [BenchProduceCommand.self, BenchConsumeCommand.self])

    package init() {}
}

/// The common options of both measurements.
struct BenchOptions: ParsableArguments {
    @Option(help: "Number of records.")
    var records = 1_000_000

    @Option(
        help: ArgumentHelp("Size of each record value.", valueName: "bytes"),
        transform: SizeText.bytes)
    var size = 100

    @Option(help: "Number of partitions.")
    var partitions = 1

    @Option(help: "Durability of the topic: fsync, interval(MS) or os.")
    var durability = "fsync"

    @Option(
        help: ArgumentHelp("Batch size.", valueName: "bytes"),
        transform: SizeText.bytes)
    var batch = 64 << 10

    @Option(
        help: ArgumentHelp("How long a batch waits for more records.", valueName: "duration"),
        transform: DurationText.duration)
    var linger = Duration.milliseconds(5)

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    /// Rejects sizes and counts that cannot be measured.
    func check() throws(Fault) {
        guard records > 0 else { throw Fault(.invalidUsage, "--records must be at least 1") }
        guard size >= 8, size <= 1 << 20 else {
            throw Fault(
                .invalidUsage, "invalid record size: \(size) bytes",
                hint: "Use a --size from 8 to 1MiB.")
        }
    }

    /// The options of the measurement's producer.
    var producer: ProducerOptions {
        ProducerOptions(linger: linger, batchBytesMax: batch, windowBytesMax: 16 << 20)
    }

    /// Creates a topic for the measurement, and always deletes it afterwards.
    func withTopic<Value>(
        in session: Session, _ body: (CordwoodClient, String) async throws -> Value
    ) async throws -> Value {
        let topic = "bench-\(UInt64.random(in: .min ... .max))"
        func delete() async {
            // Unstructured, with a new client: a cancelled measurement has closed its own. A
            // failure only leaves the topic behind.
            try? await Task {
                try await connection.withClient(in: session) { client in
                    try await client.deleteTopic(topic)
                }
            }.value
        }
        do {
            let value = try await connection.withClient(in: session) { client in
                try await client.createTopic(
                    topic, partitions: partitions, settings: ["durability": durability])
                return try await body(client, topic)
            }
            await delete()
            return value
        } catch {
            await delete()
            throw error
        }
    }

    /// Sends the records, and measures the latency of acknowledgements.
    func fill(
        _ topic: String, _ client: CordwoodClient, _ session: Session
    ) async throws -> BenchResult {
        let samples = Samples()
        let began = ContinuousClock.now
        // Random bytes, which compression cannot shrink.
        var generator = SystemRandomNumberGenerator()
        let value = (0..<size).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
        try await client.withProducer(topic, producer) { producer in
            try await withThrowingTaskGroup(of: Void.self) { group in
                var sampled = began - Samples.interval
                for number in 0..<records {
                    let record = Record(value: value)
                    guard number & 15 == 0, case let now = ContinuousClock.now,
                        now - sampled >= Samples.interval
                    else {
                        try await producer.send(record)
                        continue
                    }
                    sampled = now
                    let delivery = try await producer.submit(record)
                    group.addTask {
                        _ = try await delivery.metadata
                        samples.add(.now - now)
                    }
                    session.console.show(
                        ProgressLine(
                            done: number, total: records, unit: .records, elapsed: now - began))
                }
                try await producer.flush()
                try await group.waitForAll()
            }
        }
        return BenchResult(
            name: "produce", records: records, bytes: records * size, time: .now - began,
            latencies: samples.sorted, latencyOf: "acknowledgement")
    }
}

/// `cordwood bench produce`.
struct BenchProduceCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "produce", abstract: "Measure produce throughput and latency.",
        discussion: examples(
            "cordwood bench produce",
            "cordwood bench produce --records 5000000 --size 200 --durability os -o json",
            "Uses a temporary topic, which is deleted afterwards."))

    @OptionGroup var options: BenchOptions

    func check() throws(Fault) { try options.check() }

    func perform(in session: Session) async throws {
        let result = try await options.withTopic(in: session) { client, topic in
            try await options.fill(topic, client, session)
        }
        session.console.endProgress()
        try await session.output.write(result.text(as: options.output.format))
    }
}

/// `cordwood bench consume`.
struct BenchConsumeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "consume", abstract: "Measure consume throughput and latency.",
        discussion: examples(
            "cordwood bench consume",
            "cordwood bench consume --records 5000000 --partitions 4 -o json",
            "Fills a temporary topic, consumes it, and deletes it."))

    @OptionGroup var options: BenchOptions

    func check() throws(Fault) { try options.check() }

    func perform(in session: Session) async throws {
        let result = try await options.withTopic(in: session) { client, topic in
            session.console.remark("producing test records")
            _ = try await options.fill(topic, client, session)
            session.console.remark("consuming test records")
            return try await client.withConsumer(topic) { consumer in
                try await read(consumer, session)
            }
        }
        session.console.endProgress()
        try await session.output.write(result.text(as: options.output.format))
    }

    private func read(_ consumer: Consumer, _ session: Session) async throws -> BenchResult {
        let samples = Samples()
        let began = ContinuousClock.now
        var asked = began
        var count = 0
        var bytes = 0
        for try await batch in consumer.batches {
            samples.add(.now - asked)
            for record in batch.records { bytes += record.value?.count ?? 0 }
            count += batch.records.count
            asked = .now
            session.console.show(
                ProgressLine(
                    done: count, total: options.records, unit: .records, elapsed: asked - began))
        }
        guard count == options.records else {
            throw Fault(
                .unexpectedAnswer, "received \(count) of \(options.records) records")
        }
        return BenchResult(
            name: "consume", records: count, bytes: bytes, time: .now - began,
            latencies: samples.sorted, latencyOf: "wait for a batch")
    }
}
