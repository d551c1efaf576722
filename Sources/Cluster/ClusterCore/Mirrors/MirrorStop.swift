// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The reason why a partition copies no more records until an operator decides.
package struct MirrorStop: Sendable, Equatable {
    package enum Kind: UInt8, Sendable {
        /// The source no longer has the history that was copied.
        case diverged
        /// The source may have purged tombstones or markers that were not copied.
        case stale
        /// The source has deleted records that were not copied.
        case overtaken
    }

    /// The stored time of acceptance that stands for ``awaitsComparison``.
    private static let mirrorAcceptTime: Int64 = 0

    /// `nil` for all partitions.
    package var partition: UInt32?
    package var kind: Kind
    /// The partition's end.
    package var offset: Int64
    package var hasOpenTransaction: Bool
    package var reason: String
    /// When an operator has accepted the loss, in milliseconds since 1970.
    package internal(set) var acceptTime: Int64?

    package init(
        _ kind: Kind, of partition: UInt32?, at offset: Int64 = 0, hasOpenTransaction: Bool = false,
        _ reason: String
    ) {
        self.kind = kind
        self.partition = partition
        self.offset = offset
        self.hasOpenTransaction = hasOpenTransaction
        self.reason = reason.shortened
    }

    /// Whether the partition still waits for an operator.
    package var holds: Bool { acceptTime == nil }

    /// Whether the mirror has continued without an operator, and leaves the verdict to the promotion.
    package var awaitsComparison: Bool { acceptTime == Self.mirrorAcceptTime }

    /// The same stop, as a mere record that the partition may lack tombstones.
    package func awaitingComparison() -> MirrorStop {
        var stop = self
        stop.acceptTime = Self.mirrorAcceptTime
        return stop
    }

    /// Whether the partition can continue: after a gap, a later marker would decide an open transaction.
    package var isAcceptable: Bool { kind != .diverged && !hasOpenTransaction }
}

extension MirrorStop.Kind: ByteCodable {}

/// An i32 partition or -1, a u8 kind, an i64 offset, u8 1 for an open transaction, a text reason, and
/// the i64 time of the acceptance: -1 for none, and 0 if the stop awaits a comparison.
extension MirrorStop: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        partition = UInt32(exactly: try reader.read(Int32.self))
        kind = try reader.read()
        offset = try reader.read()
        hasOpenTransaction = try reader.read()
        reason = try reader.read()
        let time = try reader.read(Int64.self)
        acceptTime = time < 0 ? nil : time
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(Int32(bitPattern: partition ?? .max))
        bytes.write(kind)
        bytes.write(offset)
        bytes.write(hasOpenTransaction)
        bytes.write(reason)
        bytes.write(acceptTime ?? -1)
    }
}
