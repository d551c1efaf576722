// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOHTTP2

/// The calls of a connection that have crossed the server's GOAWAY, whose frames are discarded.
struct LateCalls {
    /// Late calls that are refused one by one; the HTTP/2 handler closes the connection after 200.
    private static let refusalsMax = 100

    var hasSentGoAway = false
    /// The last call that the HTTP/2 handler has accepted.
    private var lastCall = HTTP2StreamID.rootStream
    private var count = 0
    private var hasNamedLastCall = false
    /// Discarded bytes that are not yet returned to the client's flow-control window.
    private var discardedBytes = 0

    var owesWindow: Bool { discardedBytes > 0 }

    mutating func noteAccepted(_ id: HTTP2StreamID) { lastCall = max(lastCall, id) }

    /// Whether a frame belongs to a refused call, or comes after the end of the last call.
    ///
    /// Headers pass, since they change HPACK's state.
    func discards(_ header: FrameHeader, hasOpenCall: @autoclosure () -> Bool) -> Bool {
        hasSentGoAway && (Int(header.stream) > Int(lastCall) || !hasOpenCall())
            && (header.isData || header.isWindowUpdate || header.isSettings || header.isPriority)
            && header.length <= ControlFrameGuard.payloadSizeMax
    }

    mutating func notePassed(_ header: FrameHeader) {
        if hasSentGoAway, header.isHeaders { count += 1 }
    }

    mutating func noteDiscarded(_ header: FrameHeader) {
        if header.isData { discardedBytes += header.length }
    }

    /// The final GOAWAY, if it has to be sent early; after it the HTTP/2 handler ignores new calls.
    mutating func takeGoAway() -> HTTP2Frame? {
        guard count > Self.refusalsMax, !hasNamedLastCall else { return nil }
        hasNamedLastCall = true
        return HTTP2Frame(
            streamID: .rootStream,
            payload: .goAway(lastStreamID: lastCall, errorCode: .noError, opaqueData: nil))
    }

    /// A WINDOW_UPDATE for the discarded bytes, so that running calls do not stall.
    mutating func takeWindowUpdate() -> ByteBuffer? {
        guard owesWindow else { return nil }
        var update = ByteBuffer(bytes: [0, 0, 4, 8, 0, 0, 0, 0, 0])
        update.writeInteger(Int32(clamping: discardedBytes))
        discardedBytes = 0
        return update
    }
}
