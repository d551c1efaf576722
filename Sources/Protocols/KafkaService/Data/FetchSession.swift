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
    private var places: [FetchRow.Key: Int] = [:]
    private var freePlaces: [Int] = []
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
        for (place, item) in items.enumerated() {
            // As in a later request, the last mention of a partition counts.
            if let earlier = places.updateValue(place, forKey: item.key) { free(earlier) }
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

    var isEmpty: Bool { rows.count == freePlaces.count }

    /// The places of all rows.
    var allPlaces: [Int] { rows.indices.filter { !entries[$0].isForgotten } }

    // MARK: Requests

    /// Updates and adds partitions, removes forgotten ones, and advances the epoch.
    ///
    /// - Returns: Whether the session has room for all partitions.
    func change(_ changed: [FetchRow.Item], forgetting forgotten: [FetchRow.Key]) -> Bool {
        epoch = epoch == Int32.max ? 1 : epoch + 1
        if !forgotten.isEmpty {
            for key in forgotten { places.removeValue(forKey: key).map(free) }
            due.removeAll { entries[$0].isForgotten }
        }
        for item in changed {
            guard let place = places[item.key] ?? add(item) else { return false }
            rows[place].item = item
            markDue(place)
        }
        return true
    }

    private func add(_ item: FetchRow.Item) -> Int? {
        guard places.count < Self.entriesMax else { return nil }
        let entry = Entry(turn: nextTurn(), isDue: false)
        let place = freePlaces.popLast() ?? rows.count
        if place == rows.count {
            rows.append(FetchRow(item: item))
            entries.append(entry)
        } else {
            (rows[place], entries[place]) = (FetchRow(item: item), entry)
        }
        places[item.key] = place
        return place
    }

    private func free(_ place: Int) {
        entries[place].subscribed?.unsubscribe(changes, slot: place)
        entries[place] = Entry(turn: 0, isDue: false, isForgotten: true)
        rows[place].partition = nil
        freePlaces.append(place)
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
            allPlaces.forEach(markDue)
        }
        (self.nearby, self.isolation) = (nearby, isolation)
        collectChanges()
        for place in due {
            let known = keepsRights ? rows[place].partition : nil
            rows[place] = FetchRow(item: rows[place].item, partition: known)
            if known?.readState.isWithdrawn != false { rows[place].resolve(context) }
        }
    }

    // MARK: Rows to visit

    func markDue(_ place: Int) {
        guard !entries[place].isDue, !entries[place].isForgotten else { return }
        entries[place].isDue = true
        due.append(place)
    }

    /// Adds the rows whose partitions have changed to those that are due.
    func collectChanges() {
        changes.take().forEach(markDue)
        due.sort { entries[$0].turn < entries[$1].turn }
    }

    /// Drops the records that were read, and leaves idle rows alone until their partitions change.
    func rest() {
        for place in due {
            rows[place].batches = nil
            subscribe(place)
            entries[place].isDue = !rows[place].isIdle || (id != 0 && hasNews(place))
        }
        due.removeAll { !entries[$0].isDue }
    }

    private func subscribe(_ place: Int) {
        let partition = rows[place].partition
        guard entries[place].subscribed !== partition else { return }
        entries[place].subscribed?.unsubscribe(changes, slot: place)
        entries[place].subscribed = partition
        partition?.subscribe(changes, slot: place, after: rows[place].version)
    }

    // MARK: Responses

    private func hasNews(_ place: Int) -> Bool {
        rows[place].isRedirected || rows[place].byteCount > 0
            || entries[place].said != (
                rows[place].highWatermark, rows[place].lastStable, rows[place].logStart
            )
    }

    /// Ends a request, and returns the rows of its response.
    ///
    /// - Parameter isIncremental: Whether to leave out the rows without news.
    func respond(isIncremental: Bool) -> [FetchRow] {
        guard id != 0 else { return rows }
        let sent = isIncremental ? due.filter(hasNews) : allPlaces
        defer { rest() }
        return sent.map { place in
            entries[place].said = (
                rows[place].highWatermark, rows[place].lastStable, rows[place].logStart
            )
            if rows[place].byteCount > 0 { entries[place].turn = nextTurn() }
            return rows[place]
        }
    }
}
