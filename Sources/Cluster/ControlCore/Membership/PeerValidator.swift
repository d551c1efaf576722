// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// Decides which servers may connect, based on this server's knowledge of the cluster's members.
///
/// Each startup of a server has its own id, which the cluster state records. A process that runs on
/// a copy of a member's data directory has the member's number and data directory id. There are
/// three kinds of copy:
///
/// - An old copy was made before the member's latest recorded startup, so it lacks Raft votes and
///   acknowledged records. It is told to stop.
/// - A copy with another `cluster.name` is a separate cluster. It is refused, but keeps running.
/// - Any other copy looks like a restart. It is refused while the member is connected, and told to
///   stop if the member stays connected.
///
/// Times are milliseconds of a clock that never jumps.
package struct PeerValidator: Sendable {
    /// The identity that another server sends in the handshake of one connection.
    package struct Peer: Sendable, Equatable {
        /// The peer's number; `nil` before its admission.
        package var server: UInt32?
        /// The id of the peer's data directory.
        package var store: UInt128
        /// The id of the peer's current startup, which changes with each restart.
        package var start: StartID
        /// The ids of the peer's recent startups.
        ///
        /// The cluster state may record any one of them as the peer's latest startup.
        ///
        /// The list is empty if the peer runs an earlier release.
        package var lineage: [StartID] = []
        /// The peer's `node.id`.
        package var name = ""
        /// The peer's `cluster.name`; empty if it runs an earlier release, or did not open the
        /// connection.
        package var clusterName = ""
        /// The address at which other servers reach the peer; empty if ``clusterName`` is empty.
        package var address = ""

        package init(
            server: UInt32?, store: UInt128, start: StartID, lineage: [StartID] = [],
            name: String = "",
            clusterName: String = "", address: String = ""
        ) {
            self.server = server
            self.store = store
            self.start = start
            self.lineage = lineage
            self.name = name
            self.clusterName = clusterName
            self.address = address
        }
    }

    /// Why a server may not connect.
    package struct Refusal: Sendable, Equatable {
        package var reason: String
        /// Whether the server can never connect with its data directory.
        package var isFinal = false
    }

    /// A refused process that runs on a copy of a member's data directory.
    private struct RefusedCopy {
        /// The number of the member whose data directory was copied.
        var server: UInt32
        var peer: Peer
        var refusal: Refusal
        var firstAttempt: Int64
        var lastAttempt: Int64
    }

    /// Milliseconds for which two processes must use the same data directory id before the second
    /// process counts as a copy.
    ///
    /// A shorter overlap may be a restart, since the connections of a dead server take time to
    /// close. Closing takes at most three times `PeerSettings.silenceMax`, and `overlapMax` is
    /// twice that closing time.
    package static let overlapMax: Int64 = 30_000
    /// Milliseconds for which a refused copy of a data directory is reported.
    package static let copyReportTime: Int64 = 600_000
    /// The maximum number of refused copies that are remembered.
    private static let copiesMax = 16

    /// This server's number; `nil` before its admission.
    package var localServer: UInt32?
    /// This server's `cluster.name`.
    package var clusterName = ""
    /// The servers that were declared permanently lost.
    package var lost: Set<UInt32> = []
    /// The other members by number; empty while they are not known.
    private var members: [UInt32: PeerServer] = [:]
    /// The highest server number that the cluster had assigned when ``members`` was set.
    private var lastServer: UInt32 = 0
    /// The peer of each open connection, oldest connection first.
    private var connections: [Peer] = []
    /// For each member, the process that connected most recently.
    private var lastConnected: [UInt32: Peer] = [:]
    /// The refused copies of data directories, in the order of their last connection attempts.
    private var copies: [RefusedCopy] = []

    package init() {}

    /// The numbers of the other members.
    package var memberNumbers: Set<UInt32> { Set(members.keys) }

    /// Sets the other members of the cluster, and the highest server number that it has assigned.
    package mutating func setMembers(_ members: [PeerServer], lastServer: UInt32) {
        self.members = Dictionary(members.map { ($0.number, $0) }) { $1 }
        self.lastServer = lastServer
        // Forget a process that now turns out to run on an old copy of a data directory. It may
        // have connected before this server knew of the member's later startups.
        lastConnected = lastConnected.filter { self.members[$0.key] != nil && !isOldCopy($0.value) }
    }

    // MARK: Connections

    /// Records a connection on which both servers have accepted each other.
    ///
    /// - Returns: Whether two different processes of one server are now connected. If so, the
    ///   caller must check again whether each connection is allowed.
    @discardableResult
    package mutating func connectionOpened(to peer: Peer) -> Bool {
        guard let number = peer.server else { return false }
        connections.append(peer)
        if members[number] != nil, genuineProcess(of: peer)?.start == peer.start {
            lastConnected[number] = peer
            // If this process was refused as a copy, it was in fact a restart. The process had
            // tried to connect while the connections of its predecessor were still open.
            copies.removeAll { $0.peer.server == peer.server && $0.peer.start == peer.start }
        }
        return connections.contains { $0.server == peer.server && $0.start != peer.start }
    }

    /// Records that an open connection has closed.
    package mutating func connectionClosed(to peer: Peer) {
        if let index = connections.firstIndex(of: peer) { connections.remove(at: index) }
    }

    /// The connected servers that have sent their addresses, ascending by number.
    package var connectedPeers: [PeerServer] {
        var servers: [PeerServer] = []
        for peer in connections {
            guard let number = peer.server, !peer.address.isEmpty,
                genuineProcess(of: peer)?.start == peer.start,
                !servers.contains(where: { $0.number == number })
            else { continue }
            servers.append(PeerServer(number: number, store: peer.store, address: peer.address))
        }
        return servers.sorted { $0.number < $1.number }
    }

    /// Chooses the real server among the connected processes that have the peer's number and data
    /// directory id.
    ///
    /// The process whose startup id is in the cluster state is preferred. Otherwise the first
    /// process to connect is chosen.
    private func genuineProcess(of peer: Peer) -> Peer? {
        let starts = connections.filter {
            $0.server == peer.server && $0.store == peer.store && permanentRefusal(of: $0) == nil
        }
        return starts.first(where: hasLatestStartID) ?? starts.first
    }

    /// Whether the peer's startup id is the latest that the cluster state has for its server
    /// number.
    private func hasLatestStartID(_ peer: Peer) -> Bool { member(for: peer)?.start == peer.start }

    /// The member that has the peer's server number, if there is one.
    private func member(for peer: Peer) -> PeerServer? { peer.server.flatMap { members[$0] } }

    // MARK: Accepting and refusing

    /// Returns the reason to refuse a peer's connection; `nil` if the peer may connect.
    package mutating func validate(_ peer: Peer, at now: Int64) -> Refusal? {
        if hasAnotherClusterName(peer) {
            let refusal = Refusal(
                reason:
                    "\(peer.name) has the cluster.name \(peer.clusterName), not \(clusterName)")
            guard let member = member(for: peer), member.store == peer.store else {
                return refusal
            }
            return recordRefusedCopy(peer, of: member.number, refusal, at: now)
        }
        if let refusal = permanentRefusal(of: peer) { return refusal }
        // A server without a number may only ask for admission.
        guard let number = peer.server else { return nil }
        guard number != localServer, members[number].map({ $0.store == peer.store }) ?? true else {
            return Refusal(reason: "server \(number) is registered with a different data directory")
        }
        // Always accept the process whose startup id is in the cluster state. While that process
        // runs, any later process with its server number must run on a copy.
        if hasLatestStartID(peer) { return nil }
        if let genuine = genuineProcess(of: peer) {
            guard genuine.start != peer.start else { return nil }
            return refuseSecondProcess(peer, asCopyOf: number, beside: genuine, at: now)
        }
        // Each startup raises a server's `incarnation` counter. A real restart would therefore have
        // a higher counter than the process that connected last.
        if let known = lastConnected[number]?.start, peer.start != known,
            peer.start.incarnation <= known.incarnation
        {
            return Refusal(
                reason: "server \(number) is also running on a copy of its data directory")
        }
        return nil
    }

    /// Returns the reason why a peer can never connect with its data directory; `nil` if there is
    /// none.
    package func permanentRefusal(of peer: Peer) -> Refusal? {
        // A peer with another cluster name is never refused permanently. One of the two servers may
        // run on a copied data directory, and it may be this server. The local cluster state then
        // says nothing about the peer.
        guard let number = peer.server, !hasAnotherClusterName(peer) else { return nil }
        if lost.contains(number) {
            return Refusal(
                reason:
                    "server \(number) was declared lost, and the cluster was recovered without it",
                isFinal: true)
        }
        // A number above `lastServer` belongs to a new member that this server has not heard of
        // yet.
        if number <= lastServer, number != localServer, members[number] == nil {
            return Self.removalRefusal(of: number)
        }
        if isOldCopy(peer) {
            return Refusal(
                reason: "server \(number) is running on an old copy of its data directory, which "
                    + "lacks the changes of a later run, or its cluster.id is damaged or was missing",
                isFinal: true)
        }
        guard let refusal = refusedCopy(peer)?.refusal, refusal.isFinal, !hasLatestStartID(peer)
        else {
            return nil
        }
        return refusal
    }

    /// The permanent refusal for a server that was removed from the cluster.
    package static func removalRefusal(of server: UInt32) -> Refusal {
        Refusal(reason: "server \(server) was removed from the cluster", isFinal: true)
    }

    /// Whether a peer runs on an old copy of its data directory.
    ///
    /// An old copy lacks the id of the server's latest startup, which the cluster state records.
    package func isOldCopy(_ peer: Peer) -> Bool {
        guard !hasAnotherClusterName(peer), let member = member(for: peer),
            member.store == peer.store, let recorded = member.start, peer.start != recorded
        else { return false }
        guard let lineage = StartLineage(peer.lineage) else {
            // An earlier release does not send the ids of its recent startups. Compare the
            // `incarnation` counters instead, which each startup raises.
            return peer.start.incarnation <= recorded.incarnation
        }
        return !lineage.includes(recorded)
    }

    private func hasAnotherClusterName(_ peer: Peer) -> Bool {
        !peer.clusterName.isEmpty && peer.clusterName != clusterName
    }

    // MARK: Copies

    /// The recently refused copies of members' data directories, in the order of their last
    /// connection attempts.
    package func refusedCopies(at now: Int64) -> [ServerReport.Refusal] {
        copies.filter { now - $0.lastAttempt < Self.copyReportTime }.map { copy in
            let location = copy.peer.address.isEmpty ? "" : " at \(copy.peer.address)"
            return ServerReport.Refusal(
                name: "a copy of server \(copy.server)\(location)", reason: copy.refusal.reason
            )
        }
    }

    /// The peer's entry in the list of refused copies, if there is one.
    private func refusedCopy(_ peer: Peer) -> RefusedCopy? {
        copies.first { $0.peer.server == peer.server && $0.peer.start == peer.start }
    }

    /// Refuses a second process of a connected server.
    ///
    /// The refusal becomes permanent after ``overlapMax``, but only if the cluster state has the
    /// startup id of the connected process.
    private mutating func refuseSecondProcess(
        _ peer: Peer, asCopyOf server: UInt32, beside genuine: Peer, at now: Int64
    ) -> Refusal {
        let overlap = now - (refusedCopy(peer)?.firstAttempt ?? now)
        let refusal = Refusal(
            reason: "server \(server) is running and connected, and a second process has a "
                + "copy of its data directory",
            isFinal: overlap >= Self.overlapMax && hasLatestStartID(genuine))
        return recordRefusedCopy(peer, of: server, refusal, at: now)
    }

    /// Remembers that a process on a copied data directory was refused, and returns `refusal`.
    private mutating func recordRefusedCopy(
        _ peer: Peer, of server: UInt32, _ refusal: Refusal, at now: Int64
    ) -> Refusal {
        let known = refusedCopy(peer)
        copies.removeAll { $0.peer.server == peer.server && $0.peer.start == peer.start }
        if copies.count == Self.copiesMax { copies.removeFirst() }
        copies.append(
            RefusedCopy(
                server: server, peer: peer.address.isEmpty ? known?.peer ?? peer : peer,
                refusal: refusal,
                firstAttempt: known?.firstAttempt ?? now, lastAttempt: now))
        return refusal
    }
}
