// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import KafkaProtocol
internal import Meters
internal import NIOCore
internal import Records
internal import Synchronization
internal import Traces

/// One produce request, whose batches are being appended to their partitions.
///
/// The event loop decodes, checks and queues the batches; storage threads complete them, and the
/// last completion sends the response.
///
/// With `acks` 1 and -1 alike, the response is sent once the batches are as durable as the topic's
/// settings require. With 0 there is no response, so a failure closes the connection: the protocol
/// has no other way to report it.
final class ProduceCall: AppendReceiver {
    /// A batch with its partition, and the position of its row in the response.
    struct Entry: Sendable {
        var partition: Partition
        var batch: BatchBuffer
        var topic: Int
        var row: Int
        /// `nil` outside of transactions.
        var part: TransactionPart?
    }

    /// The place at which queueing continues.
    struct Position: Sendable {
        var index = 0
        /// The batch of that entry, if it was validated meanwhile.
        var checked: CheckedBatch?
    }

    private struct State {
        var response: ProduceResponse
        /// The number of unanswered rows, plus one for the queueing itself.
        var waiting: Int
        var isAnswered = false
        /// The faults for the server's log.
        var refused: [KafkaConnection.Refused]
        /// Set once the request has timed out or lost its connection.
        var memory: Reservation?
        /// How many more refused records the response may name; a few compressed bytes can hold many.
        var recordErrorsLeft = 1000
    }

    private let answer: Answer
    private let version: Int16
    let wantsAnswer: Bool
    private let entries: [Entry]
    private let trace: TraceContext?
    private let pipeline: AppendPipeline
    private let state: Mutex<State>

    init(
        answer: Answer, version: Int16, wantsAnswer: Bool, response: ProduceResponse,
        entries: [Entry], refused: [KafkaConnection.Refused], trace: TraceContext?,
        pipeline: AppendPipeline
    ) {
        self.pipeline = pipeline
        self.trace = trace
        self.answer = answer
        self.version = version
        self.wantsAnswer = wantsAnswer
        self.entries = entries
        state = Mutex(
            State(response: response, waiting: entries.count + 1, refused: refused))
    }

    var isTransactional: Bool { entries.contains { $0.part != nil } }

    /// Queues the batches from a position on; on the event loop.
    ///
    /// - Returns: Whether all are queued. Otherwise a partition's queue is full or a large batch waits
    ///   for its validation, and `resume` is called later with the position to continue from.
    func queue(from first: Position, orCall resume: @escaping @Sendable (Position) -> Void) -> Bool
    {
        // After a timeout, a batch could miss its transaction and join the next one.
        guard !state.withLock({ $0.isAnswered }) else { return true }
        var group = AppendGroup(in: pipeline)
        for index in first.index..<entries.count {
            let entry = entries[index]
            let (partition, size) = (entry.partition, entry.batch.count)
            let known = index == first.index ? first.checked : nil
            if partition.lacksRoom(for: size),
                partition.onRoom(for: size, { resume(Position(index: index, checked: known)) })
            {
                return false
            }
            guard let checked = known ?? partition.checkInline(entry.batch, as: entry.part) else {
                partition.checkInTurn(
                    entry.batch, as: entry.part, if: { self.isWanted },
                    then: { resume(Position(index: index, checked: $0)) })
                return false
            }
            group.append(checked, to: partition, trace: trace, for: self, index: index)
        }
        finishRow { _ in }
        return true
    }

    /// Whether the client still waits for the response, or never wanted one.
    private var isWanted: Bool { !wantsAnswer || state.withLock { $0.memory == nil } }

    func complete(_ index: Int, with result: Result<Appended, Fault>) {
        let entry = entries[index]
        let logStart = entry.partition.logStartOffset.rawValue
        finishRow { state in
            Self.fill(
                &state.response.responses[entry.topic].partitionResponses[entry.row], with: result,
                logStart: logStart)
            if case .failure(var fault) = result {
                var row = state.response.responses[entry.topic].partitionResponses[entry.row]
                if entry.part != nil { row.errorCode = code(inTransaction: fault) }
                row.recordErrors = fault.refusedRecords.prefix(state.recordErrorsLeft).map {
                    .init($0)
                }
                state.recordErrorsLeft -= row.recordErrors.count
                state.response.responses[entry.topic].partitionResponses[entry.row] = row
                fault.refusedRecords = Array(fault.refusedRecords.prefix(1))
                state.refused.append(.init(location: entry.partition.name, fault: fault))
            }
        }
    }

