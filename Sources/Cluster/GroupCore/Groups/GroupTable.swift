// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// All groups, looked up by hash and iterated by id.
struct GroupTable: Sendable {
    /// The ids, ascending by their bytes.
    private(set) var ids: [String] = []
    // Only for lookups: its order differs in each process.
    private var groups: [HashedID: Group] = [:]
    /// The sum of ``Group/footprint``.
    private(set) var footprint = 0

    var count: Int { ids.count }

    subscript(id: String) -> Group? { groups[HashedID(id)] }

    func contains(_ id: String) -> Bool { groups.index(forKey: HashedID(id)) != nil }

    /// Changes a group in place; returns `nil` if it does not exist.
    @discardableResult
    mutating func change<Result>(_ id: String, _ body: (inout Group) -> Result) -> Result? {
        guard let index = groups.index(forKey: HashedID(id)) else { return nil }
        footprint -= groups.values[index].footprint
        defer { footprint += groups.values[index].footprint }
        return body(&groups.values[index])
    }

    mutating func insert(_ group: Group) {
        let former = groups.updateValue(group, forKey: HashedID(group.id))
        footprint += group.footprint - (former?.footprint ?? 0)
        guard former == nil else { return }
        ids.insert(group.id, at: ids.partitionPoint { $0.precedes(group.id) })
    }

    mutating func remove(_ id: String) {
        guard let group = groups.removeValue(forKey: HashedID(id)) else { return }
        footprint -= group.footprint
        ids.remove(at: ids.partitionPoint { $0.precedes(id) })
    }
}
