// SPDX-License-Identifier: Apache-2.0

import Bytes
import CommitLog
import RaftCore
import Records
import Replication

extension PeerMessage {
    /// An append with one entry.
    static func append(
        group: UInt32 = 1, index: UInt64, payload: [UInt8], from: UInt64 = 1, to: UInt64 = 2
    ) -> PeerMessage {
        let entry = LogEntry(
            term: Term(3), kind: .batch, baseOffset: Offset(Int64(index)), recordCount: 1,
            maxTimestamp: Timestamp(milliseconds: 1_700_000_000_000),
            payloadChecksum: CRC32C.checksum(payload), payload: EntryBytes(copying: payload))
        let append = Append(
            previousIndex: LogIndex(index - 1), previousTerm: Term(index == 1 ? 0 : 3),
            entries: [EntryInfo(term: Term(3), size: entry.size)], commit: .zero)
        return PeerMessage(group, from, to, .append(append), entries: [entry])
    }

    static func heartbeat(
        group: UInt32 = 1, round: UInt64, from: UInt64 = 1, to: UInt64 = 2
    ) -> PeerMessage {
        PeerMessage(group, from, to, .heartbeat(Heartbeat(commit: .zero, round: round)))
    }

    private init(
        _ group: UInt32, _ from: UInt64, _ to: UInt64, _ body: Message.Body,
        entries: [LogEntry] = []
    ) {
        self.init(
            group: RaftGroupID(high: 1, low: 2, partition: group),
            message: Message(
                from: ReplicaID(node: from, incarnation: 1),
                to: ReplicaID(node: to, incarnation: 1),
                term: Term(3), body: body),
            entries: entries)
    }

    /// The round of a heartbeat.
    var round: UInt64? {
        if case .heartbeat(let heartbeat) = message.body { heartbeat.round } else { nil }
    }

    /// The index of an append's first entry.
    var index: UInt64? {
        if case .append(let append) = message.body {
            append.previousIndex.rawValue + 1
        } else {
            nil
        }
    }
}

extension NodeMessage {
    init(from: UInt64 = 1, to: UInt64 = 2, _ messages: [PeerMessage]) {
        self.init(from: from, incarnation: 1, to: to, cluster: 7, messages: messages)
    }
}
