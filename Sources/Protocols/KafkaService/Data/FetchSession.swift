// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import KafkaProtocol
internal import Records

/// The partitions that a client fetches, and which of them have to be visited.
///
/// In a fetch session (KIP-227), requests name only changed partitions, and responses only those with
/// news. A session belongs to its connection, which limits their number: after a reconnect the client
/// gets an error and starts a new session. A request without a session has one with the id 0 for its
/// duration.
///
/// Invariant: a row is due, or it is idle and subscribed to its partition's changes. So the work of a
/// request does not depend on the number of idle rows.
///
/// Owned by the connection's event loop.
final class FetchSession {
    /// The state of a row that lasts from request to request.
    private struct Entry {
        /// Rows are served in ascending order; one that has returned records gets the highest.
        var turn: Int
        var isDue = true
        var isForgotten = false
        var subscribed: Partition?
        /// The values that the client was last sent.
        var said: (highWatermark: Int64, lastStable: Int64, logStart: Int64) = (-1, -1, -1)
    }

    /// The limit for partitions in a session.
    static let entriesMax = 10_000
    /// The memory of a row with its entry and its place, in bytes.
    private static let rowSize = 512

    let id: Int32
    /// The epoch that the next request must carry.
    private(set) var epoch: Int32 = 1
    /// A row keeps its place until it is forgotten.
    var rows: [FetchRow]
    /// The places of the rows to visit, in the order of serving once ``collectChanges()`` was called.
    private(set) var due: [Int]
    let changes = ChangeQueue()

    private var entries: [Entry]
    private var positions: [FetchRow.Key: Int] = [:]
    private var freePositions: [Int] = []
    private var turnCount: Int
    private var counted: (budget: MemoryBudget, rowCount: Int)?
    /// The scope in which the rights of the rows were checked; `nil` if they must be checked again.
    private var scope: RequestScope?
    private var nearby: NearbyReplicas?
    private var isolation = Isolation.uncommitted

    init(id: Int32, items: [FetchRow.Item]) {
        self.id = id
        rows = items.map { FetchRow(item: $0) }
        entries = items.indices.map { Entry(turn: $0) }
        due = Array(items.indices)
        turnCount = items.count
        guard id != 0 else { return }
        for (index, item) in items.enumerated() {
            // As in a later request, the last mention of a partition counts.
            if let earlier = positions.updateValue(index, forKey: item.key) { free(earlier) }
        }
        due.removeAll { entries[$0].isForgotten }
    }

    deinit {
        changes.close()
        counted?.budget.giveBack((counted?.rowCount ?? 0) * Self.rowSize)
    }

    /// Counts the rows that were added since the last call; returns `false` if they do not fit.
    func count(in budget: MemoryBudget) -> Bool {
        let added = rows.count - (counted?.rowCount ?? 0)
        guard added == 0 || budget.takeIfFree(added * Self.rowSize) else { return false }
        counted = (budget, rows.count)
        return true
    }

    var isEmpty: Bool { rows.count == freePositions.count }

    /// The places of all rows.
    var allPositions: [Int] { rows.indices.filter { !entries[$0].isForgotten } }

    // MARK: Requests

    /// Updates and adds partitions, removes forgotten ones, and advances the epoch.
    ///
    /// - Returns: Whether the session has room for all partitions.
    func change(_ changed: [FetchRow.Item], forgetting forgotten: [FetchRow.Key]) -> Bool {
        epoch = epoch == Int32.max ? 1 : epoch + 1
        if !forgotten.isEmpty {
            for key in forgotten { positions.removeValue(forKey: key).map(free) }
            due.removeAll { entries[$0].isForgotten }
        }
        for item in changed {
            guard let index = positions[item.key] ?? add(item) else { return false }
            rows[index].item = item
            markDue(index)
        }
        return true
    }

    private func add(_ item: FetchRow.Item) -> Int? {
        guard positions.count < Self.entriesMax else { return nil }
        let entry = Entry(turn: nextTurn(), isDue: false)
        let index = freePositions.popLast() ?? rows.count
        if index == rows.count {
            rows.append(FetchRow(item: item))
            entries.append(entry)
        } else {
            (rows[index], entries[index]) = (FetchRow(item: item), entry)
        }
        positions[item.key] = index
        return index
    }

    private func free(_ index: Int) {
        entries[index].subscribed?.unsubscribe(changes, slot: index)
        entries[index] = Entry(turn: 0, isDue: false, isForgotten: true)
        rows[index].partition = nil
        freePositions.append(index)
    }

    private func nextTurn() -> Int {
        defer { turnCount += 1 }
        return turnCount
    }

    /// Has the rights of all rows checked again, since the connection has another caller.
    func forgetRights() { scope = nil }

    /// Clears the results of the last request, and finds the partitions that are not known or have ended.
    func begin(_ context: RequestContext, nearby: NearbyReplicas?, isolation: Isolation) {
        let keepsRights = scope?.noticesNewRules() == false
        if !keepsRights { scope = context.scope }
        if !keepsRights || nearby != self.nearby || isolation != self.isolation {
            allPositions.forEach(markDue)
        }
        (self.nearby, self.isolation) = (nearby, isolation)
        collectChanges()
        for index in due {
            let known = keepsRights ? rows[index].partition : nil
            rows[index] = FetchRow(item: rows[index].item, partition: known)
            if known?.readState.isWithdrawn != false { rows[index].resolve(context) }
        }
    }

    // MARK: Rows to visit

    func markDue(_ index: Int) {
        guard !entries[index].isDue, !entries[index].isForgotten else { return }
        entries[index].isDue = true
        due.append(index)
    }

    /// Adds the rows whose partitions have changed to those that are due.
    func collectChanges() {
        changes.take().forEach(markDue)
        due.sort { entries[$0].turn < entries[$1].turn }
    }

    /// Drops the records that were read, and leaves idle rows alone until their partitions change.
    func rest() {
        for index in due {
            rows[index].batches = nil
            subscribe(index)
            entries[index].isDue = !rows[index].isIdle || (id != 0 && hasNews(index))
        }
        due.removeAll { !entries[$0].isDue }
    }

    private func subscribe(_ index: Int) {
        let partition = rows[index].partition
        guard entries[index].subscribed !== partition else { return }
        entries[index].subscribed?.unsubscribe(changes, slot: index)
        entries[index].subscribed = partition
        partition?.subscribe(changes, slot: index, after: rows[index].version)
    }

    // MARK: Responses

    private func hasNews(_ index: Int) -> Bool {
        rows[index].isRedirected || rows[index].byteCount > 0
            || entries[index].said != (
                rows[index].highWatermark, rows[index].lastStable, rows[index].logStart
            )
    }

    /// Ends a request, and returns the rows of its response.
    ///
    /// - Parameter isIncremental: Whether to leave out the rows without news.
    func respond(isIncremental: Bool) -> [FetchRow] {
        guard id != 0 else { return rows }
        let sent = isIncremental ? due.filter(hasNews) : allPositions
        defer { rest() }
        return sent.map { index in
            entries[index].said = (
                rows[index].highWatermark, rows[index].lastStable, rows[index].logStart
            )
            if rows[index].byteCount > 0 { entries[index].turn = nextTurn() }
            return rows[index]
        }
    }
}
