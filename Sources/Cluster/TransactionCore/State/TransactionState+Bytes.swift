// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import Participation
package import Records

/// The bytes of a state, as key and value of a fact in the log of the consumer groups.
///
/// Big-endian. A producer is an i64 id and an i16 epoch; the parts in brackets follow a byte other than 0.
///
/// ```
/// key    1  version = 1        value  1  version = 1
///        1  kind = 3                 10  producer
///        2  length                    4  timeout (ms)
///        …  transactional id          8  time of the change (ms)
///                                     1  cause of the last rise    [10 previous producer]
///                                     1  1 decided earlier, 2 since the initialization  [8 ticket, 1 outcome]
///                                     1  1 with a transaction      [8 ticket, 10 producer, 8 start (ms),
///                                                                   4 number of participants, … participants]
/// ```
extension TransactionState {
    private static let keyPrefix: [UInt8] = [1, 3]

    /// The key of an id's fact.
    package static func key(of id: TransactionalID) -> [UInt8] {
        var bytes = keyPrefix
        id.append(to: &bytes)
        return bytes
    }

    /// The id in a key; `nil` if the fact is of another kind.
    package static func id(inKey key: [UInt8]) throws(ByteReader.Malformed) -> TransactionalID? {
        guard key.starts(with: keyPrefix) else { return nil }
        var reader = ByteReader(Array(key.dropFirst(keyPrefix.count)))
        let id = try TransactionalID(&reader)
        try reader.expectEnd()
        return id
    }

    /// The value of the fact.
    package var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        producer.append(to: &bytes)
        bytes.appendBigEndian(timeout)
        bytes.appendBigEndian(changeTime.rawValue)
        bytes.append(previous?.cause.rawValue ?? 0)
        previous?.producer.append(to: &bytes)
        bytes.append(decision == nil ? 0 : hasDecided ? 2 : 1)
        if let decision {
            bytes.appendBigEndian(decision.ticket.rawValue)
            bytes.append(decision.outcome.rawValue)
        }
        bytes.append(current == nil ? 0 : 1)
        guard let current else { return bytes }
        bytes.appendBigEndian(current.ticket.rawValue)
        current.producer.append(to: &bytes)
        bytes.appendBigEndian(current.startTime.rawValue)
        bytes.appendBigEndian(UInt32(current.participants.count))
        for participant in current.participants { participant.append(to: &bytes) }
        return bytes
    }

    /// Reads a value.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        guard try reader.integer(UInt8.self) == 1 else { throw ByteReader.Malformed() }
        self.init(producer: try ProducerIdentity(&reader), timeout: try reader.integer())
        changeTime = Timestamp(rawValue: try reader.integer())
        if case let number = try reader.integer(UInt8.self), number != 0 {
            guard let cause = Previous.Cause(rawValue: number) else { throw ByteReader.Malformed() }
            previous = Previous(producer: try ProducerIdentity(&reader), cause: cause)
        }
        if case let form = try reader.integer(UInt8.self), form != 0 {
            hasDecided = form == 2
            decision = Decision(
                ticket: TransactionTicket(try reader.integer()),
                outcome: try TransactionOutcome(&reader))
        }
        guard try reader.integer(UInt8.self) != 0 else { return }
        current = Current(
            ticket: TransactionTicket(try reader.integer()),
            producer: try ProducerIdentity(&reader),
            startTime: Timestamp(rawValue: try reader.integer()),
            participants: try reader.list(of: Participant.init))
    }
}
