// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import Faults
public import GroupCore

// Consumer groups.
extension RequestScope {
    /// Returns the coordinator of consumer groups, for an operation on one of them.
    public func groups(
        for operation: Operation, on id: String
    ) throws(Fault) -> GroupCoordinator {
        try require(operation, on: Resource(.group, id))
        return broker.groups
    }

    /// Returns the coordinator of consumer groups, for an operation on several of them.
    ///
    /// - Returns: The groups that the caller has the right for, and the others.
    public func groups(
        for operation: Operation, on ids: [String]
    ) -> (coordinator: GroupCoordinator, allowed: [String], refused: [String]) {
        var allowed: [String] = []
        var refused: [String] = []
        for id in ids {
            if allows(operation, on: Resource(.group, id)) {
                allowed.append(id)
            } else {
                refused.append(id)
            }
        }
        return (broker.groups, allowed, refused)
    }

    /// Returns the server that coordinates a group; `nil` if there is none at the moment.
    public func coordinator(
        of id: String, for operation: Operation
    ) throws(Fault) -> UInt32? {
        guard allowsLookup(operation, on: Resource(.group, id)) else {
            throw denial(operation, "the group \(id)")
        }
        return broker.coordinator(of: id)
    }

    /// Lists the groups of this server that the caller may see, in the terms of Kafka's protocol.
    public func listGroups(_ request: ListGroups) async -> ListGroups.Answer {
        var answer = await broker.groups.listGroups(request)
        answer.groups.removeAll { !sees($0.groupID) }
        return answer
    }

    /// The groups of this server that the caller may see, by id.
    ///
    /// - Throws: ``Faults/ErrorCode/overloaded`` when too many requests wait,
    ///   ``Faults/ErrorCode/shuttingDown``.
    public func listGroups() async throws(Fault) -> [GroupListing] {
        try await broker.groups.listGroups().filter { sees($0.id) }
    }

    /// Whether a list may name a group.
    ///
    /// DESCRIBE on the cluster lists all groups that no rule denies.
    private func sees(_ id: String) -> Bool {
        let (rules, group) = (broker.accessRules, Resource(.group, id))
        guard rules.mode == .enforce else { return true }
        return allows(.describe, on: .cluster, isSilent: true)
            ? !rules.denies(.describe, on: group, caller.principal, from: caller.host)
            : allows(.describe, on: group, isSilent: true)
    }
}
