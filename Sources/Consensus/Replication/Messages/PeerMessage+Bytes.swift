// SPDX-License-Identifier: Apache-2.0

public import CommitLog
internal import RaftCore
internal import Records

/// The encoded form of a message between replicas.
///
/// Numbers are varints (seven bits a byte, the lowest first); signed numbers are zigzag-coded
/// first:
///
/// ```
/// version = 1 │ kind │ group: 8 high, 8 low, partition │ from: node, incarnation │ to: node, incarnation │ term │ …
///         kind + 128: omits from and to, + 64: omits high and low; same as in the previous message
///
/// kind                    further fields
///  1 vote request          flags (0 pre-vote, 1 transfer), last index, last term
///  2 vote reply            flags (0 pre-vote, 1 granted)
///  3 append                previous index, previous term, commit, entries
///  4 accepted              match
///  5 rejected              previous index, hint index, hint term
///  6 heartbeat             commit, round, quiet index
///  7 heartbeat reply       round
///  8 snapshot              last index, last term, signed offset, length and bytes of the members
///  9 timeout now           -
/// 10 not a member          -
/// 11 repair request        first, last
/// 12 repair                first, entries
/// 13 cleaning question     signed horizon, signed highest clean offset
/// 14 cleaning answer       signed clean offset
/// 15 snapshot with states  as 8, then their count, and length and bytes of each
/// 16 archive question      flags (0 download), signed local start
/// 17 archive answer        signed local start
///
/// entries: their count, then for each: term │ 1 kind │ signed base offset │ records │ signed
///          maximum timestamp │ 4 checksum │ length │ payload
/// ```
///
/// An entry's kind, checksum and payload are those of its frame. The message has no checksum of its
/// own: the connection and the entries have theirs.
extension PeerMessage {
    static let versionValue: UInt8 = 1
    private static let sameEndsFlag: UInt8 = 0x80
    private static let sameTopicFlag: UInt8 = 0x40
    /// The maximum index or offset in a message.
    static let indexMax: UInt64 = 1 << 62
    /// The maximum number of entries in a message.
    static let entriesMax = 1 << 16
    /// The minimum size of an entry, in bytes.
    static let entrySizeMin = 10
    /// The maximum size of an encoded configuration, in bytes.
    private static let membersSizeMax = 4 + 3 * 16 * Configuration.membersMax

    /// The encoded message.
    public var encoded: [UInt8] { encoded(after: nil) }

    /// Encodes the message, omitting fields equal to those of the previous one in the
    /// ``NodeMessage``.
    func encoded(after previous: PeerMessage?) -> [UInt8] {
        var hasSameEnds = false
        var hasSameTopic = false
        if let previous {
            hasSameEnds =
                previous.message.from == message.from && previous.message.to == message.to
            hasSameTopic =
                previous.group.high == group.high && previous.group.low == group.low
        }
        var writer = MessageWriter()
        writer.add(byte: Self.versionValue)
        writer.add(
            byte: kind | (hasSameEnds ? Self.sameEndsFlag : 0)
                | (hasSameTopic ? Self.sameTopicFlag : 0))
        if !hasSameTopic {
            writer.add(word: group.high)
            writer.add(word: group.low)
        }
        writer.add(UInt64(group.partition))
        if !hasSameEnds {
            writer.add(message.from)
            writer.add(message.to)
        }
        writer.add(message.term)
        if let archiveNote {
            write(archiveNote, to: &writer)
        } else {
            write(message.body, to: &writer)
        }
        return writer.bytes
    }

    /// Decodes a message; payloads share the memory of `bytes`.
    ///
    /// - Throws: If the bytes are malformed or of an unknown version.
    public init(decoding bytes: EntryBytes) throws(PeerMessageError) {
        var reader = MessageReader(bytes)
        try self.init(reading: &reader)
    }

    /// Decodes a message that may omit fields of the previous one in the ``NodeMessage``.
    init(
        reading reader: inout MessageReader, after previous: PeerMessage? = nil
    ) throws(PeerMessageError) {
        let version = try reader.byte("the version")
        guard version == Self.versionValue else { throw .unsupported(version: Int(version)) }
        let flagged = try reader.byte("the kind")
        let kind = flagged & ~(Self.sameEndsFlag | Self.sameTopicFlag)
        guard flagged == kind || previous != nil else { throw .malformed("the kind") }
        var group = RaftGroupID(high: 0, low: 0, partition: 0)
        if flagged & Self.sameTopicFlag != 0, let previous {
            group = previous.group
        } else {
            group.high = try reader.word("the group")
            group.low = try reader.word("the group")
        }
        group.partition = UInt32(try reader.count("the partition", max: Int(UInt32.max)))
        let from: ReplicaID
        let to: ReplicaID
        if flagged & Self.sameEndsFlag != 0, let previous {
            from = previous.message.from
            to = previous.message.to
        } else {
            from = try reader.id("the sender")
            to = try reader.id("the receiver")
        }
        let term = try reader.term("the term")
        self.init(
            group: group,
            message: Message(from: from, to: to, term: term, body: .timeoutNow))
        message.body = try readBody(kind, from: &reader)
        try reader.finish()
        try checkSense()
    }

