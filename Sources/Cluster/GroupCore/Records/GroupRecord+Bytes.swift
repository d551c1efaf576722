// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// The bytes of a fact, as key and value of a record.
///
/// All numbers are big endian. A text is a u16 length and UTF-8, a blob a u32 length and bytes. A
/// missing text has the length 65535, which no other text has.
///
/// ```
/// key    at size field
///         0    1 version = 1
///         1    1 kind: 1 group, 2 offset, 4 pending offset, 5 member, 6 share state
///         2    … text group id
///              … offset: text topic, i32 partition
///              … pending offset: the same, then i64 producer id
///              … member: text member id
///              … share state: u128 topic id, i32 partition
///
/// group  at size field                        member  … text member id
///         0    1 version = 1                          … text instance id, may be missing
///         1    4 generation                           … text client id, text client host
///         5    8 time of the state (ms)               4 session timeout (ms)
///        13    … text protocol type                   4 rebalance timeout (ms)
///              … text protocol name, may be missing   2 number of protocols
///              … text leader's id, may be missing     … as many: text name, blob metadata
///              4 number of members                    … blob assignment
///              … the members
///
/// offset at size field
///         0    1 version = 1
///         1   16 topic id
///        17    8 offset
///        25    4 leader epoch, -1 if unknown
///        29    8 time of the commit (ms)
///        37    8 time of expiry (ms), -1 if there is none
///        45    … text metadata
///
/// imported offset: version 2, the fields of an offset, u64 round
/// imported share state: version 2, the state, u64 round
/// either with an origin: version 3, the fields, u64 round or 0, i64 origin, u8 1 if confirmed
/// pending offset: the fields of an offset, the transaction as in a begin entry, u64 order
/// ```
///
/// A group of version 2 or 3 is a ``ConsumerGroupMetadata``; the value of kind 5 is a
/// ``ConsumerMemberMetadata``, that of kind 6 a version and a ``ShareState``. A record
/// without a value deletes its key.
extension GroupRecord {
    private static let version: UInt8 = 1
    private static let consumerGroupVersion: UInt8 = 2
    private static let shareGroupVersion: UInt8 = 3
    private static let importedVersion: UInt8 = 2
    private static let originVersion: UInt8 = 3

