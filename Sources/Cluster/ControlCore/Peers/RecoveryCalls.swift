// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Completions
internal import HostCore
internal import RaftCore
internal import Records

/// Asks a server that remains for its replicas: u8 1 to give servers up or 0 to look only, then a u32
/// for each lost server.
package struct RemainsCall: PeerCall {
    /// For each replica, as u64: group, id, last index and term, term, flags (1 votes, 2 can lead, 4 is
    /// leaving, 8 has its upload count in the upper 32 bits), end offset; then the lists of voters,
    /// outgoing voters and learners.
    package struct Response: PeerPayload {
        var replicas: [RemainingReplica]
    }

    package static let kind = PeerCallKind.remains
    package static let timeout = Duration.seconds(30)

    /// The servers that are lost for good; none of them may be connected.
    var lost: Set<UInt32>
    /// Whether to exchange no more messages with them, before the replicas are listed.
    var isFinal: Bool
}

extension RemainsCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let flag = try reader.integer(UInt8.self)
        guard flag < 2 else { throw ByteReader.Malformed() }
        isFinal = flag == 1
        lost = Set(
            try reader.listToEnd { reader throws(ByteReader.Malformed) in try reader.integer() })
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(isFinal ? 1 : 0)
        for server in lost.sorted() { bytes.appendBigEndian(server) }
    }
}

extension RemainsCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        replicas = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            let (group, id) = (try reader.wideGroup(), try reader.replica())
            let (lastIndex, lastTerm) = (LogIndex(try reader.integer()), Term(try reader.integer()))
            let (term, flags) = (Term(try reader.integer()), try reader.integer(UInt64.self))
            let end = try Offset(&reader)
            let members = Configuration(
                voters: try reader.replicas(), outgoing: try reader.replicas(),
                learners: try reader.replicas())
            var survivor = Survivor(
                id: id, lastIndex: lastIndex, lastTerm: lastTerm, term: term,
                configuration: members,
                votes: flags & 1 != 0, canLead: flags & 2 != 0)
            survivor.isLeaving = flags & 4 != 0
            var replica = RemainingReplica(group: group, survivor: survivor, end: end)
            if flags & 8 != 0 { replica.uploadCount = UInt32(flags >> 32) }
            return replica
        }
    }

    package func append(to bytes: inout [UInt8]) {
        for replica in replicas {
            let survivor = replica.survivor
            var flags: UInt64 =
                (survivor.votes ? 1 : 0) | (survivor.canLead ? 2 : 0) | (survivor.isLeaving ? 4 : 0)
            if let count = replica.uploadCount { flags |= 8 | UInt64(count) << 32 }
            bytes.append(wide: replica.group)
            bytes.append(words: [
                survivor.id.node, survivor.id.life, survivor.lastIndex.rawValue,
                survivor.lastTerm.rawValue, survivor.term.rawValue, flags,
            ])
            replica.end.append(to: &bytes)
            let members = survivor.configuration
            for ids in [members.voters, members.outgoing, members.learners] {
                bytes.append(ids: ids)
            }
        }
    }
}

/// Asks a server to restore groups from its replicas.
///
/// For each, as u64: group, last index and term, the new term; then the list of learners.
package struct RestoreCall: PeerCall {
    package static let kind = PeerCallKind.restore
    package static let timeout = Duration.seconds(30)

    var orders: [GroupRestoration]
}

extension RestoreCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        orders = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            GroupRestoration(
                group: try reader.wideGroup(), lastIndex: LogIndex(try reader.integer()),
                lastTerm: Term(try reader.integer()), term: Term(try reader.integer()),
                learners: try reader.replicas())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        for order in orders {
            bytes.append(wide: order.group)
            bytes.append(words: [
                order.lastIndex.rawValue, order.lastTerm.rawValue, order.term.rawValue,
            ])
            bytes.append(ids: order.learners)
        }
    }
}

extension ByteReader {
    fileprivate mutating func replica() throws(Malformed) -> ReplicaID {
        ReplicaID(node: try integer(), life: try integer())
    }

    fileprivate mutating func replicas() throws(Malformed) -> [ReplicaID] {
        let ids = try list(UInt64.self) { reader throws(Malformed) in try reader.replica() }
        guard ids.count <= Configuration.membersMax else { throw Malformed() }
        return ids
    }
}

extension [UInt8] {
    fileprivate mutating func append(words: [UInt64]) {
        for word in words { appendBigEndian(word) }
    }

    fileprivate mutating func append(ids: [ReplicaID]) {
        append(words: [UInt64(ids.count)] + ids.flatMap { [$0.node, $0.life] })
    }
}
