// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
internal import Logging
internal import Records

/// Feeds a ``Consumer``: reads over successive connections and hands over batches.
///
/// Partitions with different leaders are read over a stream to each of them.
final class ConsumerEngine: Sendable {
    let handoff = Handoff<[ConsumedBatch]>()
    private let topic: String
    private let end: ReadPositions.End
    private let isolation: Isolation
    private let messageBytesMax: Int32
    private let client: CordwoodClient
    private let bounds: [FoundOffset]

    init(
        topic: String, bounds: [FoundOffset], to end: ReadPositions.End, isolation: Isolation,
        bytesMax: Int,
        client: CordwoodClient
    ) {
        self.topic = topic
        self.bounds = bounds
        self.end = end
        self.isolation = isolation
        self.client = client
        // The transport buffers up to ten messages, and each end of the handoff one more.
        messageBytesMax = Int32(clamping: max(1, min(bytesMax / 12, 1 << 20)))
    }

    /// Reads until the end, a permanent failure, or cancellation.
    func run() async {
        var positions = ReadPositions(bounds, to: end)
        while true {
            let partitions = positions.wanted.map(\.partition)
            await client.servers.probeLeaders(of: partitions, in: topic)
            let groups = client.servers.byLeader(partitions, of: topic)
            let parts = groups.map { ReadProgress(positions.of($0.partitions)) }
            if let result = await read(zip(groups, parts).map { ($0.server, $1) }) {
                return handoff.finish(result)
            }
            positions = ReadPositions(joining: parts.map(\.positions))
        }
    }

    /// Reads partitions at their leaders, over a stream to each.
    ///
    /// - Returns: `nil` when a partition has another leader.
    private func read(
        _ parts: [(server: ServerConnection, progress: ReadProgress)]
    ) async -> Result<Void, CordwoodError>? {
        await withTaskGroup { group in
            for part in parts {
                group.addTask {
                    await self.read(part.progress, at: part.server, streamCount: parts.count)
                }
            }
            for await end in group {
                if case .success = end { continue }
                group.cancelAll()
                return end
            }
            return .success(())
        }
    }

    /// Reads partitions at one server, over successive connections.
    private func read(
        _ progress: ReadProgress, at server: ServerConnection, streamCount: Int
    ) async -> Result<Void, CordwoodError>? {
        var outage = Outage()
        while !progress.positions.isAtEnd {
            let started = ContinuousClock.now
            let loss = await streamOnce(progress, server, streamCount)
            if Task.isCancelled { return .failure(loss) }
            if progress.positions.isAtEnd { break }
            let away = outage.noteLoss(wasServed: progress.lastChange > started)
            guard loss.isRetryable, loss.code != .corruptBatch,
                away < client.configuration.retryTimeout
            else { return .failure(loss) }
            client.logger.info(
                "connection lost, reconnecting",
                metadata: ["topic": "\(topic)", "error": "\(loss)"])
            let partitions = progress.positions.wanted.map(\.partition)
            await client.recover(partitions, of: topic, from: loss, at: server, &outage)
            await client.servers.probeLeaders(of: partitions, in: topic)
            let groups = client.servers.byLeader(partitions, of: topic)
            guard groups.count == 1, groups[0].server === server else { return nil }
        }
        return .success(())
    }

    /// Reads until the stream ends, and returns the reason.
    private func streamOnce(
        _ progress: ReadProgress, _ server: ServerConnection, _ streamCount: Int
    ) async -> CordwoodError {
        let request = self.request(progress.positions, streamCount)
        let started = ContinuousClock.now
        do {
            try await server.stream {
                try await self.client.watchLeader(
                    of: request.positions.map { Int($0.partition.partition) }, in: self.topic,
                    at: server, silenceTimeout: .seconds(5)
                ) { max(started, progress.lastChange) }
            } _: { options, acceptance in
                try await server.log.consume(request, options: options) {
                    response in
                    acceptance.mark()
                    _ = try response.accepted.get()
                    progress.touch()
                    for try await message in response.messages {
                        let batches = try progress.receive(message, topic: self.topic)
                        if !batches.isEmpty { await self.handoff.give(batches) }
                        // Time spent waiting for a slow consumer does not count as an outage.
                        progress.touch()
                        if progress.positions.isAtEnd { return }
                    }
                }
            }
            return CordwoodError(.unreachable, "\(server.address) ended the stream")
        } catch {
            return error
        }
    }

    private func request(
        _ positions: ReadPositions, _ streamCount: Int
    ) -> Cordwood_V1_ConsumeRequest {
        var request = Cordwood_V1_ConsumeRequest()
        request.positions = positions.wanted.map { partition, offsets in
            StartPosition.offset(offsets.lowerBound)
                .message(topic: topic, partition: Int32(partition))
        }
        request.follow = end == .never || end == .current
        request.messageBytesMax = max(1, messageBytesMax / Int32(clamping: streamCount))
        request.encoded = true
        request.isolation = .init(isolation)
        return request
    }
}
