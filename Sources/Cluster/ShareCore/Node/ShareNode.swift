// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Completions
internal import Faults
package import GroupCore

/// The share sessions of a server, and the share partitions that it leads.
///
/// One thread owns the node. That thread calls ``endTurn()`` after inputs and completions, and at
/// ``nextDeadline`` at the latest.
package final class ShareNode {
    /// Identifies a share session by its share group, member id and principal.
    private struct SessionKey: Hashable {
        var group: HashedID
        var member: HashedID
        var principal: HashedID
    }

    /// The maximum length of a group id or a member id, in bytes.
    private static let idSizeMax = 1024

    private let context: ShareContext
    // Never iterate over these dictionaries unsorted: their order differs between processes.
    private var sessions: [SessionKey: ShareSession] = [:]
    /// The sessions that each connection has opened.
    ///
    /// Only that connection may fetch in a session, but any connection may acknowledge records.
    private var sessionKeysByConnection: [UInt64: [SessionKey]] = [:]

    /// Creates a server's share node.
    ///
    /// The host must outlive the node, and the node must outlive the host's completions.
    ///
    /// - Parameter footprintMax: The limit of the node's estimated memory, in bytes.
    package init(_ host: any ShareHost, footprintMax: Int) {
        context = ShareContext(host, footprintMax: footprintMax)
    }

    /// The estimated memory of all sessions, share partition leaders and in-flight records, in
    /// bytes.
    package var footprint: Int { context.sessionAndLeaderFootprint + context.recordFootprint }

    /// The estimated memory of the sessions and share partition leaders, without the records in
    /// flight, in bytes.
    package var sessionAndLeaderFootprint: Int { context.sessionAndLeaderFootprint }

    /// Returns the part of `footprintMax` that sessions and share partition leaders may use.
    ///
    /// The rest of the memory is left to in-flight records.
    package static func sessionAndLeaderLimit(of footprintMax: Int) -> Int { footprintMax / 4 * 3 }

    /// When the next timer expires, on the monotonic clock; `nil` if no timer is set.
    package var nextDeadline: Int64? { context.agenda.nextDeadline }

    /// The share groups whose dead letters cannot be written, sorted by id, with one reason each.
    package var deadLetterFailures: [DeadLetterFailure] {
        guard !context.deadLetterErrors.isEmpty else { return [] }
        return Dictionary(
            context.deadLetterErrors.map { ($0.key.group, $0.value) }, uniquingKeysWith: min
        )
        .sorted { $0.key < $1.key }.map { DeadLetterFailure(group: $0.key, reason: $0.value) }
    }

    /// Applies changed settings, and runs the sessions and share partition leaders that have work
    /// due.
    package func endTurn() {
        context.refreshSettings()
        context.agenda.run(at: context.now)
    }

    // MARK: Clients

    /// Handles a ShareFetch or ShareAcknowledge request, and calls `respond` exactly once.
    package func receive(_ request: ShareRequest, then respond: @escaping (ShareResponse) -> Void) {
        context.refreshSettings()
        let key = SessionKey(
            group: HashedID(request.group), member: HashedID(request.member),
            principal: HashedID(request.principal))
        do throws(ShareError) {
            if request.epoch == ShareRequest.openingEpoch { try openSession(key, for: request) }
            guard let session = sessions[key],
                request.fetch == nil || request.connection == session.connection
            else { throw .sessionNotFound }
            try session.beginRequest(request, then: respond)
            if request.epoch == ShareRequest.closingEpoch { closeSession(key) }
        } catch {
            if error == .sessionLimitReached { closeSession(key) }
            respond(ShareResponse(error: error))
        }
    }

    /// Opens a share session, which replaces any earlier session with the same key.
    private func openSession(_ key: SessionKey, for request: ShareRequest) throws(ShareError) {
        guard [request.group, request.member].allSatisfy({ 1...Self.idSizeMax ~= $0.utf8.count })
        else {
            throw .invalid("the ids of group and member must have 1 to \(Self.idSizeMax) bytes")
        }
        guard request.fetch != nil else { throw .invalidSessionEpoch }
        guard request.partitions.values.allSatisfy(\.isEmpty) else {
            throw .invalid("the request that opens a share session cannot acknowledge records")
        }
        closeSession(key)
        sessions[key] = ShareSession(for: request, context)
        sessionKeysByConnection[request.connection, default: []].append(key)
    }

    private func closeSession(_ key: SessionKey) {
        guard let session = sessions.removeValue(forKey: key) else { return }
        sessionKeysByConnection[session.connection]?.removeAll { $0 == key }
        if sessionKeysByConnection[session.connection]?.isEmpty == true {
            sessionKeysByConnection[session.connection] = nil
        }
        session.close()
    }

    /// Closes the sessions of a closed connection, and releases their records.
    package func closeSessions(of connection: UInt64) {
        for key in sessionKeysByConnection.removeValue(forKey: connection) ?? [] {
            closeSession(key)
        }
    }

    /// Closes the sessions of a connection that the server itself has closed.
    ///
    /// Their acquired records become available again, with unchanged delivery counts.
    package func closeSessionsKeepingDeliveryCounts(of connection: UInt64) {
        for key in sessionKeysByConnection[connection] ?? [] { sessions[key]?.unlockRecords() }
        closeSessions(of: connection)
    }

    /// Completes the waiting fetches of a connection with empty responses.
    package func endFetches(of connection: UInt64) {
        for key in sessionKeysByConnection[connection] ?? [] { sessions[key]?.endFetch() }
    }

    // MARK: The server

    /// Fails all pending requests; the host must not run any completion afterwards.
    package func stop() {
        for leader in context.allLeaders { leader.end(because: .stopping) }
        for connection in sessionKeysByConnection.keys.sorted() { closeSessions(of: connection) }
    }

    /// Wakes the share partition leaders of a partition whose term or offsets have changed.
    package func handleLogChange(of partition: GroupPartition) {
        for leader in context.leaders(of: partition) { leader.wake() }
    }

    /// Loads a share partition if necessary, and verifies that its state epoch is still current.
    ///
    /// The group's coordinator asks for this with a ``ResumeShareCall``.
    package func loadOrVerifyState(of key: ShareKey) {
        // The error can be dropped: the coordinator retries.
        _ = try? context.openLeader(of: key).verifyEpoch()
    }

    // MARK: Invariants

    /// Checks the invariants that hold after ``endTurn()``.
    package func checkInvariants() {
        precondition(
            sessionKeysByConnection.values.joined().count == sessions.count,
            "the connections do not list exactly the \(sessions.count) open sessions")
        for (key, session) in sessions {
            precondition(
                sessionKeysByConnection[session.connection]?.contains(key) == true,
                "connection \(session.connection) does not list its session")
            session.checkInvariants()
        }
        let openSessions = Set(sessions.values.map(\.id))
        for leader in context.allLeaders { leader.checkInvariants(openSessions: openSessions) }
        precondition(
            context.deadLetterErrors.keys.allSatisfy { context.leader(of: $0) != nil },
            "dead letters are reported as blocked for a share partition without a leader")
        checkFootprints()
    }

    /// Checks that the memory totals equal the sums over all sessions and share partition leaders.
    private func checkFootprints() {
        let leaders = context.allLeaders
        let sessionBytes = sessions.values.reduce(0) { $0 + $1.footprint }
        let leaderBytes = leaders.reduce(0) { $0 + SharePartitionLeader.baseSize(of: $1.key) }
        let recordBytes = leaders.reduce(0) { $0 + $1.recordFootprint }
        precondition(
            context.sessionAndLeaderFootprint == sessionBytes + leaderBytes,
            "sessions and leaders take \(sessionBytes + leaderBytes) bytes, not \(context.sessionAndLeaderFootprint)"
        )
        precondition(
            context.sessionAndLeaderFootprint
                <= Self.sessionAndLeaderLimit(of: context.footprintMax),
            "sessions and leaders exceed their memory limit with \(context.sessionAndLeaderFootprint) bytes"
        )
        precondition(
            context.recordFootprint == recordBytes,
            "the records in flight take \(recordBytes) bytes, not \(context.recordFootprint)")
    }
}
