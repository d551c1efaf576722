// SPDX-License-Identifier: Apache-2.0

import Coordination
import GroupCore

/// A minimal core: a dictionary whose changes are answered once they are durable.
struct DictionaryCore: CoordinatorCore {
    enum Request {
        case set(String, String?)
        /// Gets no answer from the core.
        case wait
    }

    private(set) var durable: [String: String] = [:]
    private var pending: [(id: RequestID, fact: Fact, token: AppendToken)] = []
    private var appendCount: UInt64 = 0
    var awaitsTopicConfirmation = false
    var unknownTopics: Set<UInt128> = []
    let nextDeadline: Int64? = nil
    let topicIDs: [UInt128] = []

    mutating func replay(_ fact: Fact) {
        durable[String(decoding: fact.key, as: UTF8.self)] = fact.value.map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    func finishReplay(at time: GroupTime) {}

    mutating func receive(
        _ input: CoreInput<Request>, at time: GroupTime,
        into effects: inout [CoreEffect<Bool, Never>]
    ) {
        switch input {
        case .request(let id, .set(let key, let value)):
            appendCount += 1
            let token = AppendToken(rawValue: appendCount)
            pending.append((id, Self.fact(key, value), token))
            effects.append(.append([Self.fact(key, value)], token))
        case .appended(let token):
            let (id, fact) = finish(token)
            replay(fact)
            effects.append(.answer(id, true))
        case .appendFailed(let token): effects.append(.answer(finish(token).id, false))
        case .request(_, .wait), .abandoned, .topicDeleted, .topics, .taskEnded, .tick: break
        }
    }

    var snapshotFacts: [Fact] { durable.sorted { $0.key < $1.key }.map(Self.fact) }

    func checkInvariants() {
        precondition(
            pending.last?.token.rawValue ?? appendCount == appendCount,
            "append \(appendCount) has ended before an earlier append")
    }

    private mutating func finish(_ token: AppendToken) -> (id: RequestID, fact: Fact) {
        let first = pending.removeFirst()
        precondition(first.token == token, "outcomes come in the order of the appends")
        return (first.id, first.fact)
    }

    private static func fact(_ key: String, _ value: String?) -> Fact {
        Fact(key: Array(key.utf8), value: value.map { Array($0.utf8) })
    }
}
