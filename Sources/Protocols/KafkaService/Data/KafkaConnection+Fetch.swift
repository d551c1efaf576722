// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import KafkaProtocol
internal import NIOCore
internal import Records

/// Selects the partitions of a fetch request, and builds its response.
extension KafkaConnection {
    /// Begins a fetch request.
    func fetch(_ request: FetchRequest, _ context: RequestContext, answer: Answer) {
        let version = context.apiVersion
        if let error = updateSession(request) {
            var response = FetchResponse()
            response.errorCode = error
            return answer.send(response, .fetch, version)
        }
        let call = FetchCall(
            request, session: session ?? FetchSession(id: 0, items: Self.items(of: request)),
            answer: answer, context: context, connection: self)
        fetches[answer.id] = call
        let (connection, id, loop) = (answer.connection, answer.id, answer.loop)
        note(
            id,
            expire: {
                if loop.inEventLoop {
                    connection.value.fetches[id]?.expire()
                } else {
                    loop.execute { connection.value.fetches[id]?.expire() }
                }
            })
        call.look()
    }

    // MARK: Sessions

    /// Creates, updates or ends the session as the request asks.
    ///
    /// - Returns: The error if the request cannot be served.
    private func updateSession(_ request: FetchRequest) -> KafkaErrorCode? {
        let budget = handlers.broker.memory.fetchSessions
        if request.sessionEpoch <= 0 {
            // Epoch 0 requests a new session, -1 none; both end the current session.
            session = nil
            guard request.sessionEpoch == 0 else { return nil }
            let items = Self.items(of: request)
            guard !items.isEmpty, items.count <= FetchSession.entriesMax else { return nil }
            let new = FetchSession(id: Int32.random(in: 1...Int32.max), items: items)
            if new.count(in: budget) { session = new }
            return nil
        }
        guard let session, session.id == request.sessionId else { return .fetchSessionIdNotFound }
        guard session.epoch == request.sessionEpoch else { return .invalidFetchSessionEpoch }
        let forgotten = request.forgottenTopicsData.flatMap { topic in
            topic.partitions.map {
                FetchRow.Key(topic: topic.topic, topicID: topic.topicId, partition: $0)
            }
        }
        guard session.change(Self.items(of: request), forgetting: forgotten),
            session.count(in: budget)
        else {
            self.session = nil
            return .fetchSessionIdNotFound
        }
        return nil
    }

    private static func items(of request: FetchRequest) -> [FetchRow.Item] {
        request.topics.flatMap { topic in
            topic.partitions.map { partition in
                FetchRow.Item(
                    key: FetchRow.Key(
                        topic: topic.topic, topicID: topic.topicId, partition: partition.partition),
                    offset: partition.fetchOffset, leaderEpoch: partition.currentLeaderEpoch,
                    bytesMax: Int(max(0, partition.partitionMaxBytes)))
            }
        }
    }

    // MARK: Response

    /// Sends the response to a fetch.
    func finish(_ call: FetchCall) {
        fetches[call.answer.id] = nil
        let rows = call.session.respond(isIncremental: call.isIncremental)
        note(
            rows.compactMap { row in
                row.fault.map { Refused(location: Self.location(of: row), fault: $0) }
            }, in: .fetch, call.answer.id)
        let wait = handlers.broker.usage.add(
            rows.reduce(0) { $0 + $1.byteCount }, .consumedBytes, of: caller, clientID: clientID)
        var response = FetchResponse()
        response.throttleTimeMs = Int32(clamping: wait)
        response.sessionId = session?.id ?? 0
        var batches: [FetchedBatches] = []
        var rest = rows[...]
        while let key = rest.first?.item.key {
            let ofTopic = rest.prefix {
                $0.item.key.topicID == key.topicID && $0.item.key.topic == key.topic
            }
            rest = rest[ofTopic.endIndex...]
            var topic = FetchResponse.FetchableTopicResponse()
            (topic.topic, topic.topicId) = (key.topic, key.topicID)
            topic.partitions = ofTopic.map(Self.data)
            response.responses.append(topic)
        }
        for location in rows.indices {
            guard let found = rows[location].batches, !found.isEmpty else { continue }
            batches.append(found)
            rows[location].partition?.countRead(found, from: Offset(rows[location].item.offset))
        }
        if call.version >= 16, rows.contains(where: { $0.errorCode == .notLeaderOrFollower }) {
            response.nameLeaders(LeaderHints(self), of: rows)
        }
        note(call.answer.id, found: batches, waited: call.waited)
        call.answer.send(response, .fetch, call.version, filling: batches)
        pause(milliseconds: wait)
    }

    private static func data(of row: FetchRow) -> FetchResponse.PartitionData {
        var data = FetchResponse.PartitionData()
        data.partitionIndex = row.item.key.partition
        data.errorCode = row.errorCode
        data.highWatermark = row.highWatermark
        data.lastStableOffset = row.lastStable
        data.logStartOffset = row.logStart
        let aborted = row.isolation == .committed ? row.batches?.abortedTransactions ?? [] : nil
        data.abortedTransactions = aborted?.map { found in
            var transaction = FetchResponse.AbortedTransaction()
            (transaction.producerId, transaction.firstOffset) = (
                found.producerID, found.firstOffset.rawValue
            )
            return transaction
        }
        data.preferredReadReplica = row.preferredReplica ?? -1
        data.records = .external(count: row.byteCount)
        return data
    }

    private static func location(of row: FetchRow) -> String {
        let key = row.item.key
        let topic = key.topic.isEmpty ? TopicID(key.topicID).text : key.topic
        return row.partition?.name ?? "\(topic)-\(key.partition)"
    }
}
