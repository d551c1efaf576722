// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A request to change the cluster's servers, or what belongs to one of them.
///
/// ```
/// kind content
///  16  found: u128 store, text name
///  17  admit: u128 store, text name, u32 silent server of that name, 0 for none
///  18  start: u32 server, u64 incarnation, u64 mark, texts: address for peers, for gRPC and for
///      Kafka, rack, release; u16 feature level
///  19  mode: u32 server, u8 mode
///  20  remove: u32 server
///  21  take producer ids: u32 server, u32 count
///  22  files are gone: u32 server, list of topic ids
///  23  raise the feature level: u16 level
///  24  give up: list of u32 servers
///  25  set throttles: list of throttles, see Throttle
///  26  start with named listeners: as 18, then a list of 1 to 8 pairs of texts: name, address
/// ```
public enum ServerChange: Sendable, Equatable {
    /// Founds the cluster, which gets the id of this store, with the store's server as number 1.
    case found(store: StoreID, name: String)
    /// Admits a store, which gets a server number; a known store keeps its own.
    ///
    /// The asker has refused names of connected servers. A new store takes over the replicas of
    /// `silent`, the silent server that has the name, which is drained from then on.
    case admit(store: StoreID, name: String, silent: UInt32?)
    /// Records a start; that of a restored copy of a store is refused.
    case start(UInt32, ServerStart)
    /// Sets whether a server takes new replicas.
    case setMode(UInt32, ServerMode)
    /// Removes a server that has no replicas any more.
    case remove(UInt32)
    /// Takes a block of producer ids that no other server gets.
    case takeProducerIDs(UInt32, count: UInt32)
    /// Confirms that a server has no files of these deleted topics any more.
    case filesAreGone(UInt32, of: [TopicID])
    /// Raises the feature level, once every server knows it.
    case raiseFeatureLevel(to: UInt16)
    /// Removes servers that are lost for good, with all their replicas; unknown ones are ignored.
    case giveUp([UInt32])
    /// Sets or removes some throttles and keeps the others; needs ``ClusterState/settingsLevel``.
    case setThrottles([Throttle])

    static let kinds: ClosedRange<UInt8> = 16...26

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .found(let store, let name):
            bytes.append(16)
            bytes.appendBigEndian(store.rawValue)
            bytes.appendText(name)
        case .admit(let store, let name, let silent):
            bytes.append(17)
            bytes.appendBigEndian(store.rawValue)
            bytes.appendText(name)
            bytes.appendBigEndian(silent ?? 0)
        case .start(let server, let start):
            bytes.append(start.namedListeners.isEmpty ? 18 : 26)
            bytes.appendBigEndian(server)
            start.append(to: &bytes)
            if !start.namedListeners.isEmpty {
                bytes.appendList(start.namedListeners) { $0.append(to: &$1) }
            }
        case .setMode(let server, let mode):
            bytes.append(19)
            bytes.appendBigEndian(server)
            bytes.append(mode.rawValue)
        case .remove(let server):
            bytes.append(20)
            bytes.appendBigEndian(server)
        case .takeProducerIDs(let server, let count):
            bytes.append(21)
            bytes.appendBigEndian(server)
            bytes.appendBigEndian(count)
        case .filesAreGone(let server, let topics):
            bytes.append(22)
            bytes.appendBigEndian(server)
            bytes.appendList(topics) { $1.appendID($0) }
        case .raiseFeatureLevel(let level):
            bytes.append(23)
            bytes.appendBigEndian(level)
        case .giveUp(let servers):
            bytes.append(24)
            bytes.appendList(servers) { $1.appendBigEndian($0) }
        case .setThrottles(let throttles):
            bytes.append(25)
            bytes.appendList(throttles) { $0.append(to: &$1) }
        }
    }

    init(kind: UInt8, _ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch kind {
        case 16: self = .found(store: try reader.storeID(), name: try reader.text())
        case 17:
            let store = try reader.storeID()
            let name = try reader.text()
            let silent = try reader.integer(UInt32.self)
            self = .admit(store: store, name: name, silent: silent == 0 ? nil : silent)
        case 18: self = .start(try reader.integer(), try ServerStart(&reader))
        case 19: self = .setMode(try reader.integer(), try ServerMode(&reader))
        case 20: self = .remove(try reader.integer())
        case 21: self = .takeProducerIDs(try reader.integer(), count: try reader.integer())
        case 22:
            self = .filesAreGone(
                try reader.integer(),
                of: try reader.list { reader throws(ByteReader.Malformed) in
                    try reader.topicID()
                })
        case 23: self = .raiseFeatureLevel(to: try reader.integer())
        case 24: self = .giveUp(try reader.servers())
        case 25: self = .setThrottles(try reader.throttles())
        case 26:
            let server = try reader.integer(UInt32.self)
            var start = try ServerStart(&reader)
            start.namedListeners = try reader.namedListeners()
            guard !start.namedListeners.isEmpty else { throw ByteReader.Malformed() }
            self = .start(server, start)
        default: throw ByteReader.Malformed()
        }
    }
}

extension ServerStart {
    /// Appends all fields but the named listeners, which only some kinds of events have.
    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(incarnation)
        bytes.appendBigEndian(mark)
        for text in [peersAddress, grpcAddress, kafkaAddress, rack, release] {
            bytes.appendText(text)
        }
        bytes.appendBigEndian(featureLevel)
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            incarnation: try reader.integer(), mark: try reader.integer(),
            peersAddress: try reader.text(), grpcAddress: try reader.text(),
            kafkaAddress: try reader.text(), rack: try reader.text(), release: try reader.text(),
            featureLevel: try reader.integer())
    }
}

extension ServerMode {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        guard let mode = ServerMode(rawValue: try reader.integer()) else {
            throw ByteReader.Malformed()
        }
        self = mode
    }
}
