// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// An entry of the metadata log: a fact, or a request that ``ClusterState`` decides.
///
/// ```
///  0  1  version = 1
///  1  1  kind: 1 created, 2 configured, 3 deleted, 4 partitions added, 5 producer ids reserved,
///        16… a change of servers, 32… a change of topics, 48 the whole state, 49 the same with
///        rules and users, 50 the same with initial terms, 51 the same with throttles and
///        numbers of voters, 52 the same with named listeners, 53 the same with group settings,
///        54 the same with schemas, 55 the same with restore points, 56 the same with mirrors,
///        64… a change of access,
///        80 a change of group settings, 96… a change of the schema registry, 112… of the bucket,
///        128… of mirrors
///  2 16  topic id, for kinds 1 to 4
/// 18  …  created: name, u32 partition count, settings
///        configured: settings
///        partitions added: u32 partition count, the new total
///  2  8  producer ids reserved: i64, the first id that is not reserved
///  2  …  the others: see ServerChange, TopicChange, AccessChange, GroupConfigChange,
///        SchemaChange, RemoteChange, MirrorChange and ClusterState+Bytes
/// ```
///
/// A text is a u16 length and UTF-8. Settings are a u16 count and as many pairs of texts, a name
/// and a value, for the settings that differ from the defaults, sorted by name. A list is a u32
/// count and as many elements.
///
/// Kinds 1, 4 and 5 are from clusters of one server, which checked them before it wrote them; the
/// partitions of such topics are on server 1.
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

    private static let version: UInt8 = 1

    /// The event's bytes.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = [Self.version]
        switch self {
        case .topicCreated(let id, let name, let partitionCount, let settings):
            bytes.append(1)
            bytes.appendID(id)
            bytes.appendText(name)
            bytes.appendBigEndian(UInt32(partitionCount))
            bytes.appendSettings(settings)
        case .topicConfigured(let id, let settings):
            bytes.append(2)
            bytes.appendID(id)
            bytes.appendSettings(settings)
        case .topicDeleted(let id):
            bytes.append(3)
            bytes.appendID(id)
        case .partitionsAdded(let id, let partitionCount):
            bytes.append(4)
            bytes.appendID(id)
            bytes.appendBigEndian(UInt32(partitionCount))
        case .producerIDsReserved(let end):
            bytes.append(5)
            bytes.appendBigEndian(end)
        case .server(let change): change.append(to: &bytes)
        case .topic(let change): change.append(to: &bytes)
        case .access(let change): change.append(to: &bytes)
        case .group(let change): change.append(to: &bytes)
        case .schema(let change): change.append(to: &bytes)
        case .remote(let change): change.append(to: &bytes)
        case .mirror(let change): change.append(to: &bytes)
        case .state(let state): state.append(to: &bytes)
        }
        return bytes
    }

    /// Decodes an event; `nil` if this version does not know it.
    public init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        do throws(ByteReader.Malformed) {
            guard try reader.integer(UInt8.self) == Self.version else { return nil }
            self = try Self.read(kind: try reader.integer(), &reader)
            try reader.expectEnd()
        } catch {
            return nil
        }
    }

    private static func read(
        kind: UInt8, _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> ClusterEvent {
        switch kind {
        case 1:
            let id = try reader.topicID()
            let name = try reader.text()
            let count = Int(try reader.integer(UInt32.self))
            return .topicCreated(
                id: id, name: name, partitionCount: count, settings: try reader.settings())
        case 2: return .topicConfigured(id: try reader.topicID(), settings: try reader.settings())
        case 3: return .topicDeleted(id: try reader.topicID())
        case 4:
            return .partitionsAdded(
                id: try reader.topicID(), partitionCount: Int(try reader.integer(UInt32.self)))
        case 5:
            let end = try reader.integer(Int64.self)
            guard end >= 0 else { throw ByteReader.Malformed() }
            return .producerIDsReserved(upTo: end)
        case ServerChange.kinds: return .server(try ServerChange(kind: kind, &reader))
        case TopicChange.kinds: return .topic(try TopicChange(kind: kind, &reader))
        case AccessChange.kinds: return .access(try AccessChange(kind: kind, &reader))
        case GroupConfigChange.kind: return .group(try GroupConfigChange(&reader))
        case SchemaChange.kinds: return .schema(try SchemaChange(kind: kind, &reader))
        case RemoteChange.kinds: return .remote(try RemoteChange(kind: kind, &reader))
        case MirrorChange.kinds: return .mirror(try MirrorChange(kind: kind, &reader))
        case ClusterState.kinds: return .state(try ClusterState(kind: kind, &reader))
        default: throw ByteReader.Malformed()
        }
    }
}

extension ClusterEvent {
    /// The id of a request, the same in each repetition; the key of the event's record.
    public struct RequestID: RawRepresentable, Hashable, Sendable {
        public var rawValue: UInt128

        /// An id of these 128 bits, which the asker draws at random.
        public init(rawValue: UInt128) {
            self.rawValue = rawValue
        }

        /// Reads the key of a record; `nil` if it does not have 16 bytes.
        public init?(_ key: [UInt8]) {
            guard key.count == 16 else { return nil }
            self.init(rawValue: key.reduce(0) { $0 << 8 | UInt128($1) })
        }

        /// The id as 16 bytes.
        public var bytes: [UInt8] {
            var bytes: [UInt8] = []
            bytes.appendBigEndian(rawValue)
            return bytes
        }
    }
}