    private var kind: UInt8 {
        switch archiveNote {
        case .question: 16
        case .answer: 17
        case nil: bodyKind
        }
    }

    private var bodyKind: UInt8 {
        switch message.body {
        case .voteRequest: 1
        case .voteReply: 2
        case .append: 3
        case .appendReply(.accepted): 4
        case .appendReply(.rejected): 5
        case .heartbeat: 6
        case .heartbeatReply: 7
        case .snapshot: states.isEmpty ? 8 : 15
        case .timeoutNow: 9
        case .notMember: 10
        case .repairRequest: 11
        case .repair: 12
        case .cleaning(.question): 13
        case .cleaning(.answer): 14
        }
    }

    private func write(_ body: Message.Body, to writer: inout MessageWriter) {
        switch body {
        case .voteRequest(let request):
            writer.add(request.isPreVote, request.isTransfer)
            writer.add(request.lastIndex)
            writer.add(request.lastTerm)
        case .voteReply(let reply): writer.add(reply.isPreVote, reply.isGranted)
        case .append(let append):
            writer.add(append.previousIndex)
            writer.add(append.previousTerm)
            writer.add(append.commit)
            writer.add(entries)
        case .appendReply(.accepted(let match)): writer.add(match)
        case .appendReply(.rejected(let previous, let hintIndex, let hintTerm)):
            writer.add(previous)
            writer.add(hintIndex)
            writer.add(hintTerm)
        case .heartbeat(let heartbeat):
            writer.add(heartbeat.commit)
            writer.add(heartbeat.round)
            writer.add(heartbeat.quietIndex)
        case .heartbeatReply(let reply): writer.add(reply.round)
        case .snapshot(let snapshot):
            writer.add(snapshot.lastIndex)
            writer.add(snapshot.lastTerm)
            writer.add(signed: offset.rawValue)
            writer.add(block: snapshot.configuration.encoded)
            if !states.isEmpty { writer.add(UInt64(states.count)) }
            for state in states { writer.add(block: state) }
        case .timeoutNow, .notMember: break
        case .repairRequest(let request):
            writer.add(request.first)
            writer.add(request.last)
        case .repair(let repair):
            writer.add(repair.first)
            writer.add(entries)
        case .cleaning(.question(let horizon, let highest)):
            writer.add(signed: horizon)
            writer.add(signed: highest)
        case .cleaning(.answer(let offset)): writer.add(signed: offset)
        }
    }

    private func write(_ note: ArchiveNote, to writer: inout MessageWriter) {
        switch note {
        case .question(let start, let ordersDownload):
            writer.add(ordersDownload)
            writer.add(signed: start.rawValue)
        case .answer(let start): writer.add(signed: start.rawValue)
        }
    }

    private mutating func readBody(
        _ kind: UInt8, from reader: inout MessageReader
    ) throws(PeerMessageError) -> Message.Body {
        switch kind {
        case 1:
            let flags = try reader.flags(2)
            return .voteRequest(
                VoteRequest(
                    isPreVote: flags[0], isTransfer: flags[1],
                    lastIndex: try reader.index("the last index"),
                    lastTerm: try reader.term("the last term")))
        case 2:
            let flags = try reader.flags(2)
            return .voteReply(VoteReply(isPreVote: flags[0], isGranted: flags[1]))
        case 3:
            var append = Append(
                previousIndex: try reader.index("the previous index"),
                previousTerm: try reader.term("the previous term"), entries: [],
                commit: try reader.index("the commit index"))
            append.entries = try readEntries(from: &reader)
            return .append(append)
        case 4: return .appendReply(.accepted(match: try reader.index("the match")))
        case 5:
            return .appendReply(
                .rejected(
                    previousIndex: try reader.index("the previous index"),
                    hintIndex: try reader.index("the hint"),
                    hintTerm: try reader.term("the hint's term")))
        case 6:
            return .heartbeat(
                Heartbeat(
                    commit: try reader.index("the commit index"),
                    round: try reader.number("the round"),
                    quietIndex: try reader.index("the quiet index")))
        case 7: return .heartbeatReply(HeartbeatReply(round: try reader.number("the round")))
        case 8, 15: return try readSnapshot(from: &reader, hasStates: kind == 15)
        case 9: return .timeoutNow
        case 10: return .notMember
        case 11:
            return .repairRequest(
                RepairRequest(
                    first: try reader.index("the first index"),
                    last: try reader.index("the last index")))
        case 12:
            var repair = Repair(first: try reader.index("the first index"), entries: [])
            repair.entries = try readEntries(from: &reader)
            return .repair(repair)
        case 13:
            return .cleaning(
                .question(
                    horizon: try reader.offset("the horizon").rawValue,
                    highest: try reader.offset("the highest clean offset").rawValue))
        case 14:
            return .cleaning(.answer(cleanOffset: try reader.offset("the clean offset").rawValue))
        case 16, 17: return try readNote(from: &reader, isQuestion: kind == 16)
        default: throw .malformed("the kind \(kind)")
        }
    }

