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

    /// Reads a kind from 1 to 4, and its fields in order; a missing ticket is 0.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.integer(UInt8.self) {
        case 1:
            let claim = Claim(
                id: try TransactionalID(&reader), producer: try ProducerIdentity(&reader),
                participant: try Participant(&reader), adds: try reader.integer(UInt8.self) != 0)
            self = .admit(claim, question: try reader.integer())
        case 2:
            self = .end(
                try TransactionIdentity(&reader), try TransactionOutcome(&reader),
                try Participant(&reader))
        case 3: self = .inquire(try TransactionIdentity(&reader), try Participant(&reader))
        case 4:
            let (id, ticket) = (
                try TransactionalID(&reader), TransactionTicket(try reader.integer())
            )
            self = .abort(id, ticket == .unknown ? nil : ticket)
        default: throw ByteReader.Malformed()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .admit(let claim, let question):
            bytes.append(1)
            claim.id.append(to: &bytes)
            claim.producer.append(to: &bytes)
            claim.participant.append(to: &bytes)
            bytes.append(claim.adds ? 1 : 0)
            bytes.appendBigEndian(question)
        case .end(let transaction, let outcome, let participant):
            bytes.append(2)
            transaction.append(to: &bytes)
            bytes.append(outcome.rawValue)
            participant.append(to: &bytes)
        case .inquire(let transaction, let participant):
            bytes.append(3)
            transaction.append(to: &bytes)
            participant.append(to: &bytes)
        case .abort(let id, let ticket):
            bytes.append(4)
            id.append(to: &bytes)
            bytes.appendBigEndian(ticket?.rawValue ?? 0)
        }
    }
}