    private func code(inTransaction fault: Fault) -> KafkaErrorCode {
        switch fault.code {
        // Producers repeat the batch after this code, which says that it was not appended.
        case .unreachable, .overloaded: .notEnoughReplicas
        case .invalidTransactionState where version >= 11: .transactionAbortable
        default: KafkaErrorCode(fault)
        }
    }

    private static func fill(
        _ row: inout ProduceResponse.PartitionProduceResponse, with result: Result<Appended, Fault>,
        logStart: Int64
    ) {
        switch result {
        case .success(let appended):
            row.errorCode = .none
            row.baseOffset = appended.baseOffset.rawValue
            row.logAppendTimeMs = appended.recordTime?.rawValue ?? -1
            row.logStartOffset = logStart
        case .failure(let fault):
            row.errorCode = KafkaErrorCode(fault)
            row.errorMessage = fault.message
        }
    }

    /// Counts the batches until they are appended, once their connection does so no more.
    func count(in budget: MemoryBudget) {
        state.withLock { state in
            guard state.memory == nil else { return }
            state.memory = Reservation(
                backlog: entries.reduce(0) { $0 + $1.batch.count }, in: budget)
        }
    }

    /// Answers at the deadline: unanswered rows have timed out, but may still be appended or refused.
    func expire() {
        finish(isLast: true) { _ in
            pipeline.note(Fault(.deadlineExceeded, "the request has timed out"))
        }
    }

    private func finishRow(_ change: (inout State) -> Void) {
        finish(isLast: false, change)
    }

    private func finish(isLast: Bool, _ change: (inout State) -> Void) {
        let end = state.withLock { state -> State? in
            guard !state.isAnswered else { return nil }
            change(&state)
            state.waiting -= 1
            guard state.waiting == 0 || isLast else { return nil }
            state.isAnswered = true
            return state
        }
        guard let end else { return }
        let (answer, version, wantsAnswer) = (answer, version, wantsAnswer)
        let committed = Moment.now
        answer.send {
            let connection = answer.connection.value
            defer { connection.handlers.produceAnswers.record(since: committed) }
            connection.note(end.refused, in: .produce, answer.id)
            guard wantsAnswer else { return Self.withoutAnswer(end.response) }
            var response = end.response
            if version >= 10, !end.refused.isEmpty {
                response.nameLeaders(LeaderHints(connection))
            }
            return ResponseEncoder.encode(response, .produce, version, answer.correlationID)
        }
    }

    private static func withoutAnswer(_ response: ProduceResponse) -> AnswerBytes {
        for topic in response.responses {
            for row in topic.partitionResponses where row.errorCode != .none {
                return .close(
                    "a batch for \(topic.name)-\(row.index), sent with acks 0, failed: "
                        + "\(row.errorMessage ?? "error \(row.errorCode.rawValue)")")
            }
        }
        return .nothing
    }
}

extension ProduceResponse.BatchIndexAndErrorMessage {
    fileprivate init(_ record: RefusedRecord) {
        self.init()
        batchIndex = Int32(clamping: record.index)
        batchIndexErrorMessage = record.reason
    }
}

