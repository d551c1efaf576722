// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import DequeModule
internal import RaftCore

// Messages to and from other nodes, and their loss.
extension ReplicaNode {
    /// Processes a message from another node.
    ///
    /// Drops malformed messages, and messages for another node or cluster.
    public func receive(_ message: NodeMessage) {
        guard message.to == settings.node, message.cluster == settings.cluster else { return }
        if let number = peerNumber(message.from) {
            // Drop delayed messages from an earlier incarnation of the sender.
            guard message.incarnation >= peers[number].incarnation else { return }
            peers[number].incarnation = message.incarnation
            peers[number].silentTicks = 0
            peers[number].isLost = false
        }
        for message in message.messages.prefix(settings.messagesMax) {
            if let replica = replicas[message.group] {
                pass(message, to: replica)
            } else {
                keepEarly(message)
            }
        }
    }

    private func pass(_ message: PeerMessage, to replica: Replica) {
        if replica.raft.isPinBlocking { releasePin(of: replica) }
        defer { if replica.raft.isPinBlocking { releasePin(of: replica) } }
        let commit = replica.raft.commit
        call(replica) { replica, wanted in
            do throws(PeerMessageError) {
                try replica.receive(message, into: &wanted)
            } catch {
                // Treat a malformed message as lost: send no reply.
            }
        }
        // A spare follower that completes a commit has overtaken a preferred one, despite its delay.
        let sender = message.message.from
        if replica.raft.commit > commit, replica.ask({ $0.isSpare(sender) }) {
            deferrals.prefer(peer: sender.node)
        }
    }

    /// Keeps a request for a vote until this node has its replica of a new group.
    ///
    /// The nodes open their replicas one after the other. Other messages are sent again.
    private func keepEarly(_ message: PeerMessage) {
        guard case .voteRequest = message.message.body else { return }
        early.append(message)
        if early.count > settings.earlyMax { early.removeFirst() }
    }

    /// Passes the requests for votes to a new replica that came before it.
    func receiveEarly(for replica: Replica) {
        guard !early.isEmpty else { return }
        let messages = early.filter { $0.group == replica.group }
        early.removeAll { $0.group == replica.group }
        for message in messages { pass(message, to: replica) }
    }

    /// Queues a message to a peer's node until the end of the turn.
    func send(_ message: PeerMessage) {
        if let number = peerNumber(message.message.to.node) {
            peers[number].outbox.append(message)
            guard !message.entries.isEmpty else { return }
            peers[number].outboxBytes += message.entries.reduce(0) { $0 + $1.size }
            updateCrowd(number)
        } else {
            // A replica that is not a member, or was removed, still gets a reply.
            strangers.append(message)
        }
    }

    /// Notes the size of the messages that wait for the connection to a node, in bytes.
    public func noteWaiting(_ bytes: Int, for node: UInt64) {
        guard let number = peerNumber(node) else { return }
        peers[number].waitingBytes = bytes
        updateCrowd(number)
    }

    private func updateCrowd(_ number: Int) {
        // The other shards may be filling their outboxes too.
        let waiting = peers[number].outboxBytes * commons.shardCount + peers[number].waitingBytes
        let isCrowded = waiting > settings.waitingBytesMax
        guard isCrowded != peers[number].isCrowded else { return }
        peers[number].isCrowded = isCrowded
        crowded = peers.filter(\.isCrowded).map(\.node)
    }

    /// Sends each node its messages, or a sign of life.
    func flush() {
        // All idle peers get their signs of life together, which wakes the network's thread once.
        let isBeatDue = peers.contains { $0.idleTicks >= settings.beatTicks }
        for number in peers.indices
        where !peers[number].outbox.isEmpty || isBeatDue && peers[number].idleTicks > 0 {
            let messages = peers[number].outbox
            peers[number].outbox = []
            peers[number].outboxBytes = 0
            peers[number].idleTicks = 0
            updateCrowd(number)
            outputs.append(.send(envelope(messages, to: peers[number].node)))
        }
        for message in strangers {
            outputs.append(.send(envelope([message], to: message.message.to.node)))
        }
        strangers.removeAll(keepingCapacity: true)
    }

    private func envelope(_ messages: [PeerMessage], to node: UInt64) -> NodeMessage {
        NodeMessage(
            from: settings.node, incarnation: settings.incarnation, to: node,
            cluster: settings.cluster, messages: messages)
    }

    // MARK: Lost nodes

    /// Handles a closed connection: informs the node's groups without waiting for the timeout.
    public func peerIsGone(_ node: UInt64) {
        guard let number = peerNumber(node), !peers[number].isLost else { return }
        peers[number].isLost = true
        noteLoss(of: node, .nodeLost(node))
        tellLosses()
    }

    /// The ticks of silence after which a peer counts as lost.
    var silenceTicksMax: Int { settings.lossTicks + graceTicks }