    private mutating func readNote(
        from reader: inout MessageReader, isQuestion: Bool
    ) throws(PeerMessageError) -> Message.Body {
        let ordersDownload = isQuestion ? try reader.flags(1)[0] : false
        let start = try reader.offset("the local start")
        archiveNote =
            isQuestion
            ? .question(localStart: start, ordersDownload: ordersDownload)
            : .answer(localStart: start)
        return Self.noteBody
    }

    private mutating func readSnapshot(
        from reader: inout MessageReader, hasStates: Bool
    ) throws(PeerMessageError) -> Message.Body {
        let index = try reader.index("the last index")
        let term = try reader.term("the last term")
        offset = try reader.offset("the offset")
        let words = try reader.block("the members", max: Self.membersSizeMax)
        guard let members = Configuration(encoded: words[...]) else {
            throw .malformed("the members")
        }
        for _ in 0..<(hasStates ? try reader.count("the states", max: 16) : 0) {
            states.append(Array(try reader.block("a state", max: 256)))
        }
        guard states.isEmpty != hasStates else { throw .malformed("the states") }
        return .snapshot(Snapshot(lastIndex: index, lastTerm: term, configuration: members))
    }

    private mutating func readEntries(
        from reader: inout MessageReader
    ) throws(PeerMessageError) -> [EntryInfo] {
        entries = try reader.entries()
        var infos: [EntryInfo] = []
        infos.reserveCapacity(entries.count)
        for entry in entries { infos.append(try entry.info()) }
        return infos
    }

    // MARK: Validation

    /// Throws if the fields are inconsistent, which the core relies on.
    func checkSense() throws(PeerMessageError) {
        guard message.term <= .max else { throw .malformed("the term") }
        switch message.body {
        case .append(let append):
            guard append.previousIndex.rawValue <= Self.indexMax,
                append.previousIndex != .zero || append.previousTerm == .zero
            else { throw .malformed("the previous entry") }
            try checkTerms(append.entries, from: append.previousTerm)
        case .repair(let repair):
            guard repair.first > .zero, repair.first.rawValue <= Self.indexMax else {
                throw .malformed("the first index")
            }
            try checkTerms(repair.entries, from: .zero)
        case .snapshot(let snapshot):
            guard snapshot.lastIndex > .zero, snapshot.lastTerm > .zero,
                snapshot.lastTerm <= message.term, offset >= .zero,
                snapshot.configuration.members.count <= Configuration.membersMax,
                Log.areValid(
                    states: states, at: LogPosition(index: snapshot.lastIndex.next, offset: offset))
            else { throw .malformed("a snapshot") }
        case .repairRequest(let request):
            guard request.first > .zero, request.first <= request.last else {
                throw .malformed("the repair range")
            }
        default: break
        }
    }

    /// Throws if the terms decrease or exceed the sender's, or if the offsets are not consecutive.
    private func checkTerms(
        _ infos: [EntryInfo], from previous: Term
    ) throws(PeerMessageError) {
        var term = max(previous, Term(1))
        for info in infos {
            guard info.term >= term else { throw .malformed("decreasing terms") }
            term = info.term
        }
        guard infos.isEmpty || term <= message.term else {
            throw .malformed("an entry of a later term")
        }
        guard var offset = entries.first?.baseOffset else { return }
        for entry in entries {
            guard entry.baseOffset == offset, entry.recordCount >= 0,
                offset.rawValue <= Int64(Self.indexMax), entry.recordCount <= Int(Int32.max)
            else { throw .malformed("non-consecutive offsets") }
            offset = entry.endOffset
        }
    }
}
