// SPDX-License-Identifier: Apache-2.0

package import Faults
package import GroupCore
internal import Participation

extension GroupCore: CoordinatorCore {
    package mutating func replay(_ fact: Fact) throws(Fault) {
        do throws(GroupRecordError) {
            replay(try GroupRecord(key: fact.key, value: fact.value))
        } catch {
            throw Fault(
                .unsupportedFormat,
                "the groups log contains a record in an unsupported format: \(error)")
        }
    }

    package mutating func receive(
        _ input: CoreInput<GroupRequest>, at time: GroupTime,
        into effects: inout [CoreEffect<GroupResponse, GroupObservation>]
    ) {
        var own: [Effect] = []
        switch input {
        case .request(let id, let request): receive(.request(id, request, at: time), into: &own)
        case .abandoned(let id): receive(.abandoned(id, at: time), into: &own)
        case .appended(let token): receive(.appended(token, at: time), into: &own)
        case .appendFailed(let token): receive(.appendFailed(token, at: time), into: &own)
        case .topicDeleted(let id): receive(.topicDeleted(id, at: time), into: &own)
        case .topics(let topics, let isConfirmed):
            receive(.topics(topics, isConfirmed: isConfirmed, at: time), into: &own)
        case .taskEnded(.replied(let call, let reply)):
            receive(.replied(call, reply), at: time, into: &own)
        case .taskEnded: break
        case .tick: receive(.tick(at: time), into: &own)
        }
        effects += translate(own)
    }

    /// Effects in the terms of a ``CoordinatorCore``.
    func translate(_ own: [Effect]) -> [CoreEffect<GroupResponse, GroupObservation>] {
        own.map { effect in
            switch effect {
            case .answer(let id, let response): .answer(id, response)
            case .append(let records, let token) where endsTransaction(token):
                .appendDecision(records.map { Fact($0) }, token)
            case .append(let records, let token): .append(records.map { Fact($0) }, token)
            case .observe(let observation): .observe(observation)
            }
        }
    }

    package var snapshotFacts: LazyMapSequence<GroupRecords, Fact> {
        GroupRecords(self).lazy.map { Fact($0) }
    }
}

extension Fact {
    /// The fact as which a record of a group is stored.
    package init(_ record: GroupRecord) { self.init(key: record.key, value: record.value) }
}
