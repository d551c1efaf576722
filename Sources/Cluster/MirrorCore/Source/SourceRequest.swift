// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import KafkaProtocol

/// The address of a broker of a source cluster.
package struct SourceAddress: Sendable, Hashable, Comparable, CustomStringConvertible {
    package var host: String
    package var port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    package var description: String { HostPort.text(host, port) }

    package static func < (left: Self, right: Self) -> Bool {
        (left.host, left.port) < (right.host, right.port)
    }
}

/// A read-only Kafka request to a source.
package struct SourceRequest: Sendable {
    /// The requests that share a connection to a broker, which answers them one at a time.
    package enum Lane: Sendable {
        /// The fetches of the mirror, which wait for new records.
        case copying
        /// The mirror's fetches of committed records, which must not wait behind the other fetches.
        case copyingCommitted
        /// The fetches of `mirror verify`.
        case verifying
        case other
    }

    /// The broker to send the request to; `nil` for any of the bootstrap servers.
    package var address: SourceAddress?
    package var key: ApiKey
    /// The acceptable versions of the request.
    ///
    /// The request is sent in the highest of these versions that the broker supports.
    package var versions: ClosedRange<Int16>
    package var message: any KafkaMessage
    package var lane: Lane

    package init(
        _ message: any KafkaMessage, _ key: ApiKey, _ versions: ClosedRange<Int16>,
        to address: SourceAddress?
    ) {
        self.message = message
        self.key = key
        self.versions = versions
        self.address = address
        lane = key == .fetch ? .copying : .other
    }

    /// The largest batch that a mirror copies, in bytes.
    package static let batchSizeMax = 64 << 20

    /// The largest response that is accepted, in bytes.
    package var responseSizeMax: Int { key == .fetch ? Self.batchSizeMax + (1 << 20) : 32 << 20 }
}

/// The response to a ``SourceRequest``.
package struct SourceResponse: Sendable {
    package var version: Int16
    /// The message, without its header.
    package var bytes: [UInt8]
    /// The response's reservation in the server's memory budget.
    ///
    /// It is twice the response's size, because batches are copied out of the response.
    package var memoryReservation: (any Sendable)?

    package init(version: Int16, bytes: [UInt8], memoryReservation: (any Sendable)? = nil) {
        self.version = version
        self.bytes = bytes
        self.memoryReservation = memoryReservation
    }
}
