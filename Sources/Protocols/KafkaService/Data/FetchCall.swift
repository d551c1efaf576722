// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import KafkaProtocol
internal import Meters
internal import NIOCore
internal import Records
internal import TransactionCore

/// One fetch request: reads records, and waits for more if the client asks for a minimum.
///
/// ```
/// look ──enough, failed or late──▶ answer
///   │ ▲
///   ▼ │ records or memory came, or the wait is over
///  wait
/// ```
///
/// The event loop itself reads a few records that are in the page cache; a reader thread reads the
/// rest in one go. A waiting fetch holds no records, only the request. Each look
/// visits only the rows that its ``FetchSession`` has due.
///
/// Owned by the connection's event loop.
final class FetchCall {
    /// The longest wait for memory, after which a response has only the records that fit.
    ///
    /// It is below the timeouts of clients. The next fetch gets the place in the queue back, so only
    /// clients that have stopped reading leave it.
    private static let memoryWaitMax = TimeAmount.seconds(5)
    /// The bytes after which the event loop leaves the reads to a thread, since its other clients wait.
    private static let loopBytesMax = 512 << 10

    let answer: Answer
    let version: Int16
    let isolation: Isolation
    let bytesMin: Int
    let bytesMax: Int
    let connection: KafkaConnection
    private let reader: SharedReads.Reader
    private var scope: RequestScope
    /// The servers in the client's rack; `nil` if it names none.
    let nearby: NearbyReplicas?
    let session: FetchSession
    /// Whether the response leaves out partitions without news.
    let isIncremental: Bool
    private var timer: Scheduled<Void>?
    /// Whether the time to wait is over.
    private(set) var isLate: Bool
    private var isAnswered = false
    private let waitMilliseconds: Int64
    private var waitStart: Moment?
    /// The place in the queue for memory.
    private var ticket: MemoryBudget.Ticket?
    private var memoryTimer: Scheduled<Void>?
    private var mayWaitForMemory = true
    /// Nanoseconds in which the call has waited for records.
    private(set) var waited: Int64 = 0

    init(
        _ request: FetchRequest, session: FetchSession, answer: Answer, context: RequestContext,
        connection: KafkaConnection
    ) {
        self.answer = answer
        version = context.apiVersion
        scope = context.scope
        self.connection = connection
        reader = connection.handlers.sharedReads.reader(connection.identity.id)
        self.session = session
        isIncremental = request.sessionEpoch > 0
        isolation = Isolation(level: request.isolationLevel)
        let settings = connection.settings
        // With a limit of 0 the first batch is returned all the same, as in Kafka.
        bytesMax = min(
            max(1, Int(request.maxBytes)), settings.fetchBytesMax,
            connection.handlers.broker.usage.answerSizeMax(
                for: connection.caller, clientID: context.clientID))
        bytesMin = min(max(0, Int(request.minBytes)), bytesMax)
        waitMilliseconds = min(Int64(max(0, request.maxWaitMs)), settings.fetchWaitMax)
        isLate = waitMilliseconds == 0
        let handlers = connection.handlers
        nearby =
            request.rackId.isEmpty
            ? nil
            : NearbyReplicas(
                inRack: request.rackId,
                among: handlers.endpoints(
                    advertised: connection.advertised, inRack: request.rackId),
                seenBy: handlers.brokerID)
        session.begin(context, nearby: nearby, isolation: isolation)
    }

    /// Reads records, then answers or waits.
    func look() {
        if ticket == nil { look(with: Reservation(in: connection.responses)) }
    }

    private func look(with memory: Reservation) {
        guard !isAnswered else { return }
        if let start = waitStart.take() { waited += .now - start }
        checkAccess()
        session.collectChanges()
        let room = min(bytesMax, connection.pace.size(in: connection.responses))
        let source = memory.claiming(SocketMemory.source(reusing: connection.handlers.readBuffers))
        var left = room
        var slow: [Int] = []
        for index in session.due where examine(&session.rows[index], at: index) {
            guard left > 0 else {
                session.rows[index].isPassedOver = true
                continue
            }
            let offset = Offset(session.rows[index].item.offset)
            if session.rows[index].partition?.isArchived(offset) == true {
                guard let found = takeArchived(index, left: left, into: source) else { continue }
                session.rows[index].take(found, in: memory, left: &left, isFirst: left == room)
                continue
            }
            guard slow.isEmpty, room - left < Self.loopBytesMax,
                let found = readCached(index, left: left, into: source)
            else {
                slow.append(index)
                continue
            }
            session.rows[index].take(found, in: memory, left: &left, isFirst: left == room)
        }
        guard !slow.isEmpty else { return decide() }
        readOnThread(slow, in: memory, left: left, isFirst: left == room)
    }

    /// Asks for the right to read again if the access rules have changed since.
    private func checkAccess() {
        guard scope.noticesNewRules() else { return }
        for index in session.allPositions {
            guard let partition = session.rows[index].partition,
                !scope.allows(.read, on: Resource(.topic, partition.topic))
            else { continue }
            session.rows[index].partition = nil
            session.rows[index].errorCode = .topicAuthorizationFailed
            session.markDue(index)
        }
    }

    private func readCached(_ index: Int, left: Int, into source: @escaping BatchMemory.Source)
        -> FetchedBatches?
    {
        let item = session.rows[index].item
        do throws(Fault) {
            return try session.rows[index].partition?.readStored(
                from: Offset(item.offset), bytesMax: min(item.bytesMax, left), isolation: isolation,
                mayBlock: false, into: source, as: reader)
        } catch {
            // The reader thread repeats the read and reports the error.
            return nil
        }
    }

