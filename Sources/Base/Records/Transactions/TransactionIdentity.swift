// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A producer id with an epoch.
package struct ProducerIdentity: Hashable, ByteCodable {
    package var id: Int64
    package var epoch: Int16

    package init(id: Int64, epoch: Int16) {
        self.id = id
        self.epoch = epoch
    }

    /// Reads an i64 id and an i16 epoch.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(id: try reader.integer(), epoch: try reader.integer())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(id)
        bytes.appendBigEndian(epoch)
    }
}

/// A random number that tells a transaction from the others of its producer.
package struct TransactionTicket: Hashable, ByteCodable {
    package var rawValue: UInt64

    package init(_ value: UInt64) { rawValue = value }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        rawValue = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(rawValue) }

    /// The ticket of a transaction whose beginning a log lacks; no coordinator issues it.
    package static let unknown = TransactionTicket(0)
}

/// One transaction, as its participants know it.
package struct TransactionIdentity: Hashable, ByteCodable {
    /// The largest encoded size in bytes.
    package static let sizeMax = 20 + TransactionalID.sizeMax

    package var id: TransactionalID
    package var producer: ProducerIdentity
    package var ticket: TransactionTicket

    package init(id: TransactionalID, producer: ProducerIdentity, ticket: TransactionTicket) {
        self.id = id
        self.producer = producer
        self.ticket = ticket
    }

    /// Reads the transactional id, the producer, and the u64 ticket.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            id: try TransactionalID(&reader), producer: try ProducerIdentity(&reader),
            ticket: TransactionTicket(try reader.integer()))
    }

    package func append(to bytes: inout [UInt8]) {
        id.append(to: &bytes)
        producer.append(to: &bytes)
        bytes.appendBigEndian(ticket.rawValue)
    }
}

extension BatchHeader {
    /// The producer's id and epoch.
    package var producer: ProducerIdentity {
        ProducerIdentity(id: producerID, epoch: producerEpoch)
    }
}
