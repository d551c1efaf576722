// SPDX-License-Identifier: Apache-2.0

public import Faults
public import Replication

/// Decides which servers may connect, and takes their messages.
///
/// All methods but ``answer(_:)`` are called on event loops and must not block. Calls about one
/// connection are made in order; those about different connections may be concurrent.
public protocol PeerNetworkDelegate: Sendable {
    /// This server's present identity, for new connections.
    var identity: PeerIdentity { get }

    /// Returns the reason to refuse another server, such as an outdated incarnation; `nil` accepts
    /// it.
    ///
    /// The server has proven its key, is of the same cluster or of none, and is the expected one.
    /// Called for new connections, whichever side opens them, and for open ones after
    /// ``PeerNetwork/setPeers(_:)`` and ``PeerNetwork/judgeAgain()``.
    func judge(_ other: PeerIdentity) -> String?

    /// Whether a server that is refused can never connect with its data directory, so that it is to
    /// stop.
    func dismisses(_ other: PeerIdentity) -> Bool

    /// Another server has told this one to stop, for this reason.
    func dismissed(_ reason: String)

    /// Notes a connection on which both servers have accepted each other, whichever opened it.
    func opened(to other: PeerIdentity)

    /// Notes the end of such a connection.
    func closed(to other: PeerIdentity)

    /// Takes a message for this server's replicas.
    ///
    /// - Parameter whenProcessed: To be called once, on any thread, when the message was processed
    ///   or dropped. A connection with too many unprocessed messages is not read.
    func received(_ message: NodeMessage, whenProcessed: @escaping @Sendable () -> Void)

    /// Takes a one-way message of another server.
    func told(from server: UInt32, kind: UInt16, payload: [UInt8])

    /// Answers a call of another server, which may be new and without a number.
    func answer(_ call: IncomingCall) async -> Result<[UInt8], Fault>

    /// Notes that a wanted server can be reached; the time to tell it all state.
    func connected(_ server: UInt32)

    /// Notes that the connection to a wanted server closed, which happens at once when its process
    /// dies.
    func lost(_ server: UInt32)
}

extension PeerNetworkDelegate {
    public func dismisses(_ other: PeerIdentity) -> Bool { false }
    public func dismissed(_ reason: String) {}
    public func opened(to other: PeerIdentity) {}
    public func closed(to other: PeerIdentity) {}
}

/// A call of another server.
public struct IncomingCall: Sendable {
    /// The calling server.
    public var from: PeerIdentity
    /// The meaning of the call, defined by the callers.
    public var kind: UInt16
    public var payload: [UInt8]

    /// Creates a call.
    public init(from: PeerIdentity, kind: UInt16, payload: [UInt8]) {
        self.from = from
        self.kind = kind
        self.payload = payload
    }
}