extension KafkaConnection {
    /// Begins a produce request.
    func produce(
        _ request: ProduceRequest, _ frame: UnsafeRawBufferPointer, _ context: RequestContext,
        answer: Answer
    ) {
        let version = context.apiVersion
        var response = ProduceResponse()
        var entries: [ProduceCall.Entry] = []
        var refused: [Refused] = []
        let transaction = Result { () throws(Refusal) in try self.transaction(of: request, context)
        }
        response.responses.reserveCapacity(request.topicData.count)
        entries.reserveCapacity(request.topicData.reduce(0) { $0 + $1.partitionData.count })
        for topic in request.topicData {
            var rows = ProduceResponse.TopicProduceResponse()
            rows.name = topic.name
            rows.partitionResponses.reserveCapacity(topic.partitionData.count)
            for item in topic.partitionData {
                var row = ProduceResponse.PartitionProduceResponse()
                row.index = item.index
                row.baseOffset = -1
                row.logAppendTimeMs = -1
                row.logStartOffset = -1
                // The code of rows that are unanswered at the deadline.
                row.errorCode = .requestTimedOut
                do throws(Fault) {
                    let part = try transaction.mapError { Fault($0.fault, $0.message) }.get()
                    let partition = try context.scope.partition(
                        topic.name, Int(item.index), for: .write)
                    let batch = try Self.batch(item.records, in: frame, version, for: partition)
                    entries.append(
                        ProduceCall.Entry(
                            partition: partition, batch: batch, topic: response.responses.count,
                            row: rows.partitionResponses.count,
                            part: BatchHeader(reading: batch.bytes).attributes.isTransactional
                                ? part : nil))
                } catch {
                    let location = "\(topic.name)-\(item.index)"
                    appends.note(error)
                    row.errorCode =
                        if case .failure(let refusal) = transaction { refusal.code } else {
                            KafkaErrorCode(error)
                        }
                    row.errorMessage = error.message
                    refused.append(Refused(location: location, fault: error))
                }
                rows.partitionResponses.append(row)
            }
            response.responses.append(rows)
        }
        let wait = handlers.broker.usage.add(
            entries.reduce(0) { $0 + $1.batch.count }, .producedBytes, of: caller,
            clientID: clientID)
        response.throttleTimeMs = Int32(clamping: wait)
        let call = ProduceCall(
            answer: answer, version: version, wantsAnswer: request.acks != 0, response: response,
            entries: entries, refused: refused, trace: context.scope.trace, pipeline: appends)
        if context.scope.trace != nil {
            note(
                answer.id, links: entries.compactMap { TraceContext(ofFirstRecordIn: $0.batch) })
        }
        note(call, of: request, answer)
        queue(call, from: ProduceCall.Position(), answer)
        pause(milliseconds: wait)
    }

    /// Notes a call that has just begun, with its deadline if it is answered.
    private func note(_ call: ProduceCall, of request: ProduceRequest, _ answer: Answer) {
        guard request.acks != 0 else { return note(answer.id, produce: call) }
        // The registry's clock counts whole seconds, and its next one may begin at once: round up
        // and add one, so that no request times out early.
        let seconds = (Int64(max(1000, request.timeoutMs)) + 999) / 1000 + 1
        note(answer.id, produce: call, deadlineSeconds: seconds) { [budget = intake.budget] in
            call.count(in: budget)
            call.expire()
        }
    }

    private func queue(_ call: ProduceCall, from first: ProduceCall.Position, _ answer: Answer) {
        // The producer may have aborted since, and the batches would join its next transaction.
        guard !hasDisconnected || !call.isTransactional else { return }
        let isQueued = call.queue(from: first) { position in
            answer.loop.execute {
                let connection = answer.connection.value
                connection.isHeldByRequest = false
                connection.queue(call, from: position, answer)
                connection.goOn()
            }
        }
        // Batches must keep the order of the requests, so later requests wait too.
        if !isQueued { isHeldByRequest = true }
    }

    /// Copies a batch out of the request into the buffer that it is stamped in and written from.
    private static func batch(
        _ records: KafkaRecords, in frame: UnsafeRawBufferPointer, _ version: Int16,
        for partition: Partition
    ) throws(Fault) -> BatchBuffer {
        guard case .slice(let range) = records, !range.isEmpty else {
            throw Fault(.invalidBatch, "the record batch is missing")
        }
        let bytes = UnsafeRawBufferPointer(rebasing: frame[range])
        // The partition refuses a batch that is too large, unless it has stored it before.
        guard range.count <= partition.batchSizeMax || BatchBuffer.mayBeRetry(bytes) else {
            throw Fault(
                .batchTooLarge,
                "the batch has \(range.count) bytes, the limit of \(partition.topic) is "
                    + "\(partition.batchSizeMax)")
        }
        guard bytes.count >= BatchHeader.size else {
            throw Fault(.invalidBatch, "a batch must have at least 61 bytes, not \(bytes.count)")
        }
        let isZstd = bytes[22] & 7 == CompressionCodec.zstd.rawValue
        if isZstd, version < 7 {
            throw Fault(.unsupportedCompression, "zstd requires Produce version 7 or later")
        }
        return BatchBuffer(copying: bytes)
    }

    /// Checks the fields that apply to all rows, and returns the part of the transactional batches, if any.
    private func transaction(of request: ProduceRequest, _ context: RequestContext) throws(Refusal)
        -> TransactionPart?
    {
        guard (-1...1).contains(request.acks) else {
            var refusal = Refusal(
                Fault(.invalidArgument, "acks must be -1, 0 or 1, not \(request.acks)"))
            refusal.code = .invalidRequiredAcks
            throw refusal
        }
        guard let id = request.transactionalId, !id.isEmpty else { return nil }
        return .records(
            try handlers.transaction(id, for: .write, context).id, adds: context.apiVersion >= 12)
    }
}
