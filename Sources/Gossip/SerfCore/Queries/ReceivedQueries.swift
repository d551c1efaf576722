// SPDX-License-Identifier: Apache-2.0

internal import SerfWire
internal import SwimCore

/// The destination of the responses to a query.
struct QueryOrigin: Sendable, Equatable {
    let time: LamportTime
    let id: UInt32
    let endpoint: Endpoint
    let node: String
    let relayFactor: UInt8
}

/// The newest queries that the application may answer, up to a limit.
///
/// A flood evicts older queries; their senders get no answer, as after a lost packet.
struct ReceivedQueries: Sendable {
    private struct Entry: Sendable {
        let token: QueryToken
        let origin: QueryOrigin
        let deadline: Moment
        var isAnswered = false
    }

    /// Indexed by token modulo the number of entries.
    private var entries: [Entry?]
    private var lastToken: UInt64 = 0

    init(countMax: Int) {
        entries = Array(repeating: nil, count: max(1, countMax))
    }

    /// Stores a query and returns its token.
    mutating func add(_ origin: QueryOrigin, until deadline: Moment) -> QueryToken {
        lastToken += 1
        let token = QueryToken(rawValue: lastToken)
        entries[index(of: token)] = Entry(token: token, origin: origin, deadline: deadline)
        return token
    }

    /// Returns the destination of an answer that is given at `now`.
    func origin(of token: QueryToken, at now: Moment) throws(SerfError) -> QueryOrigin {
        guard let entry = entries[index(of: token)], entry.token == token, now < entry.deadline
        else { throw .queryOver }
        guard !entry.isAnswered else { throw .alreadyAnswered }
        return entry.origin
    }

    mutating func markAnswered(_ token: QueryToken) {
        let index = index(of: token)
        guard entries[index]?.token == token else { return }
        entries[index]?.isAnswered = true
    }

    private func index(of token: QueryToken) -> Int {
        Int(token.rawValue % UInt64(entries.count))
    }
}
