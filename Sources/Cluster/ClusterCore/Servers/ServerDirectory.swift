// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The members of the cluster, as a pure function of gossip's events.
///
/// Gossip only reports members and their status. Never derive votes or leadership from it.
public struct ServerDirectory: Sendable, Equatable {
    /// The members, sorted by name.
    public private(set) var members: [ClusterMember] = []

    /// A directory without members.
    public init() {}

    /// The members that are Cordwood servers, sorted by name.
    public var servers: [ClusterMember] { members.filter(\.isServer) }

    /// The member with a name.
    public func member(_ name: String) -> ClusterMember? {
        let index = position(of: name)
        return index < members.count && members[index].name == name ? members[index] : nil
    }

    /// Applies an event.
    ///
    /// A status that is reported again keeps its start time.
    ///
    /// - Returns: The event that describes the actual change, or `nil` if nothing changed.
    @discardableResult
    public mutating func apply(_ event: MemberEvent) -> MemberEvent? {
        var member = event.member
        let index = position(of: member.name)
        let known = index < members.count && members[index].name == member.name
        if case .removed = event {
            return known ? .removed(members.remove(at: index)) : nil
        }
        member.status = event.status ?? member.status
        guard known else {
            members.insert(member, at: index)
            checkInvariants()
            return MemberEvent(member, isNew: true)
        }
        let before = members[index]
        if before.status == member.status { member.since = before.since }
        guard before != member else { return nil }
        members[index] = member
        checkInvariants()
        return MemberEvent(member, isNew: before.status != .alive)
    }

    /// Replaces all members, where events may have been missed.
    ///
    /// - Returns: The changes: first the removed members, then the others by name.
    public mutating func replace(with current: [ClusterMember]) -> [MemberEvent] {
        let names = Set(current.map(\.name))
        let gone = members.filter { member in !names.contains(member.name) }
        var events = gone.compactMap { apply(.removed($0)) }
        for member in current.sorted(by: { $0.name < $1.name }) {
            if let event = apply(MemberEvent(member, isNew: true)) { events.append(event) }
        }
        return events
    }

    /// The index of a name, or the index at which to insert it.
    private func position(of name: String) -> Int {
        members.partitionPoint { $0.name < name }
    }

    /// Checks what must hold after each event.
    public func checkInvariants() {
        assert(
            zip(members, members.dropFirst()).allSatisfy { $0.name < $1.name },
            "members are sorted and their names differ")
    }
}

extension MemberEvent {
    /// The status that follows from an event, if any.
    fileprivate var status: ClusterMember.Status? {
        switch self {
        case .joined: .alive
        case .leaving: .leaving
        case .left: .left
        case .failed: .failed
        case .updated, .removed: nil
        }
    }
}
