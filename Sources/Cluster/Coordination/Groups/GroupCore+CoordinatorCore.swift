// SPDX-License-Identifier: Apache-2.0

package import Faults
package import GroupCore

/// The coordinator of the consumer groups that share a log.
package typealias GroupNode = CoordinatorNode<GroupCore>

extension GroupCore: CoordinatorCore {
    package mutating func replay(_ fact: Fact) throws(Fault) {
        do throws(GroupRecordError) {
            replay(try GroupRecord(key: fact.key, value: fact.value))
        } catch {
            throw Fault(
                .unsupportedFormat,
                "the log of groups holds a record that this version does not know: \(error)")
        }
    }

    package mutating func receive(
        _ input: CoreInput<GroupRequest>, at time: GroupTime,
        into effects: inout [CoreEffect<GroupResponse, GroupObservation>]
    ) {
        let own: Input =
            switch input {
            case .request(let id, let request): .request(id, request, at: time)
            case .abandoned(let id): .abandoned(id, at: time)
            case .appended(let token): .appended(token, at: time)
            case .appendFailed(let token): .appendFailed(token, at: time)
            case .topicDeleted(let id): .topicDeleted(id, at: time)
            case .tick: .tick(at: time)
            }
        var ownEffects: [Effect] = []
        receive(own, into: &ownEffects)
        for effect in ownEffects {
            switch effect {
            case .answer(let id, let response): effects.append(.answer(id, response))
            case .append(let records, let token):
                effects.append(.append(records.map { Fact($0) }, token))
            case .observe(let observation): effects.append(.observe(observation))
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
