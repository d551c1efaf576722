// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import KafkaProtocol

/// A broker of a source.
package struct SourceAddress: Sendable, Hashable, Comparable, CustomStringConvertible {
    package var host: String
    package var port: Int

    package init(host: String, port: Int) { (self.host, self.port) = (host, port) }

    package var description: String { HostPort.text(host, port) }

    package static func < (left: Self, right: Self) -> Bool {
        (left.host, left.port) < (right.host, right.port)
    }
}

/// A request to a source; none changes anything there.
package struct SourceRequest: Sendable {
    /// `nil` for any of the bootstrap servers.
    package var address: SourceAddress?
    package var key: ApiKey
    /// The request is sent in the highest of these that the broker supports.
    package var versions: ClosedRange<Int16>
    package var message: any KafkaMessage

    package init(
        _ message: any KafkaMessage, _ key: ApiKey, _ versions: ClosedRange<Int16>,
        to address: SourceAddress?
    ) {
        (self.message, self.key, self.versions, self.address) = (message, key, versions, address)
    }

    /// The largest batch that a mirror copies, in bytes.
    package static let batchSizeMax = 64 << 20

    /// The largest response, in bytes.
    package var responseSizeMax: Int { key == .fetch ? Self.batchSizeMax + (1 << 20) : 32 << 20 }
}

/// The response to a ``SourceRequest``.
package struct SourceResponse: Sendable {
    package var version: Int16
    /// The message, without its header.
    package var bytes: [UInt8]
    /// Counts twice the bytes in the server's memory as long as it lives: batches are copied out of them.
    package var claim: (any Sendable)?

    package init(version: Int16, bytes: [UInt8], claim: (any Sendable)? = nil) {
        (self.version, self.bytes, self.claim) = (version, bytes, claim)
    }
}
