// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import CommitLog
internal import DequeModule
internal import Encryption
internal import Faults
internal import KafkaProtocol
internal import Logging
internal import Meters
internal import NIOCore
internal import NIOTLS
internal import Sockets
internal import Traces
internal import TransactionCore

/// One client's connection: parses requests, and sends the responses in the same order.
///
/// ```
/// bytes ──▶ received ──frame──▶ begin ──▶ under way ──answer──▶ answer queue ──▶ bytes
/// ```
///
/// Requests run one at a time, as Kafka's clients expect, except for consecutive produce requests.
/// Those are all begun at once; the partition's queue keeps their batches in order. Frames that
/// cannot begin yet stay in the buffer. While too much is under way the socket is not read, so TCP
/// slows down clients that do not wait for responses (backpressure).
///
/// Owned by the connection's event loop.
final class KafkaConnection: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    let handlers: RequestHandlers
    let settings: KafkaSettings
    let logger: Logger
    let registry: ConnectionRegistry
    /// The connection as the coordinators of transactions know it.
    let identity: ClientConnection

    private(set) var context: ChannelHandlerContext?
    private(set) var received = ByteBuffer()
    private var underWay: Deque<UnderWay> = []
    private var nextID: UInt64 = 0
    /// The bytes of unanswered requests.
    let intake: Intake
    /// The budget of responses, and the size that fetches get of it.
    let responses: MemoryBudget
    /// The place in that budget's queue which the last fetch had to give up.
    var expiredTicket: MemoryBudget.Ticket?
    private(set) var pace = ResponsePace()
    /// Whether a produce request that is only partly queued blocks the following requests.
    var isHeldByRequest = false
    let appends = AppendPipeline { KafkaErrorCode($0).repeatsBatch }
    private var readIsHeld = false
    /// The minimum rate at which a request must arrive.
    private static let bytesPerSecondMin = 32 << 10
    /// The size up to which responses without records are not counted.
    static let bytesFree = 16 << 10

    /// The login of the client, which comes before all other requests.
    var login: Login
    /// Whether the connection uses TLS.
    private var isEncrypted = false
    /// Whether nobody on the network can read what the client sends.
    var isPrivate: Bool { isEncrypted || caller.isOnThisMachine }
    /// Responses that are written piece by piece, only with TLS.
    private var pieces = PieceQueue()
    /// Whether the next piece waits for its turn on the event loop.
    private var isPieceDue = false

    /// Whether written responses wait for others that are likely to be answered in this turn of the loop.
    private var isFlushDue = false
    /// The kinds of the requests that the client has sent, for measurements.
    private var requestKinds: [ApiKey: RequestWatch.Kind] = [:]

    /// The number of waits under way for which the client has used too much of a quota.
    private var waitsForQuota = 0
    /// The milliseconds to wait after the first bytes, because of too many connections.
    private var firstWait: Int64 = 0

    private var isBeginning = false
    private var isClosing = false
    private var isDraining = false
    /// Whether the channel has closed; requests with `acks=0` may still wait in ``received``.
    private(set) var hasDisconnected = false
    /// In seconds of the registry's clock.
    private var lastActivity: Int64 = 0
    private var frameBegan: Int64?
    private var hasAsked = false

    /// The client's name and version, from ApiVersions.
    var software = "" { didSet { client?.note(software: software) } }
    /// The client id of the latest request.
    var clientID: String? {
        didSet { if clientID != oldValue { client?.note(clientID: clientID ?? "") } }
    }
    /// The sender of the requests, as far as it has proven who it is.
    var caller = Caller(principal: .anonymous, host: "") {
        didSet {
            client?.note(caller)
            session?.forgetRights()
        }
    }
    /// The connection in the list of clients, while it is open.
    private var client: ConnectedClient?
    /// The address that the client is told for this node.
    private(set) var advertised = KafkaSettings.Address(host: "localhost", port: 9092)
    /// The fetch session of this connection.
    var session: FetchSession?
    /// The fetches under way, by request id.
    var fetches: [UInt64: FetchCall] = [:]
    /// Whether the connection may have share sessions.
    var isSharing = false
    /// Their longest lock in milliseconds, which delays the idle timeout: closing releases the records.
    var lockDuration: Int64 = 0
    /// The join under way, which is cancelled when the connection closes.
    var joining: Task<Void, Never>?

    var clientHost: String { caller.host }
    /// The scope of a request that begins now.
    var scope: RequestScope { handlers.broker.scope(of: caller) }

    /// A request that has begun, but whose answer has not been sent.
    private struct UnderWay {
        var id: UInt64
        var bytes: Int
        var produce: ProduceCall?
        var listing: Listing?
        /// The kind of request, once it is known.
        var key: ApiKey?
        var start: Moment
        var trace: RequestTrace
        /// Nanoseconds in which the request waited for records.
        var waited: Int64 = 0
        /// The code of the error in one of its partitions; one of the server's before its client's.
        var error: String?
        var answer: AnswerBytes?
        /// The records in the answer, whose memory is claimed as long as they live.
        var batches: [FetchedBatches] = []
        /// The time to call `expire`, in seconds of the registry's clock.
        var deadline: Int64
        var expire: (@Sendable () -> Void)?
    }

    init(
        handlers: RequestHandlers, budget: MemoryBudget, registry: ConnectionRegistry
    ) {
        self.handlers = handlers
        settings = handlers.settings
        intake = Intake(in: budget)
        responses = handlers.broker.memory.responses
        self.registry = registry
        logger = handlers.logger
        identity = handlers.broker.acceptConnection()
        login = Login(isNeeded: !handlers.settings.saslMechanisms.isEmpty, at: registry.seconds)
    }

    // MARK: Channel events

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func channelActive(context: ChannelHandlerContext) {
        caller = Caller(
            principal: .anonymous, host: context.remoteAddress?.hostAndZone ?? "unknown")
        advertised = settings.advertised ?? Self.reached(context.localAddress)
        lastActivity = registry.seconds
        client = handlers.broker.clients.add(.kafka, of: caller, port: context.remoteAddress?.port)
        firstWait = handlers.broker.usage.addConnection(from: clientHost)
        registry.add(self)
        context.fireChannelActive()
    }

    /// The address that the client connected to, which is reachable from its network.
    private static func reached(_ address: SocketAddress?) -> KafkaSettings.Address {
        KafkaSettings.Address(
            host: address?.hostAndZone ?? "localhost", port: Int32(clamping: address?.port ?? 9092))
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent {
            isEncrypted = true
            client?.note(tlsVersion: context.pipeline.syncOperations.tlsVersion ?? "")
            if let owner = CertificateOwner(of: context.pipeline.syncOperations) {
                caller = Caller(owner, host: caller.host)
            } else if settings.requiresAuthentication, settings.saslMechanisms.isEmpty {
                close(
                    because:
                        "authentication required: the certificate does not have exactly one name")
            }
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelInactive(context: ChannelHandlerContext) {
        hasDisconnected = true
        releaseIfDone()
        context.fireChannelInactive()
    }

    /// Ends all work after a disconnection, unless requests wait behind one with `acks=0`.
    ///
    /// Such a producer may close at once after sending, and never sends these requests again.
    private func releaseIfDone() {
        guard hasDisconnected, context != nil else { return }
        let isHeld = isHeldByRequest && underWay.last?.produce?.wantsAnswer == false
        guard isClosing || !isHeld || !hasWholeFrame else { return }
        isClosing = true
        pieces.close()
        registry.remove(self)
        if let client { handlers.broker.clients.remove(client) }
        client = nil
        for fetch in fetches.values { fetch.cancel() }
        fetches = [:]
        if isSharing { scope.closeShares(of: identity.id, isDismissal: isDraining) }
        joining?.cancel()
        joining = nil
        for request in underWay { request.produce?.count(in: intake.budget) }
        intake.close()
        underWay = []
        // Pending callbacks may keep this object alive, so release its memory.
        received = ByteBuffer()
        session = nil
        context = nil
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let reason = error.tlsFailure { return close(because: reason) }
        // The peer disconnected or the socket failed; no response can be sent.
        logger.debug(
            "Kafka connection failed",
            metadata: ["client": "\(clientHost)", "error": "\(error)"])
        context.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isClosing else { return }
        var bytes = unwrapInboundIn(data)
        let size = bytes.readableBytes
        client?.received(size)
        intake.add(size)
        if received.readableBytes == 0 {
            received = bytes
        } else {
            received.writeBuffer(&bytes)
        }
        // Not before these bytes, which a TLS handshake must precede.
        if firstWait > 0 {
            pause(milliseconds: firstWait)
            firstWait = 0
        }
        beginRequests()
    }

    func read(context: ChannelHandlerContext) {
        if shouldHoldReading() { readIsHeld = true } else { context.read() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable {
            writePiece()
            goOn()
        }
        context.fireChannelWritabilityChanged()
    }

    private func shouldHoldReading() -> Bool {
        if isClosing || isDraining || hasDisconnected || waitsForQuota > 0 { return true }
        // Over the connection's limit, stop reading while a request is under way or a whole one is
        // waiting. A single larger request must still be read to its end.
        if intake.held > settings.connectionBytesMax, !underWay.isEmpty || hasWholeFrame {
            return true
        }
        guard let context else { return true }
        let missing = bytesMissing
        return !intake.mayRead(
            partial: missing > 0 ? received.readableBytes : 0, missing: missing,
            orCall: { [me = NIOLoopBound(self, eventLoop: context.eventLoop)] in
                me.eventLoop.execute { me.value.roomCame() }
            })
    }

    /// Takes nothing more from the client for a time, since it has used too much of a quota.
    func pause(milliseconds: Int64) {
        guard milliseconds > 0, let context else { return }
        waitsForQuota += 1
        let me = NIOLoopBound(self, eventLoop: context.eventLoop)
        context.eventLoop.scheduleTask(in: .milliseconds(milliseconds)) { me.value.endPause() }
    }

    private func endPause() {
        waitsForQuota -= 1
        guard waitsForQuota == 0 else { return }
        restartTimeouts()
        if !hasAsked {
            login = Login(isNeeded: !settings.saslMechanisms.isEmpty, at: registry.seconds)
        }
        goOn()
    }

    private func roomCame() {
        restartTimeouts()
        goOn()
    }

    /// Forgives a time in which the client could send nothing.
    private func restartTimeouts() {
        lastActivity = registry.seconds
        if frameBegan != nil { frameBegan = registry.seconds }
    }

    /// Begins waiting requests and resumes reading, as far as the limits allow.
    func goOn() {
        guard !isClosing, let context else { return }
        beginRequests()
        guard readIsHeld, !shouldHoldReading() else { return }
        readIsHeld = false
        context.read()
    }

    // MARK: Requests

    private func beginRequests() {
        // A synchronous answer calls this function again; the loop below begins the next request.
        guard !isBeginning else { return }
        isBeginning = true
        defer { isBeginning = false }
        while !isClosing, !isDraining, let frame = takeFrame() { begin(frame) }
        releaseIfDone()
        if received.readableBytes == 0 {
            // No budget counts an empty buffer, and the next bytes come with their own.
            received = ByteBuffer()
        } else if received.readerIndex >= received.readableBytes {
            // A client that never pauses would otherwise fill ever more memory.
            received.discardReadBytes()
        }
        // The timeout for receiving applies only to incomplete requests.
        if received.readableBytes == 0 || hasWholeFrame {
            frameBegan = nil
        } else if frameBegan == nil {
            frameBegan = registry.seconds
        }
    }

    private var hasWholeFrame: Bool {
        frameSize.map { received.readableBytes >= $0 } ?? false
    }

    /// The number of bytes missing from the incoming request.
    private var bytesMissing: Int {
        frameSize.map { max(0, $0 - received.readableBytes) } ?? 0
    }

    /// The size of the incoming request with its length field; `nil` before the length has arrived.
    private var frameSize: Int? {
        received.getInteger(at: received.readerIndex, as: Int32.self).map { 4 + Int($0) }
    }

    /// Removes and returns the next whole frame, without its length, if it can begin.
    private func takeFrame() -> ByteBuffer? {
        guard let length = received.getInteger(at: received.readerIndex, as: Int32.self) else {
            return nil
        }
        let sizeMax =
            login.isOpen
            ? settings.requestBytesMax : min(settings.requestBytesMax, Login.requestBytesMax)
        guard length > 0, Int(length) <= sizeMax else {
            close(because: BadLength(length: length, lengthMax: sizeMax).reason)
            return nil
        }
        let total = 4 + Int(length)
        guard received.readableBytes >= total else {
            // Reserve the whole size only for small or half received requests: the length may be
            // bogus.
            if total <= max(1 << 20, 2 * received.readableBytes) {
                received.reserveCapacity(minimumWritableBytes: total - received.readableBytes)
            }
            return nil
        }
        let key = received.getInteger(at: received.readerIndex + 4, as: Int16.self)
        guard canBegin(isProduce: key == ApiKey.produce.rawValue) else { return nil }
        received.moveReaderIndex(forwardBy: 4)
        frameBegan = nil
        return received.readSlice(length: Int(length))
    }

    private func canBegin(isProduce: Bool) -> Bool {
        guard !isHeldByRequest, waitsForQuota == 0, pieces.isEmpty,
            hasDisconnected ? isProduce : context?.channel.isWritable == true
        else {
            return false
        }
        // Nothing begins behind another kind of request, so only the last can be one.
        return underWay.last.map { isProduce && $0.produce != nil } ?? true
    }

    /// Finds a request in constant time: ids are consecutive, and a producer may pipeline thousands.
    private func index(of id: UInt64) -> Int? {
        guard let first = underWay.first?.id, id >= first else { return nil }
        return Int(id - first)
    }

    private func begin(_ frame: ByteBuffer) {
        guard let context, !closeIfUserIsRemoved() else { return }
        lastActivity = registry.seconds
        hasAsked = true
        nextID += 1
        let start = Moment.now
        let trace = handlers.requests.trace(since: start)
        underWay.append(
            UnderWay(
                id: nextID, bytes: 4 + frame.readableBytes,
                listing: Listing(frame, in: handlers.broker.memory.listings), start: start,
                trace: trace, deadline: Int64.max))
        dispatch(
            frame, id: nextID, trace: trace.span, on: context.eventLoop,
            bound: NIOLoopBound(self, eventLoop: context.eventLoop))
    }

    /// Sets the kind and the deadline of a request that has just begun.
    func note(
        _ id: UInt64, produce: ProduceCall? = nil, deadlineSeconds: Int64? = nil,
        expire: (@Sendable () -> Void)? = nil
    ) {
        // A request that was answered synchronously is no longer in the queue.
        guard let position = index(of: id) else { return }
        underWay[position].produce = produce
        if let deadlineSeconds { underWay[position].deadline = registry.seconds + deadlineSeconds }
        underWay[position].expire = expire
    }

    /// Notes the kind of a request that has just begun.
    func note(_ id: UInt64, key: ApiKey) {
        guard let position = index(of: id) else { return }
        underWay[position].key = key
    }

    /// Notes the traces that have led to a request.
    func note(_ id: UInt64, links: [TraceContext]) {
        guard let position = index(of: id) else { return }
        underWay[position].trace.links = links
    }

    /// Notes the records that a fetch has found, and for how long it has waited for them.
    func note(_ id: UInt64, found batches: [FetchedBatches], waited nanoseconds: Int64) {
        guard let position = index(of: id) else { return }
        (underWay[position].batches, underWay[position].waited) = (batches, nanoseconds)
    }

    // MARK: Answers

    /// Stores the answer to a request, and sends all answers that are next in order.
    func complete(_ id: UInt64, _ answer: AnswerBytes) {
        guard !isClosing, let position = index(of: id) else { return }
        precondition(underWay[position].answer == nil, "a request is answered once")
        // A fetch may have waited for records since before the removal.
        if underWay[position].key == .fetch, closeIfUserIsRemoved() { return }
        underWay[position].expire = nil
        guard underWay[position].listing?.admits(answer, orCall: repetition(of: id)) != false else {
            return
        }
        underWay[position].answer = answer
        if let key = underWay[position].key {
            handlers.requests.end(
                requestKind(key), of: caller, trace: underWay[position].trace,
                since: underWay[position].start, waited: underWay[position].waited,
                partCode: underWay[position].error)
        }
        var isSent = false
        while let first = underWay.first, let answer = first.answer {
            underWay.removeFirst()
            // The socket may not have been read meanwhile, so restart the timeout for receiving.
            if frameBegan != nil { frameBegan = registry.seconds }
            intake.remove(first.bytes)
            switch answer {
            case .buffers(let buffers):
                write(buffers, of: first.batches, keeping: first.listing?.reservation)
                isSent = true
            case .nothing: break
            case .close(let reason):
                context?.flush()
                close(because: reason)
                return
            case .last(let buffers, let reason):
                write(buffers)
                context?.flush()
                close(because: reason)
                return
            }
        }
        if isSent {
            if underWay.isEmpty { flush() } else { flushSoon() }
            writePiece()
        }
        lastActivity = registry.seconds
        if isDraining { closeIfDone() } else { goOn() }
    }

    /// The callback that runs a listing again, with the memory for its response.
    private func repetition(of id: UInt64) -> @Sendable (Reservation) -> Void {
        guard let loop = context?.eventLoop else { return { _ in } }
        let me = NIOLoopBound(self, eventLoop: loop)
        return { memory in loop.execute { me.value.repeatListing(id, in: memory, bound: me) } }
    }

    private func repeatListing(
        _ id: UInt64, in memory: Reservation, bound: NIOLoopBound<KafkaConnection>
    ) {
        guard !isClosing, let position = index(of: id), let listing = underWay[position].listing
        else { return }
        listing.reservation = memory
        let trace = underWay[position].trace.span
        dispatch(listing.frame, id: id, trace: trace, on: bound.eventLoop, bound: bound)
    }

    private func flush() {
        isFlushDue = false
        context?.flush()
    }

    /// Flushes after the queued tasks, so that the responses of one sync share a system call.
    private func flushSoon() {
        guard !isFlushDue, let context else { return }
        isFlushDue = true
        context.eventLoop.assumeIsolated().execute { [self] in if isFlushDue { flush() } }
    }

    /// Closes the channel, after the responses that are written.
    private func closeChannel() {
        isClosing = true
        if isFlushDue { flush() }
        if hasDisconnected { releaseIfDone() } else { context?.close(promise: nil) }
    }

    private func requestKind(_ key: ApiKey) -> RequestWatch.Kind {
        if let kind = requestKinds[key] { return kind }
        let kind = handlers.requests.kind(key.name, .kafka)
        requestKinds[key] = kind
        return kind
    }

    /// Writes a response; its records, or a large one, count until the socket has taken it.
    private func write(
        _ buffers: [ByteBuffer], of batches: [FetchedBatches] = [],
        keeping memory: Reservation? = nil
    ) {
        guard let context else { return }
        let plainSize = buffers.reduce(0) { $0 + $1.readableBytes }
        client?.sent(plainSize)
        let isCut = isEncrypted && plainSize > PieceQueue.pieceSize || !pieces.isEmpty
        // The channel holds encrypted bytes as well, up to its high water mark and one piece.
        let encryptedMax = KafkaListener.waterMark.high + PieceQueue.pieceSize
        let size = (batches.isEmpty ? plainSize : 0) + (isCut ? min(plainSize, encryptedMax) : 0)
        var promise: EventLoopPromise<Void>?
        if size > Self.bytesFree || !batches.isEmpty {
            if size > 0 { responses.take(size) }
            let (written, start) = (context.eventLoop.makePromise(of: Void.self), Moment.now)
            written.futureResult.assumeIsolated().whenComplete { [self] _ in
                withExtendedLifetime((batches, memory)) { responses.giveBack(size) }
                pace.note(plainSize, sentIn: .now - start)
            }
            promise = written
        }
        if isCut { return pieces.add(buffers, promise: promise) }
        for (number, buffer) in buffers.enumerated() {
            let isLast = number == buffers.count - 1
            context.write(wrapOutboundOut(buffer), promise: isLast ? promise : nil)
        }
    }

    /// Writes the next piece of the waiting responses if the socket takes it, and the others in later
    /// turns of the event loop.
    private func writePiece() {
        guard !pieces.isEmpty, !isPieceDue, let context, context.channel.isWritable else { return }
        isPieceDue = true
        pieces.removePiece { context.write(wrapOutboundOut($0), promise: $1) }
        context.flush()
        let me = NIOLoopBound(self, eventLoop: context.eventLoop)
        context.eventLoop.execute { me.value.finishPiece() }
    }

    private func finishPiece() {
        isPieceDue = false
        writePiece()
        guard pieces.isEmpty else { return }
        if isDraining { closeIfDone() } else { goOn() }
    }

    // MARK: Closing

    /// Closes the connection because of a client error, and logs the reason.
    func close(because reason: String) {
        guard !isClosing else { return }
        isClosing = true
        handlers.broker.clients.noteRefusal(of: caller, because: reason)
        registry.logRefusal(
            logger, "closed a Kafka connection", reason: reason, host: clientHost,
            software: software)
        closeChannel()
    }

    /// Logs and counts the partitions for which a request failed.
    func note(_ refused: [Refused], in key: ApiKey, _ id: UInt64) {
        guard !refused.isEmpty else { return }
        let codes = refused.map(\.fault.code.text)
        if let position = index(of: id) {
            underWay[position].error =
                codes.first(where: RequestWatch.isFailure(ofServer:)) ?? codes.first
        }
        let client = RefusalLog.Client(id: clientID, caller)
        for row in refused {
            handlers.broker.requests.countError(row.fault.code.text, in: key.name, .kafka)
            handlers.refusals.note(row.fault, of: row.location, by: client)
        }
    }

    /// A partition for which a request failed.
    struct Refused: Sendable {
        var location: String
        var fault: Fault
    }

    /// Accepts no more requests, and closes once all fetch, acknowledge and produce requests are answered.
    ///
    /// Fetches return the records found so far. Other requests are dropped, and clients retry them
    /// on another node.
    func drain() {
        guard !isDraining else { return }
        isDraining = true
        expireFetches()
        closeIfDone()
    }

    private func expireFetches() {
        for fetch in fetches.values { fetch.expire() }
        if underWay.last?.key == .shareFetch { scope.interruptShares(of: identity.id) }
    }

    /// Ends the connection if the server is cut off: many clients would otherwise ask it for a leader
    /// again and again, although they know other servers.
    func sendAway(after key: ApiKey) {
        guard registry.sendsClientsAway, !isDraining else { return }
        if key == .findCoordinator {
            registry.keptAway.add(clientID, at: clientHost, now: registry.seconds)
        }
        logger.debug(
            "redirected a Kafka client to the other servers", metadata: ["client": "\(clientHost)"])
        drain()
    }

    private func closeIfDone() {
        guard !isClosing, pieces.isEmpty, fetches.isEmpty,
            underWay.allSatisfy({
                $0.produce == nil && $0.key != .shareFetch && $0.key != .shareAcknowledge
            })
        else { return }
        closeChannel()
    }

    /// Checks the deadlines; called once a second.
    func tick() {
        if closeIfUserIsRemoved() { return }
        if !isDraining, handlers.broker.hasEnded(caller) {
            logger.info(
                "closed a Kafka connection whose certificate has expired",
                metadata: ["client": "\(clientHost)", "principal": "\(caller.principal.name)"])
            return drain()
        }
        let now = registry.seconds
        // A waiting fetch must not return records from after the end of the session.
        if login.hasEnded(at: now) { expireFetches() }
        for request in underWay where now >= request.deadline { request.expire?() }
        guard waitsForQuota == 0 else { return }
        // The next check may come between the grant and `roomCame`.
        guard !intake.isWaiting else { return restartTimeouts() }
        let idle = now - lastActivity
        // The base timeout, plus the time that the received bytes take at the minimum rate.
        let timeout =
            settings.requestTimeMax / 1000 + Int64(received.readableBytes / Self.bytesPerSecondMin)
        if let frameBegan, underWay.isEmpty, now - frameBegan > timeout {
            close(
                because: """
                    incomplete request after \(now - frameBegan) s: received \
                    \(received.readableBytes) bytes
                    """)
        } else if !hasAsked, idle > settings.requestTimeMax / 1000 {
            close(because: "no request within \(settings.requestTimeMax) ms of connecting")
        } else if let fault = loginFault(at: now) {
            close(because: fault)
        } else if underWay.isEmpty, idle > (settings.idleMax + lockDuration) / 1000 {
            logger.debug("closed an idle Kafka connection", metadata: ["client": "\(clientHost)"])
            closeChannel()
        }
    }
}
