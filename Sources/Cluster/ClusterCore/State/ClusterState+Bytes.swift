// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The bytes of a snapshot.
///
/// ```
///  at size field
///   2   8  revision
///  10  16  id of the cluster, 0 before it was founded
///  26   4  highest server number
///  30   2  feature level
///  32   8  end of the reserved producer ids
///  40   …  defaults of topics: settings
///       …  list of servers: u32 number, u128 store, text name, u8 mode, i64 first and end of the
///          producer ids, u8 1 and the start as in ServerChange, or 0 without a start
///       …  list of topics: id, text name, settings, list of placements: u32 assignment number,
///          list of replicas: u32 server, u32 assignment number, u8 role; for assignments from 2
///          on, u32 last settled assignment and the replica set with which the group began
///       …  list of deletions: topic id, list of u32 servers
///       …  list of answers: u128 request id, outcome
///       …  from kind 49 on: u64 version of access, u8 mode, list of rules, list of users: text name,
///          credentials; u8 0, or 32 and the secret; list of refused keys; list of quotas; each as in
///          AccessChange
///       …  from kind 50 on: u64 term floor; for each topic, in the order above, u64 initial term
///       …  from kind 51 on: list of throttles; for each partition, in the order above, u8 its own
///          number of voters, or 0
///       …  from kind 52 on: for each server with a start, in the order above, its list of named listeners
///       …  from kind 53 on: list of consumer groups: text id, settings
///       …  from kind 54 on: the schema registry, as in RegistryState
///       …  from kind 55 on: the bucket, as in RemoteState
///       …  from kind 56 on: i64 first producer id that may be given, list of mirrors; for each topic, in
///          the order above, u8 1 and the mirrored topic, or 0
/// ```
///
/// A state with other fields needs another kind of event.
extension ClusterState {
    static let kinds = plainKind...mirrorsKind
    private static let plainKind: UInt8 = 48
    /// The kind with rules or users, which releases before feature level 3 cannot read.
    private static let accessKind: UInt8 = 49
    /// The kind with initial terms, which releases before feature level 4 cannot read.
    private static let termsKind: UInt8 = 50
    /// The kind with throttles and numbers of voters, which releases before feature level 5 cannot read.
    private static let settingsKind: UInt8 = 51
    /// The kind with named listeners, which releases before feature level 7 cannot read.
    private static let listenersKind: UInt8 = 52
    /// The kind with group settings, which releases before feature level 8 cannot read.
    private static let groupsKind: UInt8 = 53
    /// The kind with schemas, which releases before feature level 10 cannot read.
    private static let schemasKind: UInt8 = 54
    /// The kind with a bucket, which releases before feature level 13 cannot read.
    private static let remoteKind: UInt8 = 55
    /// The kind with mirrors, which releases before feature level 14 cannot read.
    private static let mirrorsKind: UInt8 = 56

    /// The oldest kind that can hold the state.
    private var kind: UInt8 {
        if !mirrors.isEmpty || producerIDsStart > 0 { return Self.mirrorsKind }
        if remote != RemoteState() { return Self.remoteKind }
        if !registry.isPristine { return Self.schemasKind }
        if !groupConfigs.isEmpty { return Self.groupsKind }
        if servers.contains(where: { $0.start?.namedListeners.isEmpty == false }) {
            return Self.listenersKind
        }
        let hasCounts = topics.contains { $0.placements.contains { $0.voterCount != nil } }
        if hasCounts || !throttles.isEmpty { return Self.settingsKind }
        if termFloor > 0 || topics.contains(where: { $0.initialTerm > 0 }) { return Self.termsKind }
        return access == AccessState() ? Self.plainKind : Self.accessKind
    }

    func append(to bytes: inout [UInt8]) {
        let kind = kind
        bytes.append(kind)
        bytes.appendBigEndian(revision)
        bytes.appendBigEndian(clusterID?.rawValue ?? 0)
        bytes.appendBigEndian(lastServer)
        bytes.appendBigEndian(featureLevel)
        bytes.appendBigEndian(producerIDsEnd)
        bytes.appendSettings(topicDefaults)
        bytes.appendList(servers) { $0.append(to: &$1) }
        bytes.appendList(topics) { topic, bytes in
            bytes.appendID(topic.id)
            bytes.appendText(topic.name)
            bytes.appendSettings(topic.overrides)
            bytes.appendList(topic.placements) { $0.append(to: &$1) }
        }
        bytes.appendList(deletions) { deletion, bytes in
            bytes.appendID(deletion.id)
            bytes.appendList(deletion.unconfirmed) { $1.appendBigEndian($0) }
        }
        bytes.appendList(answers) { answer, bytes in
            bytes.appendBigEndian(answer.request.rawValue)
            answer.outcome.append(to: &bytes)
        }
        if kind >= Self.accessKind { access.append(to: &bytes) }
        if kind >= Self.termsKind {
            bytes.appendBigEndian(termFloor)
            for topic in topics { bytes.appendBigEndian(topic.initialTerm) }
        }
        if kind >= Self.settingsKind {
            bytes.appendList(throttles) { $0.append(to: &$1) }
            for topic in topics { bytes += topic.placements.map { UInt8($0.voterCount ?? 0) } }
        }
        if kind >= Self.listenersKind {
            for start in servers.compactMap(\.start) {
                bytes.appendList(start.namedListeners) { $0.append(to: &$1) }
            }
        }
        if kind >= Self.groupsKind { groupConfigs.append(to: &bytes) }
        if kind >= Self.schemasKind { registry.append(to: &bytes) }
        if kind >= Self.remoteKind { remote.append(to: &bytes) }
        guard kind >= Self.mirrorsKind else { return }
        bytes.appendBigEndian(producerIDsStart)
        bytes.appendList(mirrors) { $0.append(to: &$1) }
        for topic in topics {
            bytes.append(topic.mirror == nil ? 0 : 1)
            topic.mirror?.append(to: &bytes)
        }
    }

