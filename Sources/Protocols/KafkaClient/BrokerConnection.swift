// SPDX-License-Identifier: Apache-2.0

internal import Budgets
internal import DequeModule
internal import Encryption
internal import Faults
internal import KafkaProtocol
internal import MirrorCore
internal import NIOCore

/// One connection to a broker: writes requests at once, and reads their responses in the same order.
///
///     size: Int32 | correlation id: Int32 | tagged fields, in flexible versions | message
///
/// After a header, the socket is not read until the message has its memory. Any fault closes the
/// connection, and fails all its requests.
///
/// Unchecked `Sendable`: only the event loop calls it.
final class BrokerConnection: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer
    typealias Completion = (Result<SourceResponse, Fault>) -> Void

    private struct Call {
        var id: Int32
        var key: ApiKey
        var version: Int16
        var sizeMax: Int
        var completion: Completion
    }

    /// The header of the response that is being read.
    private struct Header {
        /// The bytes that follow.
        var size: Int
        /// The first byte of the tagged fields; 0 if there are none.
        var tags: UInt8
    }

    private static let clientID = "cordwood-mirror"
    private static let handshakeKeys: [ApiKey] = [.apiVersions, .saslHandshake, .saslAuthenticate]
    private static let handshakeSizeMax = 1 << 20
    /// The time for a response, and for each further MiB of it, so that a slow network makes progress.
    private static let responseSeconds: Int64 = 15
    private static let memorySeconds: Int64 = 30
    /// Shorter than the idle limits of brokers and of common load balancers.
    private static let idleSeconds: Int64 = 180

    let address: SourceAddress
    private let budget: MemoryBudget
    private var context: ChannelHandlerContext?
    /// The reason why the connection is closed.
    private var fault: Fault?
    /// The likely cause if the broker closes the connection now.
    private var closeHint: String
    private var closesWhenIdle = false
    private var calls: Deque<Call> = []
    private var lastID: Int32 = 0
    private var timer: Scheduled<Void>?

    /// Bytes that have arrived and are not part of ``message`` yet.
    private var input = ByteBuffer()
    private var header: Header?
    private var message: [UInt8] = []
    private var reservation: Reservation?
    /// Set while the response waits for memory.
    private var ticket: MemoryBudget.Ticket?
    private var isReadWanted = false

    init(to address: SourceAddress, isEncrypted: Bool, budget: MemoryBudget) {
        (self.address, self.budget) = (address, budget)
        closeHint =
            isEncrypted ? "; it may not use TLS on this port" : "; it may expect TLS or SASL"
    }

    var isOpen: Bool { fault == nil }
    var isIdle: Bool { calls.isEmpty }

    func send(_ request: SourceRequest, version: Int16, then completion: @escaping Completion) {
        guard fault == nil, let context else { return completion(.failure(fault ?? .linkClosed)) }
        lastID = lastID == .max ? 1 : lastID + 1
        let key = request.key
        var writer = KafkaWriter()
        writer.write(key.rawValue)
        writer.write(version)
        writer.write(lastID)
        writer.write(Self.clientID, isFlexible: false)
        if key.requestHeaderVersion(for: version) >= 2 { writer.writeEmptyTags() }
        request.message.encode(into: &writer, version: version)
        var frame = context.channel.allocator.buffer(capacity: 4 + writer.bytes.count)
        frame.writeInteger(Int32(clamping: writer.bytes.count))
        frame.writeBytes(writer.bytes)

        let sizeMax =
            Self.handshakeKeys.contains(key) ? Self.handshakeSizeMax : request.responseSizeMax
        calls.append(
            Call(id: lastID, key: key, version: version, sizeMax: sizeMax, completion: completion))
        if calls.count == 1 { restartTimer() }
        // A failed write closes the channel.
        context.writeAndFlush(wrapOutboundOut(frame), promise: nil)
    }

    /// Closes the connection after the last response.
    func closeWhenIdle() {
        closesWhenIdle = true
        if isIdle { close(.linkClosed) }
    }

    /// Closes the connection, and fails its requests.
    func close(_ reason: Fault) {
        guard fault == nil else { return }
        fault = reason
        timer?.cancel()
        if let ticket { budget.cancel(ticket) }
        (timer, ticket, header, reservation) = (nil, nil, nil, nil)
        (input, message) = (ByteBuffer(), [])
        context?.close(promise: nil)
        while let call = calls.popFirst() { call.completion(.failure(reason)) }
    }

    // MARK: The channel

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        close(closedByBroker)
    }

    func channelInactive(context: ChannelHandlerContext) { close(closedByBroker) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A reset and an orderly end alternate for the same cause, so they get the same words.
        guard !error.isEndDuringHandshake, let reason = error.serverTLSFailure else {
            return close(closedByBroker)
        }
        close(Fault(.certificateUnusable, at: address, "failed at TLS: \(reason)"))
    }

    func read(context: ChannelHandlerContext) {
        if ticket == nil { context.read() } else { isReadWanted = true }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard isOpen else { return }
        if input.readableBytes == 0 {
            input = unwrapInboundIn(data)
        } else {
            input.discardReadBytes()
            input.writeImmutableBuffer(unwrapInboundIn(data))
        }
        consumeInput()
    }

    private var closedByBroker: Fault {
        Fault(.unreachable, at: address, "closed the connection\(closeHint)")
    }

    // MARK: Responses

    private func consumeInput() {
        do throws(Fault) {
            while isOpen, ticket == nil, try advance() {}
        } catch {
            close(error)
        }
        // The channel reuses a buffer that nobody else holds.
        if input.readableBytes == 0 { input = ByteBuffer() }
    }

    /// Reads a header or the rest of a message; `false` if that needs more bytes.
    private func advance() throws(Fault) -> Bool {
        guard let call = calls.first else {
            guard input.readableBytes == 0 else { throw violation }
            return false
        }
        guard let header else {
            guard let header = try readHeader(of: call) else { return false }
            self.header = header
            reserve(header.size)
            return true
        }
        let before = message.count
        // The pointer does not outlive the closure.
        input.readWithUnsafeReadableBytes { bytes in
            let count = min(bytes.count, header.size - before)
            message.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[..<count]))
            return count
        }
        guard message.count == header.size else {
            if message.count >> 20 > before >> 20 { restartTimer() }
            return false
        }
        if header.tags != 0 { try removeTags(beginningWith: header.tags) }
        complete(call)
        return true
    }

    private func readHeader(of call: Call) throws(Fault) -> Header? {
        var rest = input
        guard let (size, id) = rest.readMultipleIntegers(as: (Int32, Int32).self) else {
            return nil
        }
        let hasTags = call.key.responseHeaderVersion(for: call.version) >= 1
        let messageSize = Int(size) - (hasTags ? 5 : 4)
        guard id == call.id, messageSize >= 0 else { throw violation }
        guard Int(size) <= call.sizeMax else {
            throw Fault(
                .batchTooLarge, at: address,
                "sent a response to \(call.key.name) of more than \(call.sizeMax >> 20) MiB")
        }
        guard let tags = hasTags ? rest.readInteger(as: UInt8.self) : 0 else { return nil }
        input = rest
        return Header(size: messageSize, tags: tags)
    }

    /// No version defines tagged fields for the header, so this path may copy.
    private func removeTags(beginningWith first: UInt8) throws(Fault) {
        message.insert(first, at: 0)
        // The reader does not outlive the closure.
        let end = message.withUnsafeBytes { bytes in
            Result { () throws(KafkaDecodingError) in
                var reader = KafkaReader(bytes)
                try reader.skipTags()
                return reader.position
            }
        }
        guard case .success(let count) = end else { throw violation }
        message.removeFirst(count)
    }

    private func complete(_ call: Call) {
        let response = SourceResponse(
            version: call.version, bytes: message, memoryReservation: reservation)
        (header, message, reservation) = (nil, [], nil)
        calls.removeFirst()
        // A broker answers ApiVersions before a login, and closes the connection at the next request.
        closeHint = call.key == .apiVersions ? "; it may expect SASL" : ""
        restartTimer()
        call.completion(.success(response))
        if closesWhenIdle { closeWhenIdle() }
    }

    private var violation: Fault {
        Fault(
            .unexpectedAnswer, at: address, "sent bytes that are no response in the Kafka protocol")
    }

    // MARK: Memory and time

    /// Takes the memory of a message, and as much again for the batches that are copied out of it.
    private func reserve(_ size: Int) {
        ticket = budget.take(2 * size) { [self] in
            // If the connection has closed meanwhile, releasing the reservation gives the bytes back.
            let granted = Reservation(in: budget, credit: 2 * size)
            KafkaClient.loop.execute { self.resume(with: granted, for: size) }
        }
        guard ticket == nil else { return restartTimer() }
        reservation = Reservation(in: budget, credit: 2 * size)
        message.reserveCapacity(size)
    }

    private func resume(with granted: Reservation, for size: Int) {
        guard isOpen else { return }
        (ticket, reservation) = (nil, granted)
        message.reserveCapacity(size)
        restartTimer()
        consumeInput()
        guard isReadWanted, let context else { return }
        isReadWanted = false
        read(context: context)
    }

    /// Limits the current wait: for memory, for a response, or for a request.
    private func restartTimer() {
        timer?.cancel()
        // The first response ends the attempt to connect, so that the next bootstrap server is tried soon.
        let timeout =
            calls.first?.key == .apiVersions ? Dialer.connectSeconds : Self.responseSeconds
        let seconds = ticket != nil ? Self.memorySeconds : isIdle ? Self.idleSeconds : timeout
        timer = KafkaClient.loop.scheduleTask(in: .seconds(seconds)) { [self] in
            guard ticket != nil else {
                return close(
                    Fault(.unreachable, at: address, "did not respond within \(seconds) s"))
            }
            close(
                Fault(
                    .overloaded, at: address,
                    "sent a response that found no room in memory.mirrors within \(seconds) s"))
        }
    }
}
