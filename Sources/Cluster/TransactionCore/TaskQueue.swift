// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The transactional ids that wait for a task of which one runs at a time.
struct TaskQueue: Sendable {
    /// The number of tasks that were begun.
    private(set) var begunCount: UInt64 = 0
    /// The number of the last task that has succeeded.
    private(set) var succeededCount: UInt64 = 0
    private var isRunning = false
    private var ids: [TransactionalID] = []
    /// The same ids, for look-ups.
    private var members: Set<TransactionalID> = []

    mutating func add(_ id: TransactionalID) {
        if members.insert(id).inserted { ids.append(id) }
    }

    /// Whether to begin a task now.
    mutating func begin() -> Bool {
        guard !isRunning, !ids.isEmpty else { return false }
        isRunning = true
        begunCount += 1
        return true
    }

    /// Ends the task, and removes and returns the ids.
    mutating func finish(succeeded: Bool) -> [TransactionalID] {
        precondition(isRunning, "no task was begun")
        if succeeded { succeededCount = begunCount }
        isRunning = false
        members = []
        defer { ids = [] }
        return ids
    }

    /// Whether an id waits for the task.
    func contains(_ id: TransactionalID) -> Bool { members.contains(id) }

    /// Checks the invariants that hold after each input of the coordinator.
    ///
    /// - Parameter task: The name of the task, for the messages.
    func checkInvariants(task: String) {
        precondition(
            succeededCount <= begunCount,
            "\(task) \(succeededCount) has succeeded, but only \(begunCount) were begun")
        precondition(
            ids.isEmpty || isRunning, "\(ids.count) ids wait, but no \(task) is running")
        precondition(
            ids.count == members.count,
            "\(ids.count) ids are queued for the \(task), but the set has \(members.count)")
        for id in ids {
            precondition(
                members.contains(id), "\(id) is queued for the \(task), but not in the set")
        }
    }
}
