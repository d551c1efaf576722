// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Records

/// A producer's wish to write to a participant in its transaction.
package struct Claim: Hashable, Sendable {
    package var id: TransactionalID
    package var producer: ProducerIdentity
    package var participant: Participant
    /// Whether the write adds the participant (KIP-890); otherwise the producer has added it before.
    package var adds: Bool

    package init(
        id: TransactionalID, producer: ProducerIdentity, participant: Participant, adds: Bool
    ) {
        self.id = id
        self.producer = producer
        self.participant = participant
        self.adds = adds
    }
}

/// A step of a transaction that one server asks of another, or of itself.
package enum TransactionCall: Hashable, Sendable {
    /// Asks the coordinator for a ticket; the asker's number tells its questions apart.
    case admit(Claim, question: UInt64)
    /// Has a participant commit or abort a transaction, if that is open there.
    case end(TransactionIdentity, TransactionOutcome, Participant)
    /// Has the coordinator end a transaction at a participant, if it has forgotten that transaction.
    case inquire(TransactionIdentity, Participant)
    /// Has the coordinator abort the transaction with a ticket, or whichever is open.
    case abort(TransactionalID, TransactionTicket?)

    /// The receiver of a call.
    package enum Destination: Sendable, Equatable {
        /// The leader of the coordinators' log that has a transactional id or a group.
        case coordinator(of: String)
        case leader(topic: UInt128, Int32)
    }

    /// The transactional id that the call is about.
    package var id: TransactionalID {
        switch self {
        case .admit(let claim, _): claim.id
        case .end(let transaction, _, _), .inquire(let transaction, _): transaction.id
        case .abort(let id, _): id
        }
    }

    package var destination: Destination {
        switch self {
        case .end(_, _, .partition(let topic, let number)): .leader(topic: topic, number)
        case .end(_, _, let group): .coordinator(of: group.groupID ?? "")
        case .admit, .inquire, .abort: .coordinator(of: id.text)
        }
    }
}

/// The kind, and the case's fields in order; a missing ticket is 0.
extension TransactionCall: ByteCodable {
    private enum Kind: UInt8, ByteCodable {
        case admit = 1
        case end = 2
        case inquire = 3
        case abort = 4
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .admit:
            self = .admit(try reader.read(), question: try reader.read())
        case .end:
            self = .end(try reader.read(), try reader.read(), try reader.read())
        case .inquire:
            self = .inquire(try reader.read(), try reader.read())
        case .abort:
            let id = try reader.read(TransactionalID.self)
            let ticket = try reader.read(TransactionTicket.self)
            self = .abort(id, ticket == .unknown ? nil : ticket)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .admit(let claim, let question):
            bytes.write(Kind.admit)
            bytes.write(claim)
            bytes.write(question)
        case .end(let transaction, let outcome, let participant):
            bytes.write(Kind.end)
            bytes.write(transaction)
            bytes.write(outcome)
            bytes.write(participant)
        case .inquire(let transaction, let participant):
            bytes.write(Kind.inquire)
            bytes.write(transaction)
            bytes.write(participant)
        case .abort(let id, let ticket):
            bytes.write(Kind.abort)
            bytes.write(id)
            bytes.write(ticket ?? .unknown)
        }
    }
}

extension Claim: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        id = try reader.read()
        producer = try reader.read()
        participant = try reader.read()
        adds = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(producer)
        bytes.write(participant)
        bytes.write(adds)
    }
}