    /// Counts a tick of silence for each peer.
    func watchPeers() {
        for number in peers.indices {
            peers[number].silentTicks += 1
            peers[number].idleTicks += 1
            guard !peers[number].isLost, peers[number].silentTicks >= silenceTicksMax else {
                continue
            }
            peers[number].isLost = true
            noteLoss(of: peers[number].node, .nodeSilent(peers[number].node))
        }
    }

    /// Queues the groups of a lost node: first those that it led, ordered by this replica's
    /// reluctance.
    private func noteLoss(of node: UInt64, _ loss: Input) {
        let concerned = sortedReplicas.filter { $0.peerNodes.contains(node) }
        let ranked = concerned.map { replica -> (rank: Int, replica: Replica) in
            (replica.raft.leader?.node == node ? replica.raft.settings.reluctance : 8, replica)
        }
        let sorted = ranked.sorted {
            ($0.rank, $0.replica.group) < ($1.rank, $1.replica.group)
        }
        for (_, replica) in sorted { losses.append((replica, loss, node)) }
    }

    /// Informs a few groups of the loss of a node, or of their first election: as many as one tick
    /// allows.
    func tellLosses() {
        while toldCount < settings.wakesPerTick, let (replica, loss, node) = losses.popFirst() {
            toldCount += 1
            if case .campaign = loss {
                if replica.lacksLeader { call(replica) { $0.campaign(into: &$1) } }
                continue
            }
            // Skip nodes that have returned since.
            guard let number = peerNumber(node), peers[number].isLost else { continue }
            call(replica) { $0.perform(loss, into: &$1) }
        }
    }

    // MARK: Found nodes

    /// Ticks after which a node that was found has made itself heard as a leader, if it is one, and can
    /// answer this one.
    private static let introductionTicks = 3

    /// Handles the first connection to a node.
    ///
    /// After a start of all nodes, groups elect a leader soon, without waiting for the timeout.
    public func peerIsFound(_ node: UInt64) {
        guard let number = peerNumber(node), !peers[number].wasFound else { return }
        peers[number].wasFound = true
        peers[number].foundTicks = 0
    }

    /// Queues the groups for whose first election this node is responsible.
    func introducePeers() {
        var introduced: [UInt64] = []
        for number in peers.indices {
            guard let ticks = peers[number].foundTicks else { continue }
            let isDue = ticks + 1 >= Self.introductionTicks
            peers[number].foundTicks = isDue ? nil : ticks + 1
            if isDue { introduced.append(peers[number].node) }
        }
        guard !introduced.isEmpty else { return }
        for replica in sortedReplicas where isFirstCandidate(replica) {
            guard let node = introduced.first(where: replica.peerNodes.contains) else { continue }
            losses.append((replica, .campaign, node))
        }
    }

    /// Whether a replica without a leader is to campaign, of those whose nodes were found.
    ///
    /// The nodes choose the same one if they have found the same nodes. Otherwise several may campaign,
    /// as after a timeout.
    private func isFirstCandidate(_ replica: Replica) -> Bool {
        guard replica.lacksLeader else { return false }
        let voters = replica.raft.configuration.voters
        let found = voters.filter { voter in
            voter == replica.id || peers.contains { $0.node == voter.node && $0.wasFound }
        }
        guard 2 * found.count > voters.count else { return false }
        let first = replica.raft.settings.rotation % UInt64(found.count)
        return found[Int(first)] == replica.id
    }

    // MARK: Peers

    /// Updates the nodes that share a replica's group with this one.
    func noteMembers(_ configuration: Configuration, of replica: Replica) {
        var nodes: [UInt64] = []
        for id in configuration.members where id.node != settings.node && nodes.last != id.node {
            nodes.append(id.node)
        }
        for node in nodes where !replica.peerNodes.contains(node) { retain(node) }
        for node in replica.peerNodes where !nodes.contains(node) { release(node) }
        replica.peerNodes = nodes
    }

    private func retain(_ node: UInt64) {
        if let number = peerNumber(node) {
            peers[number].groupCount += 1
            return
        }
        var peer = PeerNode(node)
        peer.groupCount = 1
        deferrals.add(peer: node)
        peers.insert(peer, at: peers.firstIndex { $0.node > node } ?? peers.count)
    }

    func release(_ node: UInt64) {
        guard let number = peerNumber(node) else { return }
        peers[number].groupCount -= 1
        if peers[number].groupCount == 0 {
            strangers += peers[number].outbox
            peers.remove(at: number)
            deferrals.remove(peer: node)
            crowded = peers.filter(\.isCrowded).map(\.node)
        }
    }

    private func peerNumber(_ node: UInt64) -> Int? { peers.firstIndex { $0.node == node } }
}

extension Replica {
    /// Whether the replica follows nobody, and has not begun an election.
    fileprivate var lacksLeader: Bool { raft.role == .follower && raft.leader == nil }
}
