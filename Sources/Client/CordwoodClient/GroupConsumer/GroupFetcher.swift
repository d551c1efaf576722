// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
internal import Records

/// Fills a member's ``FetchQueue``, over a stream to each leader.
struct GroupFetcher: Sendable {
    /// The shortest time between two replacements of a stream.
    private static let reopenInterval = Duration.milliseconds(100)

    private let options: GroupConsumerOptions
    private let state: Monitor<GroupMembership>
    private let servers: ServerPool
    private let router: PartitionRouter

    init(
        options: GroupConsumerOptions, state: Monitor<GroupMembership>, offsets: MemberOffsets,
        client: CordwoodClient
    ) {
        self.options = options
        self.state = state
        servers = client.servers
        router = PartitionRouter(options: options, state: state, offsets: offsets, client: client)
    }

    /// The budget for one message of every stream; the transport buffers up to ten of each.
    private var roundBytes: Int { max(1, min(options.bytesMax / 12, 1 << 20)) }

    /// Runs until cancellation.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await router.run() }
            while !Task.isCancelled {
                await state.wait { !$0.queue.routed.isEmpty }
                for stream in state.update({ $0.queue.openStreams() }) {
                    group.addTask {
                        await Cancellation.run {
                            await read(stream)
                        } until: {
                            await state.wait { $0.queue.streams[stream.id] == nil }
                        }
                    }
                }
                // Throws only on cancellation, which the loop checks.
                try? await Task.sleep(for: Self.reopenInterval)
            }
        }
    }

    private func read(_ stream: FetchQueue.Stream) async {
        guard let server = router.connections.read({ $0[stream.server] }) else {
            preconditionFailure("a stream was routed to an unknown server")
        }
        let request = request(for: stream)
        do throws(CordwoodError) {
            try await server.stream {
                try await watch(server)
            } _: { options, acceptance in
                try await server.log.consume(request, options: options) { response in
                    acceptance.mark()
                    try await receive(response.messages, of: stream)
                }
            }
        } catch {
            // The router finds out which partition is out of range.
            if error.code != .offsetOutOfRange { router.handle(error, at: server) }
        }
        state.update { $0.queue.streamFailed(stream.id) }
    }

    private func request(for stream: FetchQueue.Stream) -> Cordwood_V1_ConsumeRequest {
        var request = Cordwood_V1_ConsumeRequest()
        request.positions = stream.starts.map {
            StartPosition.offset($1).message(topic: $0.topic, partition: Int32($0.partition))
        }
        request.follow = true
        request.encoded = true
        request.isolation = .init(options.isolation)
        let streamCount = max(1, state.read { $0.queue.streams.count })
        request.messageBytesMax = Int32(max(1, roundBytes / streamCount))
        return request
    }

    private func receive(
        _ messages: RPCAsyncSequence<Cordwood_V1_ConsumeResponse, any Error>,
        of stream: FetchQueue.Stream
    ) async throws {
        var positions = stream.starts
        for try await message in messages {
            let name = GroupPartition(
                topic: message.partition.topic, partition: Int(message.partition.partition))
            guard let next = positions[name] else {
                throw CordwoodError(.unexpectedAnswer, "the server sent an unrequested partition")
            }
            // A reader without an end ignores the bounds.
            let start = FoundOffset(
                partition: name.partition, offset: next, timestamp: nil, logStartOffset: next,
                highWatermark: next, uncommittedEnd: next)
            var reader = ReadPositions([start], to: .never)
            let batches = try reader.receive(message, topic: name.topic)
            let end = max(batches.last?.nextOffset ?? next, Offset(message.nextOffset))
            positions[name] = end
            state.update { $0.queue.append(batches, of: name, upTo: end, stream: stream.id) }
            await state.wait { $0.queue.sizeBytes < roundBytes }
            try Task.checkCancellation()
        }
    }

    /// Throws when a server of a cluster stops responding.
    private func watch(_ server: ServerConnection) async throws {
        while true {
            // A frozen server closes nothing.
            try await Task.sleep(for: .seconds(5))
            guard !servers.isSingle else { continue }
            do throws(CordwoodError) {
                _ = try await server.callOnce { options in
                    try await server.send(
                        Log_V1_GetServersRequest(), options: router.shortened(options))
                }
            } catch {
                if error.isLoss { throw error }
            }
        }
    }
}
