// SPDX-License-Identifier: Apache-2.0

internal import Encryption
package import Logging
internal import NIOCore
internal import NIOPosix

/// Finds the protocol of a port at which gRPC has failed.
///
/// One request serves for both protocols: Kafka responds to it, and HTTP rejects it.
package enum PortProbe {
    /// A protocol that servers offer beside gRPC.
    package enum Finding: Sendable { case kafka, http }

    private static let timeLimit = TimeAmount.seconds(1)
    private static let correlationID = Array("cord".utf8)
    /// ApiVersions in version 0, without a client id.
    private static let request: [UInt8] = [0, 0, 0, 10, 0, 18, 0, 0] + correlationID + [255, 255]

    /// Probes the first server of a configuration; `nil` if it is silent, or speaks another protocol.
    package static func find(_ configuration: CordwoodClient.Configuration, logger: Logger) async
        -> Finding?
    {
        // The caller has the error of gRPC, which is the better one then.
        guard let start = try? await firstBytes(configuration, logger) else { return nil }
        if start.starts(with: "HTTP/1.".utf8) { return .http }
        return start.dropFirst(4).starts(with: correlationID) ? .kafka : nil
    }

    private static func firstBytes(_ configuration: CordwoodClient.Configuration, _ logger: Logger)
        async throws -> [UInt8]
    {
        let address = try ServerAddress(ServerAddress.withoutScheme(configuration.server))
        guard address.socket == nil else { return [] }
        let tls = try TLSClient(configuration, logger: logger)?
            .connector(to: address.hostName) { _ in }
        let connection = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .connectTimeout(timeLimit)
            .connect(host: address.host, port: address.port) { channel in
                (tls?(channel) ?? channel.eventLoop.makeSucceededVoidFuture()).flatMapThrowing {
                    try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
                        wrappingChannelSynchronously: channel)
                }
            }
        let channel = connection.channel
        let timer = channel.eventLoop.scheduleTask(in: timeLimit) { channel.close(promise: nil) }
        defer { timer.cancel() }
        var bytes: [UInt8] = []
        do {
            try await connection.executeThenClose { inbound, outbound in
                try await outbound.write(ByteBuffer(bytes: request))
                for try await buffer in inbound {
                    bytes += buffer.readableBytesView
                    if bytes.count >= 8 { break }
                }
            }
        } catch  where !bytes.isEmpty {
            // An HTTP server closes the connection first.
        }
        return bytes
    }
}
