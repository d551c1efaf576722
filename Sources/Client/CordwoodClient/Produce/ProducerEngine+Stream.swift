// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
internal import Logging
internal import Records
internal import Synchronization

extension ProducerEngine {
    /// Sends batches until the task is cancelled, then fails the remaining ones.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.watchDeadlines() }
            while !Task.isCancelled {
                let lanes = state.withLock { state in
                    defer { state.newLanes = [] }
                    return state.newLanes
                }
                for lane in lanes { group.addTask { await self.keepStreaming(lane) } }
                await laneBell.wait()
            }
        }
        let closed = CordwoodError(.closed, "the producer of \"\(topic)\" is closed")
        state.withLock { $0.closed = closed }
        giveUp(closed) { $0.abandonAll() }
    }

    /// Wakes the writer when an open batch reaches its linger deadline.
    private func watchDeadlines() async {
        while !Task.isCancelled {
            let deadline = state.withLock { $0.accumulator.nextDeadline }
            if let deadline, deadline > .now {
                // Throws only on cancellation, which ends the loop.
                try? await Task.sleep(until: deadline, clock: .continuous)
            } else {
                if deadline != nil { wakeStreams() }
                await tickerBell.wait()
            }
        }
    }

    // MARK: - The stream

    /// Streams over successive connections.
    private func keepStreaming(_ lane: ProducerLane) async {
        var outage = Outage()
        while !Task.isCancelled {
            guard state.withLock({ $0.accumulator.hasWork(at: .now, in: lane.number) }) else {
                outage = Outage()
                await lane.bell.wait()
                continue
            }
            await client.servers.probeLeaders(
                of: state.withLock { $0.accumulator.partitions(in: lane.number) }, in: topic)
            guard let server = route(lane) else { return }
            let started = ContinuousClock.now
            let loss = await streamOnce(lane, server)
            state.withLock { $0.leaders[lane.number] = nil }
            if Task.isCancelled { return }
            let away = outage.noteLoss(wasServed: lane.lastAnswer.withLock { $0 } > started)
            guard loss.isRetryable, away < client.configuration.retryTimeout else {
                giveUp(loss) { $0.abandonAll(in: options.stopsAtFailure ? nil : lane.number) }
                continue
            }
            client.logger.info(
                "connection lost, reconnecting",
                metadata: ["topic": "\(topic)", "error": "\(loss)"])
            recoverInFlight(of: lane, from: loss, at: server)
            let partitions = state.withLock { $0.accumulator.partitions(in: lane.number) }
            await client.recover(partitions, of: topic, from: loss, at: server, &outage)
        }
    }

    /// Streams until the connection is lost, and returns the reason.
    private func streamOnce(_ lane: ProducerLane, _ server: ServerConnection) async -> CordwoodError
    {
        let started = ContinuousClock.now
        do {
            try await server.stream {
                try await self.client.watchLeader(
                    of: self.state.withLock { $0.accumulator.partitions(in: lane.number) },
                    in: self.topic, at: server, silenceTimeout: .seconds(1)
                ) {
                    let isWaiting = self.state.withLock {
                        $0.accumulator.oldestInFlight(in: lane.number) != nil
                    }
                    return isWaiting ? max(started, lane.lastAnswer.withLock { $0 }) : .now
                }
            } _: { options, acceptance in
                try await server.log.produceStream(
                    options: options
                ) { writer in
                    while let batches = await self.nextBatches(of: lane) {
                        try await writer.write(contentsOf: batches.map(self.request))
                    }
                } onResponse: { response in
                    acceptance.mark()
                    var backoff = JitteredBackoff()
                    for try await answer in response.messages {
                        if try await self.settleOldest(of: lane, answer, backoff: &backoff) {
                            backoff = JitteredBackoff()
                        }
                    }
                }
            }
            return CordwoodError(.unreachable, "\(server.address) ended the stream")
        } catch {
            return error
        }
    }

    /// Waits for batches to send; `nil` when the task is cancelled.
    private func nextBatches(of lane: ProducerLane) async -> [SealedBatch]? {
        while !Task.isCancelled {
            let batches = state.withLock { $0.accumulator.takeReady(at: .now, in: lane.number) }
            if !batches.isEmpty {
                // The ticker may be waiting for the deadline of a batch that is sent already.
                tickerBell.ring()
                return batches
            }
            await lane.bell.wait()
        }
        return nil
    }

    private func request(for batch: SealedBatch) -> Cordwood_V1_ProduceStreamRequest {
        var buffer = batch.buffer.packed(options.compression)
        if let sequence = batch.sequence { buffer = buffer.numbered(sequence) }
        return Cordwood_V1_ProduceStreamRequest(buffer, topic: topic, partition: batch.partition)
    }

    // MARK: - Answers

    /// Handles the answer for the oldest batch in flight.
    ///
    /// - Returns: Whether the batch is finished; otherwise it is sent again, after a pause.
    private func settleOldest(
        of lane: ProducerLane, _ answer: Cordwood_V1_ProduceStreamResponse,
        backoff: inout JitteredBackoff
    ) async throws(CordwoodError) -> Bool {
        guard let oldest = state.withLock({ $0.accumulator.oldestInFlight(in: lane.number) })
        else {
            throw CordwoodError(
                .unexpectedAnswer, "the server acknowledged a batch that was not sent")
        }
        guard answer.hasError else {
            guard Int(answer.recordCount) == oldest.recordCount, answer.baseOffset >= 0 else {
                throw CordwoodError(
                    .unexpectedAnswer,
                    "the server appended \(answer.recordCount) of \(oldest.recordCount) records")
            }
            finishOldest(of: lane, storedCount: oldest.recordCount)
            oldest.outcome.resolve(.success(Offset(answer.baseOffset)))
            return true
        }
        let error = CordwoodError(answer.error)
        if oldest.sequence != nil, error.code == .outOfOrderSequence {
            // An earlier batch of the partition has failed for good.
            state.withLock { $0.accumulator.renumberOldest(in: lane.number) }
            lane.bell.ring()
            return true
        }
        let refusedSince = oldest.refusedSince ?? .now
        guard error.isRetryable, .now - refusedSince < client.configuration.retryTimeout else {
            if options.stopsAtFailure {
                // With one batch in flight at most, the writer cannot send another before this
                // call.
                giveUp(error) { $0.abandonAll() }
            } else {
                finishOldest(of: lane, failure: oldest.hasUnwatchedRecords ? error : nil)
                oldest.outcome.resolve(.failure(error))
            }
            return true
        }
        client.logger.info(
            "the server rejected a batch with a retriable error",
            metadata: ["topic": "\(topic)", "error": "\(error)"])
        // A new stream keeps the order of numbered batches, and goes to the present leader.
        let endsStream =
            oldest.sequence != nil || error.code == .notLeader && !client.servers.isSingle
        if !endsStream { await backoff.wait() }
        state.withLock { $0.accumulator.retryOldest(in: lane.number, refusedSince: refusedSince) }
        if endsStream { throw error }
        lane.bell.ring()
        return false
    }

    private func finishOldest(
        of lane: ProducerLane, storedCount: Int = 0, failure: CordwoodError? = nil
    ) {
        lane.lastAnswer.withLock { $0 = .now }
        let parked = state.withLock { state in
            _ = state.accumulator.finishOldest(in: lane.number, isStored: storedCount > 0)
            state.progress.storedCount += storedCount
            state.failure = state.failure ?? failure
            return state.takeParked()
        }
        for waiter in parked { waiter.resume() }
        wakeStreams()
    }

    // MARK: - Losses

    /// Resends or fails the batches whose answer was lost, as the options say.
    private func recoverInFlight(
        of lane: ProducerLane, from loss: CordwoodError, at server: ServerConnection
    ) {
        // A server that ends the stream itself has answered every batch that it accepted, and one
        // that stored a numbered batch does not store it again. A forwarder may have passed later
        // batches to other leaders. A refused stream has delivered nothing.
        let isCertain =
            (loss.code == .shuttingDown || loss.isFromClosing) && !server.isForwarder
            || isIdempotent
        switch options.guarantee {
        case .atMostOnce where !isCertain:
            var error = loss
            error.message += "; the records may or may not have been appended"
            giveUp(error) {
                options.stopsAtFailure ? $0.abandonAll() : $0.abandonInFlight(in: lane.number)
            }
        case .atLeastOnce, .atMostOnce:
            let count = state.withLock { state in
                let count = state.accumulator.retryInFlight(in: lane.number)
                if !isCertain { state.progress.repeatedCount += count }
                return count
            }
            guard count > 0, !isCertain else { return }
            client.logger.warning(
                "resending records, which may be stored twice",
                metadata: ["topic": "\(topic)", "records": "\(count)"])
        }
    }

    /// Fails the batches that `abandon` removes.
    private func giveUp(
        _ error: CordwoodError, _ abandon: (inout Accumulator) -> [SealedBatch]
    ) {
        let (batches, parked) = state.withLock { state in
            let batches = abandon(&state.accumulator)
            if batches.contains(where: \.hasUnwatchedRecords) {
                state.failure = state.failure ?? error
            }
            if options.stopsAtFailure, !batches.isEmpty {
                state.closed = state.closed ?? error
                state.progress.firstFailed = batches.map(\.firstRecord).min()
                state.progress.mayBeStored =
                    error.leavesOutcomeOpen && batches.contains(where: \.wasSent)
            }
            return (batches, state.takeParked())
        }
        for batch in batches { batch.outcome.resolve(.failure(error)) }
        for waiter in parked { waiter.resume() }
    }
}

extension ProducerEngine.State {
    /// Removes and returns the callers that wait for room; each checks for room again.
    mutating func takeParked() -> [CheckedContinuation<Void, Never>] {
        defer { parked.removeAll() }
        return parked.sorted { $0.key < $1.key }.map(\.value)
    }
}
