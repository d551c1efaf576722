// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOHTTP2

/// Closes the channels of the calls that the client of a connection cancels, at a limited rate.
///
/// Owned by the connection's event loop.
final class CallCancellations {
    /// Beyond this rate the client is read more slowly.
    private static let countPerSecond = 5000

    private var calls: [HTTP2StreamID: any Channel] = [:]
    /// The call that is being closed.
    private var cancelled: HTTP2StreamID?
    private var recent = (count: 0, since: NIODeadline.uptimeNanoseconds(0))

    /// Whether a call is open; a closed one stays in ``calls`` until the event loop's next turn.
    var hasOpenCall: Bool { calls.values.contains { $0.isActive } }

    func add(_ call: any Channel, id: HTTP2StreamID) {
        calls[id] = call
        call.closeFuture.assumeIsolated().whenComplete { _ in self.calls[id] = nil }
    }

    /// Counts a cancellation, or returns the time until which it has to wait.
    func admit(at now: NIODeadline) -> NIODeadline? {
        if now - recent.since >= .seconds(1) { recent = (0, now) }
        guard recent.count < Self.countPerSecond else { return recent.since + .seconds(1) }
        recent.count += 1
        return nil
    }

    func cancel(_ id: HTTP2StreamID) {
        guard let call = calls[id] else { return }
        cancelled = id
        call.close(promise: nil)
        cancelled = nil
    }

    /// Whether an outgoing frame is the reset that closing a call sends: a client's reset must not be
    /// answered with another (RFC 9113 5.4.2).
    func isEcho(_ header: FrameHeader) -> Bool {
        cancelled.take().map { ControlFrame(header) == .reset($0) } ?? false
    }
}
