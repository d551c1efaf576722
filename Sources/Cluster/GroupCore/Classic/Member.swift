// SPDX-License-Identifier: Apache-2.0

struct Member: Sendable {
    /// The request that a member waits for.
    enum Waiting: Sendable, Equatable {
        case nothing
        case join(RequestID)
        case sync(RequestID)
    }

    var id: String
    var instanceID: String?
    var clientID: String
    var clientHost: String
    var sessionTimeout: Int64
    var rebalanceTimeout: Int64
    var protocols: [JoinGroup.Offer]
    /// The leader's assignment in the stable generation; empty in other phases.
    var assignment: [UInt8] = []
    var waiting: Waiting = .nothing
    /// Whether the member never got an answer: it may not know its id, and cannot send heartbeats.
    var isNew = true
    /// The time at which the member's session ends, unless it waits.
    var sessionDeadline: Int64

    init(id: String, _ request: JoinGroup, sessionDeadline: Int64) {
        self.id = id
        instanceID = request.instanceID
        clientID = request.clientID
        clientHost = request.clientHost
        sessionTimeout = request.sessionTimeout
        rebalanceTimeout = Self.bounded(request.rebalanceTimeout)
        protocols = request.protocols
        self.sessionDeadline = sessionDeadline
    }

    init(_ stored: GroupMetadata.Member, sessionDeadline: Int64) {
        id = stored.memberID
        instanceID = stored.instanceID
        clientID = stored.clientID
        clientHost = stored.clientHost
        sessionTimeout = stored.sessionTimeout
        rebalanceTimeout = stored.rebalanceTimeout
        protocols = stored.protocols
        assignment = stored.assignment
        isNew = false
        self.sessionDeadline = sessionDeadline
    }

    var isStatic: Bool { instanceID != nil }

    var joinRequest: RequestID? {
        if case .join(let request) = waiting { request } else { nil }
    }

    var syncRequest: RequestID? {
        if case .sync(let request) = waiting { request } else { nil }
    }

    /// The time at which the member is removed for its silence; `nil` while it waits for an answer,
    /// since it sends no heartbeats then.
    ///
    /// A new member that waits to join has a deadline too: its client may not know its id.
    var deadline: Int64? {
        waiting == .nothing || (isNew && joinRequest != nil) ? sessionDeadline : nil
    }

    /// The bytes that are kept for the member.
    var size: Int {
        protocols.reduce(
            id.utf8.count + clientID.utf8.count + clientHost.utf8.count
                + (instanceID?.utf8.count ?? 0) + assignment.count
        ) { $0 + $1.name.utf8.count + $1.metadata.count }
    }

    func supports(_ name: String) -> Bool {
        protocols.contains { $0.name.isSame(as: name) }
    }

    /// The member's metadata for a protocol; empty if it does not support that.
    func metadata(for name: String) -> [UInt8] {
        protocols.first { $0.name.isSame(as: name) }?.metadata ?? []
    }

    /// Updates the member from a new request to join.
    mutating func update(_ request: JoinGroup) {
        clientID = request.clientID
        clientHost = request.clientHost
        sessionTimeout = request.sessionTimeout
        rebalanceTimeout = Self.bounded(request.rebalanceTimeout)
        protocols = request.protocols
    }

    var stored: GroupMetadata.Member {
        GroupMetadata.Member(
            memberID: id, instanceID: instanceID, clientID: clientID, clientHost: clientHost,
            sessionTimeout: sessionTimeout, rebalanceTimeout: rebalanceTimeout,
            protocols: protocols, assignment: assignment)
    }

    /// Limits a rebalance timeout to what records can hold; clients ask for 2³¹ − 1 to wait for
    /// ever.
    private static func bounded(_ timeout: Int64) -> Int64 {
        min(max(timeout, 0), Int64(Int32.max))
    }
}