    /// Takes records that were read from the bucket; the session hears of those that are not here yet.
    ///
    /// So all such partitions are read together, and no local records wait for them.
    private func takeArchived(_ index: Int, left: Int, into source: @escaping BatchMemory.Source)
        -> FetchedBatches?
    {
        let item = session.rows[index].item
        do throws(Fault) {
            return try session.rows[index].partition?.takeArchived(
                from: Offset(item.offset), bytesMax: min(item.bytesMax, left), isolation: isolation,
                into: source, orTell: session.changes, slot: index)
        } catch {
            // Consumers retry after a storage error, and keep their position.
            let isOfBucket = error.code == .dataLoss || error.code == .overloaded
            session.rows[index].fail(isOfBucket ? Fault(.storageFailed, error.message) : error)
            return nil
        }
    }

    private func readOnThread(_ positions: [Int], in memory: Reservation, left: Int, isFirst: Bool)
    {
        let asked = positions.map { session.rows[$0] }
        let (loop, connection, id) = (answer.loop, answer.connection, answer.id)
        let source = memory.claiming(
            SocketMemory.source(reusing: self.connection.handlers.readBuffers))
        let isQueued = asked.first?.partition?.onReaderThread { [reader] in
            let read = Self.read(
                asked, as: reader, into: source, of: memory, left: left, isFirst: isFirst)
            loop.execute { connection.value.fetches[id]?.take(read, at: positions) }
        }
        guard isQueued == true else {
            for index in positions { session.rows[index].errorCode = .notLeaderOrFollower }
            return decide()
        }
    }

    private static func read(
        _ rows: [FetchRow], as reader: SharedReads.Reader,
        into source: @escaping BatchMemory.Source, of memory: Reservation,
        left: Int, isFirst: Bool
    )
        -> [FetchRow]
    {
        var rows = rows
        var isFirst = isFirst
        var left = left
        for number in rows.indices {
            guard let partition = rows[number].partition else { continue }
            guard left > 0 else {
                rows[number].isPassedOver = true
                continue
            }
            let item = rows[number].item
            do throws(Fault) {
                let found = try partition.readStored(
                    from: Offset(item.offset), bytesMax: min(item.bytesMax, left),
                    isolation: rows[number].isolation, mayBlock: true, into: source, as: reader)
                guard let found else { continue }
                rows[number].take(found, in: memory, left: &left, isFirst: isFirst)
                isFirst = isFirst && found.isEmpty
            } catch {
                rows[number].fail(error)
            }
        }
        return rows
    }

    private func take(_ read: [FetchRow], at positions: [Int]) {
        guard !isAnswered, ticket == nil else { return }
        // A look in between may have withdrawn the right to read.
        for (row, index) in zip(read, positions) where session.rows[index].partition != nil {
            session.rows[index] = row
            session.markDue(index)
        }
        decide()
    }

    private func decide() {
        var (found, shortage) = (0, 0)
        var isFinal = isLate || session.isEmpty
        for index in session.due {
            // The end of a confirmation continues the call.
            guard session.rows[index].confirmation != .underWay else { return }
            // Only the first partition with records is waited for; the others get their turns later.
            if found == 0, shortage == 0 { shortage = session.rows[index].shortage }
            found += session.rows[index].byteCount
            // If the response is full, waiting would add nothing.
            if session.rows[index].isRedirected || session.rows[index].hasMore { isFinal = true }
        }
        if shortage > 0, mayWaitForMemory { return wait(forMemory: shortage) }
        if isFinal || found >= bytesMin { finish() } else { wait() }
    }

    // MARK: Waiting

    private func wait() {
        waitStart = .now
        let (loop, connection, id) = (answer.loop, answer.connection, answer.id)
        if timer == nil {
            timer = loop.scheduleTask(in: .milliseconds(waitMilliseconds)) {
                connection.value.fetches[id]?.endWait()
            }
        }
        // The records are read again, together with the new ones.
        session.rest()
        session.changes.wait { loop.execute { connection.value.fetches[id]?.look() } }
    }

    private func wait(forMemory bytes: Int) {
        session.rest()
        let (loop, bound, id, budget) = (
            answer.loop, answer.connection, answer.id, connection.responses
        )
        if memoryTimer == nil {
            memoryTimer = loop.scheduleTask(in: Self.memoryWaitMax) {
                bound.value.fetches[id]?.endMemoryWait()
            }
        }
        let resume: @Sendable () -> Void = {
            let memory = Reservation(in: budget, credit: bytes)
            loop.execute {
                guard let call = bound.value.fetches[id] else { return }
                call.ticket = nil
                call.look(with: memory)
            }
        }
        ticket = budget.take(bytes, resuming: connection.expiredTicket.take(), orWait: resume)
        if ticket == nil { resume() }
    }

    private func endWait() {
        isLate = true
        look()
    }

    /// Ends the wait; the response contains the records found so far.
    func expire() {
        isLate = true
        endMemoryWait()
    }

    private func endMemoryWait() {
        mayWaitForMemory = false
        connection.expiredTicket = ticket
        ticket.take().map(connection.responses.cancel)
        look()
    }

    /// Cancels the fetch after the client has disconnected.
    func cancel() {
        isAnswered = true
        timer?.cancel()
        memoryTimer?.cancel()
        ticket.take().map(connection.responses.cancel)
    }

    private func finish() {
        guard !isAnswered else { return }
        cancel()
        connection.finish(self)
    }
}

extension Isolation {
    /// The isolation for a level of Kafka's protocol; an unknown one shows nothing that may be aborted.
    init(level: Int8) { self = level == 0 ? .uncommitted : .committed }
}
