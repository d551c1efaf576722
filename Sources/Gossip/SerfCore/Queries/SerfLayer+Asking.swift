// SPDX-License-Identifier: Apache-2.0

internal import SerfWire
internal import SwimCore

/// Queries from this node.
extension SerfLayer {
    /// The maximum size of the answers to all open queries, in bytes.
    ///
    /// Enough for 1,000 members and 16 queries; forged answers cannot exhaust the memory.
    static let answerBytesMax = 16 << 20

    /// The default query timeout, long enough for a query and its answers to spread.
    var defaultQueryTimeout: Duration {
        let live = members.count(of: .alive)
        return settings.swim.gossipInterval * settings.queryTimeoutMult * Decades.above(live)
    }

    /// Sends a query to all matching members.
    ///
    /// - Throws: ``SerfError/tooMany(limit:)`` or ``SerfError/queryTooLarge(size:limit:)``.
    mutating func ask(_ request: QueryRequest, for purpose: AskedQuery.Purpose) throws(SerfError) {
        guard asked.count < settings.openCountMax else {
            throw .tooMany(limit: settings.openCountMax)
        }
        var timeout = request.timeout ?? defaultQueryTimeout
        if timeout <= .zero { timeout = defaultQueryTimeout }
        let query = QueryMessage(
            time: queryClock.time, id: UInt32.random(in: 0...UInt32(Int32.max), using: &random),
            origin: endpoint, originNode: name, filters: Self.filters(of: request),
            flags: request.wantsAcks ? .acknowledge : [], relayFactor: request.relayFactor,
            timeout: (Moment(nanoseconds: 0) + timeout).nanoseconds, name: request.name,
            payload: request.payload)
        let message = SerfMessage.query(query).encoded()
        guard message.count <= settings.querySizeMax else {
            throw .queryTooLarge(size: message.count, limit: settings.querySizeMax)
        }
        asked.append(
            AskedQuery(
                time: query.time, id: query.id, purpose: purpose, deadline: now + timeout,
                memberCount: members.count))
        // This node receives its own query too. Its response goes over the network like any other.
        if hear(query) { gossip(message, through: .queries) }
    }

    private static func filters(of request: QueryRequest) -> [QueryFilter] {
        var filters: [QueryFilter] = request.nodes.isEmpty ? [] : [.nodes(request.nodes)]
        for tag in request.tags.keys.sorted() {
            filters.append(.tag(name: tag, expression: request.tags[tag] ?? ""))
        }
        return filters
    }

    /// Processes a response to a query.
    ///
    /// Responses after the query's end are ignored.
    mutating func hear(_ response: QueryResponse) {
        let index = asked.firstIndex { $0.time == response.time && $0.id == response.id }
        guard let index, now < asked[index].deadline else { return }
        let byteCount = asked.reduce(AskedQuery.size(of: response)) { $0 + $1.byteCount }
        guard byteCount <= Self.answerBytesMax, asked[index].take(response) else { return }
        switch asked[index].purpose {
        case .command(let command):
            effects.append(
                .queryProgress(
                    command,
                    response.isAcknowledgement
                        ? .ack(from: response.from)
                        : .response(from: response.from, payload: response.payload)))
        case .keys(let command, var tally):
            guard !response.isAcknowledgement else { return }
            tally.take(response)
            asked[index].purpose = .keys(command, tally)
            // All members have answered: end before the deadline.
            if tally.isFull { end(asked.remove(at: index)) }
        case .conflict: break
        }
    }

    /// Ends the queries whose deadline has passed.
    mutating func endDueQueries() {
        let due = asked.filter { $0.deadline <= now }
        guard !due.isEmpty else { return }
        asked.removeAll { $0.deadline <= now }
        for query in due { end(query) }
    }

    private mutating func end(_ query: AskedQuery) {
        switch query.purpose {
        case .command(let command):
            effects.append(.ended(command, .success(.answered(query.result))))
        case .keys(let command, let tally):
            effects.append(.ended(command, .success(.keys(tally.report))))
        case .conflict: resolveConflict(query.result)
        }
    }
}