    /// Reads a snapshot; refuses a state that no sequence of events leads to.
    init(kind: UInt8, _ reader: inout ByteReader) throws(ByteReader.Malformed) {
        revision = try reader.integer()
        let founder = try reader.storeID()
        lastServer = try reader.integer()
        clusterID = lastServer == 0 ? nil : founder
        featureLevel = try reader.integer()
        producerIDsEnd = try reader.integer()
        topicDefaults = try reader.settings()
        servers = try reader.list { reader throws(ByteReader.Malformed) in try Server(&reader) }
        topics = try reader.list { reader throws(ByteReader.Malformed) in
            let id = try reader.topicID()
            let name = try reader.text()
            let overrides = try reader.settings()
            let placements = try reader.list { reader throws(ByteReader.Malformed) in
                try Placement(&reader)
            }
            return Topic(id: id, name: name, placements: placements, overrides: overrides)
        }
        deletions = try reader.list { reader throws(ByteReader.Malformed) in
            Deletion(id: try reader.topicID(), unconfirmed: try reader.servers())
        }
        answers = try reader.list { reader throws(ByteReader.Malformed) in
            Answer(
                request: ClusterEvent.RequestID(rawValue: try reader.integer()),
                outcome: try ClusterOutcome(&reader))
        }
        if kind >= Self.accessKind { access = try AccessState(&reader) }
        if kind >= Self.termsKind {
            termFloor = try reader.integer()
            for index in topics.indices { topics[index].initialTerm = try reader.integer() }
        }
        if kind >= Self.settingsKind { try readSettings(&reader) }
        if kind >= Self.listenersKind {
            for index in servers.indices where servers[index].start != nil {
                servers[index].start?.namedListeners = try reader.namedListeners()
            }
        }
        if kind >= Self.groupsKind { groupConfigs = try GroupConfigs(&reader) }
        if kind >= Self.schemasKind { registry = try RegistryState(&reader) }
        if kind >= Self.remoteKind { remote = try RemoteState(&reader) }
        if kind >= Self.mirrorsKind { try readMirrors(&reader) }
        guard flaw == nil else { throw ByteReader.Malformed() }
    }

    private mutating func readMirrors(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (producerIDsStart, mirrors) = (try reader.integer(), try reader.list(of: Mirror.init))
        for index in topics.indices where try reader.flag() {
            topics[index].mirror = try MirroredTopic(&reader)
        }
    }

    private mutating func readSettings(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        throttles = try reader.throttles()
        for index in topics.indices {
            for number in topics[index].placements.indices {
                let count = Int(try reader.integer(UInt8.self))
                topics[index].placements[number].voterCount = count == 0 ? nil : count
            }
        }
    }
}

extension ClusterState.Server {
    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(number)
        bytes.appendBigEndian(store.rawValue)
        bytes.appendText(name)
        bytes.append(mode.rawValue)
        bytes.appendBigEndian(producerIDs.lowerBound)
        bytes.appendBigEndian(producerIDs.upperBound)
        bytes.append(start == nil ? 0 : 1)
        start?.append(to: &bytes)
    }

    fileprivate init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        number = try reader.integer()
        store = try reader.storeID()
        name = try reader.text()
        mode = try ServerMode(&reader)
        let first = try reader.integer(Int64.self)
        let end = try reader.integer(Int64.self)
        guard 0 <= first, first <= end else { throw ByteReader.Malformed() }
        producerIDs = first..<end
        switch try reader.integer(UInt8.self) {
        case 0: start = nil
        case 1: start = try ServerStart(&reader)
        default: throw ByteReader.Malformed()
        }
    }
}

extension Placement {
    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(assignment)
        bytes.appendList(replicas) { replica, bytes in
            bytes.appendBigEndian(replica.server)
            bytes.appendBigEndian(replica.assignment)
            bytes.append(replica.role.rawValue)
        }
        guard assignment > 1 else { return }
        bytes.appendBigEndian(settled)
        first.append(to: &bytes)
    }

    fileprivate init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let assignment = try reader.integer(UInt32.self)
        let replicas = try reader.list { reader throws(ByteReader.Malformed) in
            let server = try reader.integer(UInt32.self)
            let assignment = try reader.integer(UInt32.self)
            guard let role = Role(rawValue: try reader.integer()) else {
                throw ByteReader.Malformed()
            }
            return Replica(server: server, assignment: assignment, role: role)
        }
        let isFirst = assignment <= 1
        self.init(
            assignment: assignment, replicas: replicas,
            settled: isFirst ? 1 : try reader.integer(),
            origin: isFirst ? nil : try ReplicaSet(&reader))
    }
}
