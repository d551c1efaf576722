// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Completions
package import HostCore
package import RaftCore
internal import Records

/// During a majority recovery, asks a remaining server to list its open replicas.
///
/// The request has `fencesLostServers` (u8), followed by the number of each lost server (u32).
package struct ListReplicasCall: PeerCall {
    /// The Raft state of each open replica on the server.
    ///
    /// Each entry has:
    ///
    /// - the topic id and the partition (u64)
    /// - the replica id: node and incarnation (u64 each)
    /// - the index and the term of the last log entry (u64 each)
    /// - the replica's current term (u64)
    /// - the sequence number of the latest manifest upload (u32); 0 if that upload is from an
    ///   earlier term than the last log entry
    /// - flags (u32): 1 votes, 2 can lead, 4 is leaving, 8 a manifest was uploaded
    /// - the log end offset (i64)
    /// - the lists of voters, outgoing voters and learners
    package struct Response: ByteCodable {
        var replicas: [SurvivingReplica]
    }

    package static let kind = PeerCallKind.remains
    package static let timeout = Duration.seconds(30)

    /// The servers that are permanently lost; the call fails if one of them is connected.
    var lost: Set<UInt32>
    /// Whether the called server must refuse all further messages from the lost servers.
    ///
    /// The server begins to refuse them before it lists its replicas.
    var fencesLostServers: Bool
}

extension ListReplicasCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        fencesLostServers = try reader.readStrictBool()
        lost = Set(try reader.readToEnd() as [UInt32])
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(fencesLostServers)
        bytes.write(toEnd: lost.sorted())
    }
}

extension ListReplicasCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        replicas = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(toEnd: replicas) }
}

extension SurvivingReplica: ByteCodable {
    private struct Flags: OptionSet, ByteCodable {
        let rawValue: UInt32

        static let votes = Flags(rawValue: 1)
        static let canLead = Flags(rawValue: 2)
        static let isLeaving = Flags(rawValue: 4)
        static let hasLatestUpload = Flags(rawValue: 8)
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let group = try reader.readWideGroup()
        let id = try reader.read(ReplicaID.self)
        let lastIndex = try reader.read(LogIndex.self)
        let lastTerm = try reader.read(Term.self)
        let term = try reader.read(Term.self)
        let uploadSequence = try reader.read(UInt32.self)
        let flags = try reader.read(Flags.self)
        let end = try reader.read(Offset.self)
        let configuration = Configuration(
            voters: try reader.readMembers(), outgoing: try reader.readMembers(),
            learners: try reader.readMembers())

        var survivor = Survivor(
            id: id, lastIndex: lastIndex, lastTerm: lastTerm, term: term,
            configuration: configuration,
            votes: flags.contains(.votes), canLead: flags.contains(.canLead))
        survivor.isLeaving = flags.contains(.isLeaving)
        self.init(group: group, survivor: survivor, end: end)
        if flags.contains(.hasLatestUpload) {
            latestUpload =
                uploadSequence == 0 ? .inEarlierTerm : .inLastTerm(sequence: uploadSequence)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        var flags: Flags = []
        if survivor.votes { flags.insert(.votes) }
        if survivor.canLead { flags.insert(.canLead) }
        if survivor.isLeaving { flags.insert(.isLeaving) }
        if latestUpload != nil { flags.insert(.hasLatestUpload) }
        let uploadSequence: UInt32 =
            switch latestUpload {
            case .inLastTerm(let sequence): sequence
            case .inEarlierTerm, nil: 0
            }

        bytes.write(wideGroup: group)
        bytes.write(survivor.id)
        bytes.write(survivor.lastIndex)
        bytes.write(survivor.lastTerm)
        bytes.write(survivor.term)
        bytes.write(uploadSequence)
        bytes.write(flags)
        bytes.write(end)
        bytes.write(members: survivor.configuration.voters)
        bytes.write(members: survivor.configuration.outgoing)
        bytes.write(members: survivor.configuration.learners)
    }
}

/// Asks a server to make its replicas the only voters of Raft groups that have lost their majority.
///
/// For each Raft group, the request has:
///
/// - the topic id and the partition (u64)
/// - the index and the term of the replica's last log entry (u64 each)
/// - the new term (u64)
/// - the list of learners
package struct RestoreQuorumCall: PeerCall {
    package static let kind = PeerCallKind.restore
    package static let timeout = Duration.seconds(30)

    /// The Raft groups to restore, each with its new term and learners.
    var restorations: [GroupRestoration]
}

extension RestoreQuorumCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        restorations = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(toEnd: restorations) }
}

extension GroupRestoration: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            group: try reader.readWideGroup(), lastIndex: try reader.read(),
            lastTerm: try reader.read(), term: try reader.read(), learners: try reader.readMembers()
        )
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(wideGroup: group)
        bytes.write(lastIndex)
        bytes.write(lastTerm)
        bytes.write(term)
        bytes.write(members: learners)
    }
}

extension ReplicaID: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(node: try reader.read(), incarnation: try reader.read())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(node)
        bytes.write(incarnation)
    }
}

extension ByteReader {
    /// Reads a list of Raft members: a u64 count, followed by that many replica ids.
    fileprivate mutating func readMembers() throws(Malformed) -> [ReplicaID] {
        let members: [ReplicaID] = try read(countedBy: UInt64.self)
        guard members.count <= Configuration.membersMax else { throw Malformed() }
        return members
    }
}

extension [UInt8] {
    fileprivate mutating func write(members: [ReplicaID]) { write(members, countedBy: UInt64.self) }
}
