// SPDX-License-Identifier: Apache-2.0

// Keeps the running calls of a gRPC client alive when a new call begins just after GOAWAY.
//
// The transport can choose a connection for a call, receive GOAWAY, and then send the call's headers.
// Its HTTP/2 handler treats that as a connection error, which ends all other calls without their
// responses. `GoAwayWatch` notes the frame, and `LateStreamGuard` refuses the one late stream.

package import GRPCNIOTransportHTTP2Posix
internal import NIOCore
internal import NIOHTTP2

extension HTTP2ClientTransport.Config.ChannelDebuggingCallbacks {
    /// Fails a stream with REFUSED_STREAM if it begins after GOAWAY; keeps the connection callback.
    package mutating func refuseLateStreams() {
        precondition(onCreateHTTP2Stream == nil, "the callback for streams is in use")
        onCreateTCPConnection = { [next = onCreateTCPConnection] connection in
            connection.eventLoop.makeCompletedFuture {
                let pipeline = connection.pipeline.syncOperations
                let http2 = try pipeline.handler(type: NIOHTTP2Handler.self)
                try pipeline.addHandler(GoAwayWatch(), position: .after(http2))
            }.flatMap { next?(connection) ?? connection.eventLoop.makeSucceededVoidFuture() }
        }
        onCreateHTTP2Stream = { stream in
            stream.eventLoop.makeCompletedFuture {
                // A closed connection has no handlers, and fails its streams itself.
                let connection = stream.parent?.pipeline.syncOperations
                guard let watch = try? connection?.handler(type: GoAwayWatch.self) else { return }
                try stream.pipeline.syncOperations.addHandler(
                    LateStreamGuard(watch), position: .first)
            }
        }
    }
}
