// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A request to change the cluster's servers, or the properties of one server.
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
    /// Admits a store, which gets a server number; a known store keeps its number.
    ///
    /// The proposer refuses the name of a connected server. A new store takes over the replicas of
    /// `silent`, the silent server that has the name, which is drained from then on.
    case admit(store: StoreID, name: String, silent: UInt32?)
    /// Records a start of a server; a start from a restored copy of its store is refused.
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
    /// Removes servers that are lost for good, with all their replicas; unknown servers are ignored.
    case giveUp([UInt32])
    /// Sets or removes some throttles and keeps the others; needs ``ClusterState/settingsLevel``.
    case setThrottles([Throttle])
}

extension ServerChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case found = 16
        case admit = 17
        case start = 18
        case setMode = 19
        case remove = 20
        case takeProducerIDs = 21
        case filesAreGone = 22
        case raiseFeatureLevel = 23
        case giveUp = 24
        case setThrottles = 25
        case startWithListeners = 26
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .found:
            self = .found(store: try reader.read(), name: try reader.read())
        case .admit:
            let store = try reader.read(StoreID.self)
            let name = try reader.read(String.self)
            let silent = try reader.read(UInt32.self)
            self = .admit(store: store, name: name, silent: silent == 0 ? nil : silent)
        case .start:
            self = .start(try reader.read(), try reader.read())
        case .startWithListeners:
            let server = try reader.read(UInt32.self)
            var start = try reader.read(ServerStart.self)
            start.namedListeners = try reader.readNamedListeners()
            guard !start.namedListeners.isEmpty else { throw ByteReader.Malformed() }
            self = .start(server, start)
        case .setMode:
            self = .setMode(try reader.read(), try reader.read())
        case .remove:
            self = .remove(try reader.read())
        case .takeProducerIDs:
            self = .takeProducerIDs(try reader.read(), count: try reader.read())
        case .filesAreGone:
            self = .filesAreGone(try reader.read(), of: try reader.read())
        case .raiseFeatureLevel:
            self = .raiseFeatureLevel(to: try reader.read())
        case .giveUp:
            self = .giveUp(try reader.read())
        case .setThrottles:
            self = .setThrottles(try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .found(let store, let name):
            bytes.write(Kind.found)
            bytes.write(store)
            bytes.write(name)
        case .admit(let store, let name, let silent):
            bytes.write(Kind.admit)
            bytes.write(store)
            bytes.write(name)
            bytes.write(silent ?? 0)
        case .start(let server, let start) where start.namedListeners.isEmpty:
            bytes.write(Kind.start)
            bytes.write(server)
            bytes.write(start)
        case .start(let server, let start):
            bytes.write(Kind.startWithListeners)
            bytes.write(server)
            bytes.write(start)
            bytes.write(start.namedListeners)
        case .setMode(let server, let mode):
            bytes.write(Kind.setMode)
            bytes.write(server)
            bytes.write(mode)
        case .remove(let server):
            bytes.write(Kind.remove)
            bytes.write(server)
        case .takeProducerIDs(let server, let count):
            bytes.write(Kind.takeProducerIDs)
            bytes.write(server)
            bytes.write(count)
        case .filesAreGone(let server, let topics):
            bytes.write(Kind.filesAreGone)
            bytes.write(server)
            bytes.write(topics)
        case .raiseFeatureLevel(let level):
            bytes.write(Kind.raiseFeatureLevel)
            bytes.write(level)
        case .giveUp(let servers):
            bytes.write(Kind.giveUp)
            bytes.write(servers)
        case .setThrottles(let throttles):
            bytes.write(Kind.setThrottles)
            bytes.write(throttles)
        }
    }
}

/// All fields but the named listeners, which only some kinds of events have.
extension ServerStart: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            incarnation: try reader.read(), mark: try reader.read(),
            peersAddress: try reader.read(), grpcAddress: try reader.read(),
            kafkaAddress: try reader.read(), rack: try reader.read(), release: try reader.read(),
            featureLevel: try reader.read())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(incarnation)
        bytes.write(mark)
        bytes.write(peersAddress)
        bytes.write(grpcAddress)
        bytes.write(kafkaAddress)
        bytes.write(rack)
        bytes.write(release)
        bytes.write(featureLevel)
    }
}

extension ServerMode: ByteCodable {}
