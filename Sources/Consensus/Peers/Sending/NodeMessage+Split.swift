// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Replication

extension NodeMessage {
    /// Separates messages without entries from those with entries, which go over another connection.
    ///
    /// Order matters only among the messages of one group on one connection, where it is kept. Raft
    /// tolerates any other order, as it tolerates loss: a heartbeat may overtake the entries that
    /// were sent before it, and the receiver acknowledges only entries that it has.
    ///
    /// Copies for replicas that are far behind are parts of their own, after the others.
    ///
    /// - Parameter sizeMax: The size above which messages with entries are sent as several parts, in
    ///   bytes; a larger single message is a part of its own.
    func split(sizeMax: Int) -> (small: NodeMessage?, bulk: [NodeMessage]) {
        guard messages.contains(where: \.hasEntries) else { return (self, []) }
        let isOnePart =
            messages.allSatisfy { $0.hasEntries && !$0.isCopy } && sizeEstimate <= sizeMax
        guard !isOnePart else { return (nil, [self]) }
        let rest = messages.filter { !$0.hasEntries }
        var parts: [NodeMessage] = []
        var size = 0
        let filled = messages.filter(\.hasEntries)
        for message in filled.filter({ !$0.isCopy }) + filled.filter(\.isCopy) {
            if parts.last?.isCopy != message.isCopy || size + message.sizeEstimate > sizeMax {
                parts.append(with([]))
                size = 0
            }
            parts[parts.count - 1].messages.append(message)
            size += message.sizeEstimate
        }
        return (rest.isEmpty ? nil : with(rest), parts)
    }

    /// Whether the message has only copies for replicas that are far behind.
    var isCopy: Bool { !messages.isEmpty && messages.allSatisfy(\.isCopy) }

    /// The approximate memory and encoded size, in bytes.
    var sizeEstimate: Int { messages.reduce(64) { $0 + $1.sizeEstimate } }

    private func with(_ messages: [PeerMessage]) -> NodeMessage {
        NodeMessage(
            from: from, incarnation: incarnation, to: to, cluster: cluster, messages: messages)
    }
}

extension PeerMessage {
    fileprivate var hasEntries: Bool { !entries.isEmpty }

    fileprivate var sizeEstimate: Int { entries.reduce(128) { $0 + $1.size } }
}
