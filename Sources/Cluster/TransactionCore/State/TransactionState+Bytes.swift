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
extension TransactionState: ByteCodable {
    private static let keyPrefix: [UInt8] = [1, 3]
    private static let version: UInt8 = 1

    /// The key of an id's fact.
    package static func key(of id: TransactionalID) -> [UInt8] { keyPrefix + id.encoded }

    /// The id in a key; `nil` if the fact is of another kind.
    package static func id(inKey key: [UInt8]) throws(ByteReader.Malformed) -> TransactionalID? {
        guard key.starts(with: keyPrefix) else { return nil }
        return try TransactionalID(decoding: Array(key.dropFirst(keyPrefix.count))).orMalformed()
    }

    /// Reads the value of a fact.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        try reader.expect(Self.version)
        self.init(
            producer: try reader.read(), timeout: try reader.read(), changeTime: try reader.read())
        let causeCode = try reader.read(UInt8.self)
        if causeCode != 0 {
            let cause = try Previous.Cause(rawValue: causeCode).orMalformed()
            previous = Previous(producer: try reader.read(), cause: cause)
        }
        let decisionCode = try reader.read(UInt8.self)
        if decisionCode != 0 {
            hasDecided = decisionCode == 2
            decision = Decision(ticket: try reader.read(), outcome: try reader.read())
        }
        if try reader.read(Bool.self) {
            current = Current(
                ticket: try reader.read(), producer: try reader.read(),
                startTime: try reader.read(), participants: try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(Self.version)
        bytes.write(producer)
        bytes.write(timeout)
        bytes.write(changeTime)
        bytes.write(previous?.cause.rawValue ?? 0)
        if let previous { bytes.write(previous.producer) }
        let decisionCode: UInt8 = decision == nil ? 0 : hasDecided ? 2 : 1
        bytes.write(decisionCode)
        if let decision {
            bytes.write(decision.ticket)
            bytes.write(decision.outcome)
        }
        bytes.write(current != nil)
        if let current {
            bytes.write(current.ticket)
            bytes.write(current.producer)
            bytes.write(current.startTime)
            bytes.write(current.participants)
        }
    }
}
