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
}

/// The kind, and the case's field.
extension TransactionReply: ByteCodable {
    private enum Kind: UInt8, ByteCodable {
        case done = 1
        case closed = 2
        case granted = 3
        case producer = 4
        case refused = 5
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .done:
            self = .done
        case .closed:
            self = .closed
        case .granted:
            self = .granted(try reader.read())
        case .producer:
            self = .producer(try reader.read())
        case .refused:
            // An error of a later release is worth another attempt.
            self = .refused(TransactionError(rawValue: try reader.read()) ?? .unavailable)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .done:
            bytes.write(Kind.done)
        case .closed:
            bytes.write(Kind.closed)
        case .granted(let ticket):
            bytes.write(Kind.granted)
            bytes.write(ticket)
        case .producer(let producer):
            bytes.write(Kind.producer)
            bytes.write(producer)
        case .refused(let error):
            bytes.write(Kind.refused)
            bytes.write(error.rawValue)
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
