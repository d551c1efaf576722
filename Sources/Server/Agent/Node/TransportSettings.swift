// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Encryption
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import LogService
internal import Logging
internal import NIOCore
internal import Sockets

/// Converts a node's limits to settings of the gRPC transport, and leaves none at its default.
enum TransportSettings {
    /// The transport's configuration.
    ///
    /// - Parameters:
    ///   - limits: The limits for clients.
    ///   - connections: Counts the connections.
    ///   - callers: Receives the caller behind each connection.
    ///   - clients: Receives the connections, and why some are refused.
    ///   - hangState: Closes the connections when the server stands aside.
    ///   - tls: TLS of the port; `nil` for none.
    ///   - isLocal: Whether the clients come over the socket in the data directory.
    ///   - logger: Receives a line for each connection that is refused or closed.
    static func make(
        _ limits: LimitSettings, connections: ConnectionLimits, callers: CallerTable,
        clients: ClientTable, hangState: SharedHangState = SharedHangState(), tls: TLSPort?,
        isLocal: Bool = false, logger: Logger
    ) -> Node.Transport.Config {
        typealias Config = HTTP2ServerTransport.Config
        var connection = Config.Connection(
            // ConnectionGuard enforces the age instead: it varies the ages, and ends calls with a
            // status when the grace period is over.
            maxAge: nil,
            maxGraceTime: nil,
            maxIdleTime: limits.connectionIdle,
            keepalive: Config.Keepalive(
                time: limits.keepaliveTime,
                timeout: limits.keepaliveTimeout,
                clientBehavior: Config.ClientKeepaliveBehavior(
                    minPingIntervalWithoutCalls: limits.clientPingInterval,
                    allowWithoutCalls: true)))
        // Small responses share a write: fewer system calls for a delay of up to 0.1 ms.
        connection.flushCoalescing = .init(maxFlushDelay: .microseconds(100), maxBytes: 64 << 10)
        let (guardLimits, memory) = (guardLimits(limits), callers.memory)
        return Node.Transport.Config(
            // Clients compress the batches themselves; a compressed message could exceed its limit
            // when it is decompressed.
            compression: Config.Compression(enabledAlgorithms: .none),
            connection: connection,
            http2: Config.HTTP2(
                maxFrameSize: ControlFrameGuard.payloadSizeMax,
                // No budget counts these bytes; 1 MiB allows 1 GB/s at a round trip of 1 ms.
                targetWindowSize: min(max(memory.grpcRequests.limit / 256, 64 << 10), 1 << 20),
                maxConcurrentStreams: limits.streams),
            rpc: Config.RPC(maxRequestPayloadSize: limits.messageBytes),
            channelDebuggingCallbacks: Config.ChannelDebuggingCallbacks(
                onBindTCPListener: { AcceptPause.add(to: $0, logger: logger) },
                onAcceptTCPConnection: { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.syncOptions?.setOption(
                            .recvAllocator, value: receiving(within: memory))
                        // Before the transport's handlers, to see every byte that comes in.
                        try channel.pipeline.syncOperations.addHandlers(
                            memory.stallWatch(logger),
                            ConnectionGuard(
                                peer: channel.remoteAddress, limits: guardLimits,
                                connections: connections, clients: clients, logger: logger),
                            ControlFrameGuard(),
                            ConnectionCaller(
                                callers, clients: clients, tls: tls, isLocal: isLocal),
                            HangGuard(hangState, newConnections: .accept),
                            position: .first)
                    }
                },
                onAcceptHTTP2Stream: { channel in
                    channel.eventLoop.makeCompletedFuture {
                        guard let connection = channel.parent?.pipeline.syncOperations else {
                            preconditionFailure("a stream belongs to a connection")
                        }
                        let caller = try connection.handler(type: ConnectionCaller.self)
                        try callers.meter(channel, logger: logger)
                        try channel.pipeline.syncOperations.addHandler(
                            CallGuard(
                                connection: caller.number, client: caller.clientOfFirstCall(),
                                messageSizeMax: limits.messageBytes),
                            position: .first)
                        try connection.handler(type: ControlFrameGuard.self).add(channel)
                    }
                }))
    }

    /// The sizes of reads; a connection keeps four buffers of the last size, which no budget counts.
    private static func receiving(within memory: ServerMemory) -> AdaptiveRecvByteBufferAllocator {
        let sizeMax = min(max(memory.grpcRequests.limit / 4096, 16 << 10), 64 << 10)
        return AdaptiveRecvByteBufferAllocator(minimum: 64, initial: 2048, maximum: sizeMax)
    }

    private static func guardLimits(_ limits: LimitSettings) -> ConnectionGuard.Limits {
        ConnectionGuard.Limits(
            handshake: TimeAmount(limits.handshake),
            // The transport pings after `keepaliveTime` without a byte; the extra second is for
            // latency.
            silence: TimeAmount(limits.keepaliveTime + limits.keepaliveTimeout + .seconds(1)),
            age: TimeAmount(limits.connectionAge),
            grace: TimeAmount(limits.connectionGrace))
    }
}

extension ServerMemory {
    /// The handler that closes a connection which holds responses without reading them.
    func stallWatch(_ logger: Logger) -> StallWatch {
        StallWatch(limit: settings.stallMax, logger: logger) { self.hasWaiters }
    }
}
