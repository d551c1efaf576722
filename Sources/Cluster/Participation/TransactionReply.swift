// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Records

/// The reply to a ``TransactionCall``, or to a request of a producer.
package enum TransactionReply: Hashable, Sendable {
    case done
    /// An `end` has found its transaction open, and has closed it.
    case closed
    case granted(TransactionTicket)
    /// The id and the epoch with which the producer goes on.
    case producer(ProducerIdentity)
    case refused(TransactionError)

    /// The error; `nil` after a success.
    package var error: TransactionError? {
        if case .refused(let error) = self { error } else { nil }
    }

    /// Reads a kind from 1 to 5, and its field.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.integer(UInt8.self) {
        case 1: self = .done
        case 2: self = .closed
        case 3: self = .granted(TransactionTicket(try reader.integer()))
        case 4: self = .producer(try ProducerIdentity(&reader))
        // An error of a later release is worth another attempt.
        case 5: self = .refused(TransactionError(rawValue: try reader.integer()) ?? .unavailable)
        default: throw ByteReader.Malformed()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .done: bytes.append(1)
        case .closed: bytes.append(2)
        case .granted(let ticket):
            bytes.append(3)
            bytes.appendBigEndian(ticket.rawValue)
        case .producer(let producer):
            bytes.append(4)
            producer.append(to: &bytes)
        case .refused(let error): bytes += [5, error.rawValue]
        }
    }
}

/// The reason why a step of a transaction is refused; servers exchange the raw values.
package enum TransactionError: UInt8, Error, Sendable {
    /// The receiver cannot be reached or cannot store the step, whose outcome is unknown.
    case unavailable = 1
    /// Another server coordinates the transactional id.
    case notCoordinator = 2
    /// The coordinator is still reading its log.
    case loading = 3
    /// The previous transaction is still ending.
    case concurrent = 4
    /// A later instance of the producer, a timeout or an operator has raised the epoch.
    case fenced = 5
    /// The transactional id is not known, or has another producer id or another transaction.
    case unknownProducer = 6
    /// The step does not fit the transaction's state.
    case invalidState = 7
    case invalidTimeout = 8
    case tooManyIDs = 9
    case tooManyParticipants = 10
    /// The request came on a connection that may have delayed it past the end of its transaction.
    case staleConnection = 11

    /// Whether the same step may succeed later.
    package var isRetriable: Bool {
        [.unavailable, .notCoordinator, .loading, .concurrent].contains(self)
    }
}