    /// The version, with room for most keys and offsets behind it.
    private static func begin() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(88)
        bytes.append(version)
        return bytes
    }

    /// The key's bytes.
    public var key: [UInt8] {
        var bytes = Self.begin()
        switch self {
        case .consumerMember(let group, let id, _):
            bytes.append(5)
            bytes.appendText(group)
            bytes.appendText(id)
        case .shareState(let group, let partition, _):
            bytes.append(6)
            ShareKey(group: group, partition).append(to: &bytes)
        case .group(let id, _), .consumerGroup(let id, _):
            bytes.append(1)
            bytes.appendText(id)
        case .offset(let group, let partition, _):
            bytes.append(2)
            bytes.appendText(group)
            bytes.appendText(partition.topic)
            bytes.appendBigEndian(partition.partition)
        case .pending(let group, let partition, let producerID, _):
            bytes = GroupRecord.offset(group: group, partition, nil).key
            bytes[1] = 4
            bytes.appendBigEndian(producerID)
        }
        return bytes
    }

    /// The value's bytes; `nil` to delete the key.
    public var value: [UInt8]? {
        switch self {
        case .group(_, let metadata): metadata.map(Self.encode)
        case .offset(_, _, let committed): committed.map(Self.encode)
        case .pending(_, _, _, let offset): offset.map(Self.encode)
        case .consumerGroup(_, let metadata):
            [metadata.isShare ? Self.shareGroupVersion : Self.consumerGroupVersion]
                + metadata.encoded
        case .shareState(_, _, let state): state.map(Self.encode)
        case .consumerMember(_, _, let member): member.map { [Self.version] + $0.encoded }
        }
    }

    /// Decodes a fact from a record's key and value.
    ///
    /// Allocates no more than a constant times the bytes' size.
    public init(key: [UInt8], value: [UInt8]?) throws(GroupRecordError) {
        if key.starts(with: [Self.version, 5]) {
            let (group, id) = try Self.decode(key, "the key", Self.memberKey)
            let member = try value.map { bytes throws(GroupRecordError) in
                try Self.decode(bytes, "the member", ConsumerMemberMetadata.read)
            }
            self = .consumerMember(group: group, id: id, member)
            return
        }
        if key.starts(with: [Self.version, 6]) {
            let key = try Self.decode(key, "the key", Self.shareKey)
            let state = try value.map { bytes throws(GroupRecordError) in
                let version = Self.positionVersion(of: bytes)
                return try Self.decode(bytes, "the share state", version: version) {
                    reader throws(ByteReader.Malformed) in
                    var state = try ShareState(&reader)
                    (state.importRound, state.origin) = try Self.mirrorFields(&reader, version)
                    return state
                }
            }
            self = .shareState(group: key.group, key.partition, state)
            return
        }
        // Only these kinds have a known layout.
        if key.count >= 2, key[0] == Self.version, ![1, 2, 4].contains(key[1]) {
            throw .unknownKind(key[1])
        }
        let (group, partition, producerID) = try Self.decode(key, "the key", Self.subject)
        if let partition, let producerID {
            let offset = try value.map { bytes throws(GroupRecordError) in
                try Self.decode(bytes, "the pending offset", Self.pendingOffset)
            }
            self = .pending(group: group, partition, producerID: producerID, offset)
            return
        }
        if partition == nil, let value, let version = value.first,
            version == Self.consumerGroupVersion || version == Self.shareGroupVersion
        {
            var metadata = try Self.decode(
                value, "the group", version: version, ConsumerGroupMetadata.read)
            metadata.isShare = version == Self.shareGroupVersion
            self = .consumerGroup(id: group, metadata)
            return
        }
        guard let partition else {
            let metadata = try value.map { bytes throws(GroupRecordError) in
                try Self.decode(bytes, "the group", Self.metadata)
            }
            self = .group(id: group, metadata)
            return
        }
        let committed = try value.map { bytes throws(GroupRecordError) in
            let version = Self.positionVersion(of: bytes)
            return try Self.decode(bytes, "the offset", version: version) {
                reader throws(ByteReader.Malformed) in
                var committed = try Self.committed(&reader)
                (committed.importRound, committed.origin) = try Self.mirrorFields(&reader, version)
                return committed
            }
        }
        self = .offset(group: group, partition, committed)
    }

    /// Checks the version, and reads the fields behind it, which must fill the bytes.
    private static func decode<Value>(
        _ bytes: [UInt8], _ what: String, version: UInt8 = GroupRecord.version,
        _ fields: (inout ByteReader) throws(ByteReader.Malformed) -> Value
    ) throws(GroupRecordError) -> Value {
        if let found = bytes.first, found != version { throw .unknownVersion(found) }
        var reader = ByteReader(bytes)
        do throws(ByteReader.Malformed) {
            _ = try reader.integer(UInt8.self)
            let value = try fields(&reader)
            try reader.expectEnd()
            return value
        } catch {
            let position = bytes.count - reader.remainingCount
            throw .malformed("\(what) is invalid at byte \(position) of \(bytes.count)")
        }
    }

    private static func memberKey(
        _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> (group: String, id: String) {
        _ = try reader.integer(UInt8.self)
        return (try reader.requiredText(), try reader.requiredText())
    }

    private static func shareKey(_ reader: inout ByteReader) throws(ByteReader.Malformed)
        -> ShareKey
    {
        _ = try reader.integer(UInt8.self)
        return try ShareKey(&reader)
    }

    private static func encode(_ state: ShareState) -> [UInt8] {
        var bytes = begin()
        state.append(to: &bytes)
        appendMirrorFields(state.importRound, state.origin, to: &bytes)
        return bytes
    }

    /// Reads a key: the group, the partition of an offset, and the producer id of a pending one.
    private static func subject(
        _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> (String, TopicPartition?, Int64?) {
        let kind = try reader.integer(UInt8.self)
        let group = try reader.requiredText()
        guard kind != 1 else { return (group, nil, nil) }
        let partition = TopicPartition(
            topic: try reader.requiredText(), partition: try reader.integer())
        return (group, partition, kind == 4 ? try reader.integer() : nil)
    }

    private static func encode(_ offset: PendingOffset) -> [UInt8] {
        var bytes = encode(offset.committed)
        offset.transaction.append(to: &bytes)
        bytes.appendBigEndian(offset.order)
        return bytes
    }

    private static func pendingOffset(_ reader: inout ByteReader) throws(ByteReader.Malformed)
        -> PendingOffset
    {
        let committed = try committed(&reader)
        return PendingOffset(
            transaction: try TransactionIdentity(&reader), order: try reader.integer(),
            committed: committed)
    }

    private static func encode(_ metadata: GroupMetadata) -> [UInt8] {
        var bytes: [UInt8] = [version]
        bytes.appendBigEndian(metadata.generation)
        bytes.appendBigEndian(metadata.stateTime)
        bytes.appendText(metadata.protocolType)
        bytes.appendOptionalText(metadata.protocolName)
        bytes.appendOptionalText(metadata.leaderID)
        bytes.appendBigEndian(UInt32(metadata.members.count))
        for member in metadata.members {
            bytes.appendText(member.memberID)
            bytes.appendOptionalText(member.instanceID)
            bytes.appendText(member.clientID)
            bytes.appendText(member.clientHost)
            bytes.appendBigEndian(Int32(clamping: member.sessionTimeout))
            bytes.appendBigEndian(Int32(clamping: member.rebalanceTimeout))
            bytes.appendBigEndian(UInt16(member.protocols.count))
            for offer in member.protocols {
                bytes.appendText(offer.name)
                bytes.appendBlob(offer.metadata)
            }
            bytes.appendBlob(member.assignment)
        }
        return bytes
    }

    private static func metadata(
        _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> GroupMetadata {
        let generation = try reader.integer(Int32.self)
        let stateTime = try reader.integer(Int64.self)
        let protocolType = try reader.requiredText()
        let protocolName = try reader.optionalText()
        let leaderID = try reader.optionalText()
        let members = try reader.list(UInt32.self, of: member)
        return GroupMetadata(
            generation: generation, protocolType: protocolType, protocolName: protocolName,
            leaderID: leaderID, stateTime: stateTime, members: members)
    }

    private static func member(
        _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> GroupMetadata.Member {
        var member = GroupMetadata.Member(
            memberID: try reader.requiredText(),
            instanceID: try reader.optionalText(),
            clientID: try reader.requiredText(),
            clientHost: try reader.requiredText(),
            sessionTimeout: Int64(try reader.integer(Int32.self)),
            rebalanceTimeout: Int64(try reader.integer(Int32.self)),
            protocols: [], assignment: [])
        guard member.sessionTimeout >= 0, member.rebalanceTimeout >= 0 else {
            throw ByteReader.Malformed()
        }
        let count = try reader.integer(UInt16.self)
        for _ in 0..<count {
            let name = try reader.requiredText()
            member.protocols.append(
                JoinGroup.Offer(name: name, metadata: try reader.blob()))
        }
        member.assignment = try reader.blob()
        return member
    }

    private static func encode(_ committed: CommittedOffset) -> [UInt8] {
        var bytes = begin()
        bytes.appendBigEndian(committed.topicID)
        bytes.appendBigEndian(committed.offset.rawValue)
        bytes.appendBigEndian(committed.leaderEpoch)
        bytes.appendBigEndian(committed.commitTime.rawValue)
        bytes.appendBigEndian(committed.expireTime?.rawValue ?? -1)
        bytes.appendText(committed.metadata)
        appendMirrorFields(committed.importRound, committed.origin, to: &bytes)
        return bytes
    }

    /// Appends what a mirror has stored with an offset or a share state, and sets the version.
    private static func appendMirrorFields(
        _ importRound: UInt64?, _ origin: MirrorOrigin?, to bytes: inout [UInt8]
    ) {
        guard importRound != nil || origin != nil else { return }
        bytes[0] = origin == nil ? importedVersion : originVersion
        bytes.appendBigEndian(importRound ?? 0)
        origin?.append(to: &bytes)
    }

    /// The version in which to decode an offset or a share state; an unknown version fails as 1.
    private static func positionVersion(of bytes: [UInt8]) -> UInt8 {
        [importedVersion, originVersion].first { $0 == bytes.first } ?? version
    }

    private static func mirrorFields(_ reader: inout ByteReader, _ version: UInt8)
        throws(ByteReader.Malformed) -> (importRound: UInt64?, origin: MirrorOrigin?)
    {
        guard version != Self.version else { return (nil, nil) }
        let round = try reader.integer(UInt64.self)
        if version == originVersion { return (round == 0 ? nil : round, try MirrorOrigin(&reader)) }
        guard round > 0 else { throw ByteReader.Malformed() }
        return (round, nil)
    }

    private static func committed(
        _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> CommittedOffset {
        let topicID = try reader.integer(UInt128.self)
        let offset = try reader.integer(Int64.self)
        let leaderEpoch = try reader.integer(Int32.self)
        let commitTime = try reader.integer(Int64.self)
        let expireTime = try reader.integer(Int64.self)
        guard expireTime >= -1 else { throw ByteReader.Malformed() }
        let metadata = try reader.requiredText()
        return CommittedOffset(
            topicID: topicID, offset: Offset(offset), leaderEpoch: leaderEpoch,
            metadata: metadata, commitTime: Timestamp(milliseconds: commitTime),
            expireTime: expireTime < 0 ? nil : Timestamp(milliseconds: expireTime))
    }
}

extension [UInt8] {
    /// Appends a text of at most 65,534 bytes.
    mutating func appendText(_ text: String) {
        let size = text.utf8.count
        precondition(size < Int(UInt16.max), "a text of \(size) bytes")
        appendBigEndian(UInt16(size))
        append(contentsOf: text.utf8)
    }

    mutating func appendOptionalText(_ text: String?) {
        if let text { appendText(text) } else { appendBigEndian(UInt16.max) }
    }

    mutating func appendBlob(_ blob: [UInt8]) {
        appendBigEndian(UInt32(blob.count))
        append(contentsOf: blob)
    }
}

extension ByteReader {
    mutating func requiredText() throws(Malformed) -> String {
        guard let text = try optionalText() else { throw Malformed() }
        return text
    }

    mutating func optionalText() throws(Malformed) -> String? {
        let size = try integer(UInt16.self)
        guard size != .max else { return nil }
        guard let text = String(validating: try fixed(Int(size)), as: UTF8.self) else {
            throw Malformed()
        }
        return text
    }

    mutating func blob() throws(Malformed) -> [UInt8] {
        try fixed(Int(try integer(UInt32.self)))
    }
}
