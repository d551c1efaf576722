// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// An entry of the metadata log: a fact, or a request that ``ClusterState`` decides.
///
/// ```
///  0  1  version = 1
///  1  1  kind: 1 created, 2 configured, 3 deleted, 4 partitions added, 5 producer ids reserved
///  2 16  topic id, for kinds 1 to 4
/// 18  …  created: name, u32 partition count, settings
///        configured: settings
///        partitions added: u32 partition count, the new total
///  2  8  producer ids reserved: i64, the first id that is not reserved
/// ```
///
/// The other kinds belong to families, each of which has its own `Kind` and describes its fields:
///
/// ```
///  16…  ServerChange     64…  AccessChange        112…  RemoteChange
///  32…  TopicChange      80   GroupConfigChange   128…  MirrorChange
///  48…  ClusterState     96…  SchemaChange
/// ```
///
/// A text is a u16 length and UTF-8. Settings are a u16 count and as many pairs of texts, a name
/// and a value, for the settings that differ from the defaults, sorted by name. A list is a u32
/// count and as many elements.
///
/// Only a standalone server writes kinds 1, 4 and 5, and validates them first. The partitions that
/// these events create are on server 1.
public enum ClusterEvent: Sendable, Equatable {
    case topicCreated(id: TopicID, name: String, partitionCount: Int, settings: [TopicOverride])
    case topicConfigured(id: TopicID, settings: [TopicOverride])
    case topicDeleted(id: TopicID)
    /// A topic got more partitions; the count is the new total.
    case partitionsAdded(id: TopicID, partitionCount: Int)
    /// All producer ids below this one are reserved.
    case producerIDsReserved(upTo: Int64)
    case server(ServerChange)
    case topic(TopicChange)
    case access(AccessChange)
    case group(GroupConfigChange)
    case schema(SchemaChange)
    case remote(RemoteChange)
    case mirror(MirrorChange)
    /// A snapshot: the result of all earlier entries, which the log then no longer needs.
    case state(ClusterState)

    /// The event's bytes.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Decodes an event; `nil` if it is malformed, or if this release does not know its kind.
    public init?(_ bytes: [UInt8]) { self.init(decoding: bytes) }
}

extension ClusterEvent: ByteCodable {
    /// The kinds that belong to no family.
    private enum Kind: UInt8, ByteCodable {
        case topicCreated = 1
        case topicConfigured = 2
        case topicDeleted = 3
        case partitionsAdded = 4
        case producerIDsReserved = 5
    }

    private static let version: UInt8 = 1

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        try reader.expect(Self.version)
        if reader.isNext(ServerChange.Kind.self) {
            self = .server(try reader.read())
        } else if reader.isNext(TopicChange.Kind.self) {
            self = .topic(try reader.read())
        } else if reader.isNext(AccessChange.Kind.self) {
            self = .access(try reader.read())
        } else if reader.isNext(GroupConfigChange.Kind.self) {
            self = .group(try reader.read())
        } else if reader.isNext(SchemaChange.Kind.self) {
            self = .schema(try reader.read())
        } else if reader.isNext(RemoteChange.Kind.self) {
            self = .remote(try reader.read())
        } else if reader.isNext(MirrorChange.Kind.self) {
            self = .mirror(try reader.read())
        } else if reader.isNext(ClusterState.Kind.self) {
            self = .state(try reader.read())
        } else {
            try self.init(reader.read(Kind.self), &reader)
        }
    }

    private init(_ kind: Kind, _ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch kind {
        case .topicCreated:
            self = .topicCreated(
                id: try reader.read(), name: try reader.read(),
                partitionCount: Int(try reader.read(UInt32.self)),
                settings: try reader.readSettings())
        case .topicConfigured:
            self = .topicConfigured(id: try reader.read(), settings: try reader.readSettings())
        case .topicDeleted:
            self = .topicDeleted(id: try reader.read())
        case .partitionsAdded:
            self = .partitionsAdded(
                id: try reader.read(), partitionCount: Int(try reader.read(UInt32.self)))
        case .producerIDsReserved:
            self = .producerIDsReserved(upTo: try reader.readNonNegative(Int64.self))
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(Self.version)
        switch self {
        case .topicCreated(let id, let name, let partitionCount, let settings):
            bytes.write(Kind.topicCreated)
            bytes.write(id)
            bytes.write(name)
            bytes.write(UInt32(partitionCount))
            bytes.write(settings: settings)
        case .topicConfigured(let id, let settings):
            bytes.write(Kind.topicConfigured)
            bytes.write(id)
            bytes.write(settings: settings)
        case .topicDeleted(let id):
            bytes.write(Kind.topicDeleted)
            bytes.write(id)
        case .partitionsAdded(let id, let partitionCount):
            bytes.write(Kind.partitionsAdded)
            bytes.write(id)
            bytes.write(UInt32(partitionCount))
        case .producerIDsReserved(let end):
            bytes.write(Kind.producerIDsReserved)
            bytes.write(end)
        case .server(let change): bytes.write(change)
        case .topic(let change): bytes.write(change)
        case .access(let change): bytes.write(change)
        case .group(let change): bytes.write(change)
        case .schema(let change): bytes.write(change)
        case .remote(let change): bytes.write(change)
        case .mirror(let change): bytes.write(change)
        case .state(let state): bytes.write(state)
        }
    }
}

extension ClusterEvent {
    /// The id of a request, the same in each repetition; the key of the event's record.
    public struct RequestID: RawRepresentable, Hashable, Sendable {
        public var rawValue: UInt128

        /// An id of these 128 bits, which the proposer draws at random.
        public init(rawValue: UInt128) {
            self.rawValue = rawValue
        }

        /// Reads the key of a record; `nil` if it does not have 16 bytes.
        public init?(_ key: [UInt8]) { self.init(decoding: key) }

        /// The id as 16 bytes.
        public var bytes: [UInt8] { encoded }
    }
}

extension ClusterEvent.RequestID: ByteCodable {}
