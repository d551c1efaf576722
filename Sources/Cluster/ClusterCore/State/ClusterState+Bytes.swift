// SPDX-License-Identifier: Apache-2.0

package import Bytes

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
///       …  from kind 57 on: list of deleted copies
/// ```
///
/// A state with other fields needs another kind of event.
extension ClusterState: ByteCodable {
    /// The kinds of snapshots, each named for the section that it adds to the kind before it.
    enum Kind: UInt8, Comparable, ByteCodable {
        case plain = 48
        /// Rules, users, refused keys and quotas; needs feature level 3.
        case access = 49
        /// The term floor and initial terms; needs feature level 4.
        case terms = 50
        /// Throttles and numbers of voters; needs feature level 5.
        case throttles = 51
        /// Named listeners; needs feature level 7.
        case listeners = 52
        /// Group settings; needs feature level 8.
        case groups = 53
        /// The schema registry; needs feature level 10.
        case schemas = 54
        /// The bucket; needs feature level 13.
        case bucket = 55
        /// Mirrors; needs feature level 14.
        case mirrors = 56
        /// Deleted copies; needs feature level 15.
        case deletedCopies = 57

        static func < (left: Kind, right: Kind) -> Bool { left.rawValue < right.rawValue }
    }

    /// The oldest kind that can hold the state.
    private var kind: Kind {
        if !deletedCopies.isEmpty { return .deletedCopies }
        if !mirrors.isEmpty || producerIDsStart > 0 { return .mirrors }
        if remote != RemoteState() { return .bucket }
        if !registry.isPristine { return .schemas }
        if !groupConfigs.isEmpty { return .groups }
        if servers.contains(where: { $0.start?.namedListeners.isEmpty == false }) {
            return .listeners
        }
        let hasVoterCounts = topics.contains { $0.placements.contains { $0.voterCount != nil } }
        if hasVoterCounts || !throttles.isEmpty { return .throttles }
        if termFloor > 0 || topics.contains(where: { $0.initialTerm > 0 }) { return .terms }
        return access == AccessState() ? .plain : .access
    }

    /// Reads a snapshot; refuses a state that no sequence of events leads to.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let kind = try reader.read(Kind.self)
        revision = try reader.read()
        let founder = try reader.read(StoreID.self)
        lastServer = try reader.read()
        clusterID = lastServer == 0 ? nil : founder
        featureLevel = try reader.read()
        producerIDsEnd = try reader.read()
        topicDefaults = try reader.readSettings()
        servers = try reader.read()
        topics = try reader.read()
        deletions = try reader.read()
        answers = try reader.read()
        if kind >= .access { access = try reader.read() }
        if kind >= .terms { try readTerms(from: &reader) }
        if kind >= .throttles { try readThrottles(from: &reader) }
        if kind >= .listeners { try readListeners(from: &reader) }
        if kind >= .groups { groupConfigs = try reader.read() }
        if kind >= .schemas { registry = try reader.read() }
        if kind >= .bucket { remote = try reader.read() }
        if kind >= .mirrors { try readMirrors(from: &reader) }
        if kind >= .deletedCopies { deletedCopies = try reader.read() }
        guard flaw == nil else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        let kind = kind
        bytes.write(kind)
        bytes.write(revision)
        bytes.write(clusterID ?? StoreID(rawValue: 0))
        bytes.write(lastServer)
        bytes.write(featureLevel)
        bytes.write(producerIDsEnd)
        bytes.write(settings: topicDefaults)
        bytes.write(servers)
        bytes.write(topics)
        bytes.write(deletions)
        bytes.write(answers)
        if kind >= .access { bytes.write(access) }
        if kind >= .terms { writeTerms(to: &bytes) }
        if kind >= .throttles { writeThrottles(to: &bytes) }
        if kind >= .listeners { writeListeners(to: &bytes) }
        if kind >= .groups { bytes.write(groupConfigs) }
        if kind >= .schemas { bytes.write(registry) }
        if kind >= .bucket { bytes.write(remote) }
        if kind >= .mirrors { writeMirrors(to: &bytes) }
        if kind >= .deletedCopies { bytes.write(deletedCopies) }
    }

    // MARK: Sections that add fields to servers and topics

    private mutating func readTerms(from reader: inout ByteReader) throws(ByteReader.Malformed) {
        termFloor = try reader.read()
        for index in topics.indices { topics[index].initialTerm = try reader.read() }
    }

    private func writeTerms(to bytes: inout [UInt8]) {
        bytes.write(termFloor)
        for topic in topics { bytes.write(topic.initialTerm) }
    }

    private mutating func readThrottles(from reader: inout ByteReader) throws(ByteReader.Malformed)
    {
        throttles = try reader.read()
        for index in topics.indices {
            for partition in topics[index].placements.indices {
                let count = Int(try reader.read(UInt8.self))
                topics[index].placements[partition].voterCount = count == 0 ? nil : count
            }
        }
    }

    private func writeThrottles(to bytes: inout [UInt8]) {
        bytes.write(throttles)
        for topic in topics {
            for placement in topic.placements { bytes.write(UInt8(placement.voterCount ?? 0)) }
        }
    }

    private mutating func readListeners(from reader: inout ByteReader) throws(ByteReader.Malformed)
    {
        for index in servers.indices where servers[index].start != nil {
            servers[index].start?.namedListeners = try reader.readNamedListeners()
        }
    }

    private func writeListeners(to bytes: inout [UInt8]) {
        for start in servers.compactMap(\.start) { bytes.write(start.namedListeners) }
    }

    private mutating func readMirrors(from reader: inout ByteReader) throws(ByteReader.Malformed) {
        producerIDsStart = try reader.read()
        mirrors = try reader.read()
        for index in topics.indices { topics[index].mirror = try reader.read() }
    }

    private func writeMirrors(to bytes: inout [UInt8]) {
        bytes.write(producerIDsStart)
        bytes.write(mirrors)
        for topic in topics { bytes.write(topic.mirror) }
    }
}

// MARK: - The elements of kind 48

extension ClusterState.Server: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        number = try reader.read()
        store = try reader.read()
        name = try reader.read()
        mode = try reader.read()
        producerIDs = try reader.readNonNegativeRange()
        start = try reader.readStrictOptional()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(number)
        bytes.write(store)
        bytes.write(name)
        bytes.write(mode)
        bytes.write(producerIDs)
        bytes.write(start)
    }
}

extension ClusterState.Topic: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        id = try reader.read()
        name = try reader.read()
        overrides = try reader.readSettings()
        placements = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(name)
        bytes.write(settings: overrides)
        bytes.write(placements)
    }
}

extension Placement: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        assignment = try reader.read()
        replicas = try reader.read()
        if assignment > 1 {
            settled = try reader.read()
            origin = try reader.read(ReplicaSet.self)
        } else {
            settled = 1
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(assignment)
        bytes.write(replicas)
        if assignment > 1 {
            bytes.write(settled)
            bytes.write(first)
        }
    }
}

extension Placement.Role: ByteCodable {}

extension Placement.Replica: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        server = try reader.read()
        assignment = try reader.read()
        role = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(server)
        bytes.write(assignment)
        bytes.write(role)
    }
}

extension ClusterState.Deletion: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        id = try reader.read()
        unconfirmed = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(unconfirmed)
    }
}

extension ClusterState.Answer: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        request = try reader.read()
        outcome = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(request)
        bytes.write(outcome)
    }
}
