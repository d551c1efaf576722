// SPDX-License-Identifier: Apache-2.0

package import Records

/// A record of a dead-letter topic (KIP-1191), and the rules for sending its original back.
///
/// A dead letter names its original, and may have a copy of its key and value, but never its headers.
/// So the caller reads the original, asks ``record(original:retained:)`` what to send, and produces
/// that to ``partition`` of ``topic``. Any producer can write the headers of a dead letter, so the
/// caller shows the topic to the user, and reads and writes with the user's rights.
package struct DeadLetter: Sendable, Equatable {
    /// The header that names the share group for which a record was sent back.
    package static let groupHeader = "cordwood.redrive.group"
    /// The milliseconds by which a producer's clock may be ahead of the server's.
    private static let clockLeadMax: Int64 = 5000

    /// The reason why a dead letter cannot be sent back.
    package enum Obstacle: Error, Sendable, Equatable, CustomStringConvertible {
        case expired
        case notCommitted
        case replaced

        package var description: String {
            switch self {
            case .expired: "its record is gone, and the dead letter has no copy"
            case .notCommitted:
                "its record was compacted away, or its transaction has not committed"
            case .replaced:
                "the record at its offset is newer than the dead letter, which has no copy"
            }
        }
    }

    /// The topic, partition and offset of the original record.
    package let topic: String
    package let partition: Int
    package let offset: Offset
    /// The share group that has given the record up.
    package let group: String
    private let letter: Record

    /// Reads the headers of a record; `nil` if it is not a dead letter.
    package init?(_ letter: Record) {
        func text(_ field: String) -> String? {
            letter.headers.last { $0.name == "__dlq.errors.\(field)" }?.value
                .map { String(decoding: $0, as: UTF8.self) }
        }
        guard let topic = text("topic"), let group = text("group"),
            let partition = text("partition").flatMap({ Int32($0) }), partition >= 0,
            let offset = text("offset").flatMap({ Int64($0) }), offset >= 0, offset < .max
        else { return nil }
        self.topic = topic
        self.partition = Int(partition)
        self.offset = Offset(offset)
        self.group = group
        self.letter = letter
    }

    /// Returns the record to send back: the original with its headers, or else the copy.
    ///
    /// The record has no timestamp, so that retention counts from the time when it is sent.
    ///
    /// - Parameters:
    ///   - original: The record at ``offset`` for a reader of committed records; `nil` if there is none.
    ///   - retained: The offsets of the partition, those of open transactions included.
    package func record(original: Record?, retained: Range<Offset>) throws(Obstacle) -> Record {
        if let original, isLetter(of: original) { return marked(original, original.headers) }
        // The copy would commit an aborted record, or replace the newer value of a key.
        if original == nil, retained.contains(offset) { throw .notCommitted }
        guard hasCopy else { throw original == nil ? .expired : .replaced }
        return marked(letter, [])
    }

    private var hasCopy: Bool { letter.key != nil || letter.value != nil }

    /// Whether a record is the original, and not one at its offset in a topic that was created again.
    private func isLetter(of record: Record) -> Bool {
        guard hasCopy else {
            return record.timestamp <= letter.timestamp.advanced(by: Self.clockLeadMax)
        }
        return record.key == letter.key && record.value == letter.value
    }

    private func marked(_ record: Record, _ headers: [Record.Header]) -> Record {
        let mark = Record.Header(Self.groupHeader, Array(group.utf8))
        return Record(
            key: record.key, value: record.value,
            headers: headers.filter { $0.name != Self.groupHeader } + [mark], timestamp: .none)
    }
}
