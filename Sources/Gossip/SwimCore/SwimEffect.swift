// SPDX-License-Identifier: Apache-2.0

public import SerfWire

/// An action for the owner of a ``Memberlist``, to be performed in the given order.
public enum SwimEffect: Sendable, Equatable {
    /// Send a packet, after encrypting and labelling it.
    case send([UInt8], to: Endpoint)
    /// Dial, send the request, and pass the answer to
    /// ``Memberlist/receive(answer:on:at:delegate:into:)``; call
    /// ``Memberlist/streamFailed(_:reason:at:delegate:into:)`` if no answer arrives in time.
    case open(StreamID, to: Endpoint, request: [UInt8], timeout: Duration)
    /// Send the only answer on an accepted stream, then close the stream.
    case reply(StreamID, [UInt8])
    /// Close an accepted stream without an answer, or abandon an opened one without a report.
    case close(StreamID)
    /// An observation to log or count.
    case observe(SwimObservation)
}

/// Identifies a stream.
///
/// The core numbers the streams that it opens with odd numbers from 1; its owner numbers accepted
/// streams with even numbers from 2. No number is reused.
public struct StreamID: Hashable, Sendable {
    /// The number.
    public var rawValue: UInt64

    /// Creates a stream ID.
    public init(rawValue: UInt64) {
        self.rawValue = rawValue
    }
}

/// Why a stream that the core opened got no answer.
public enum StreamFailure: Error, Sendable, Equatable {
    /// The peer could not be dialled; the text gives the reason.
    case unreachable(String)
    /// The answer did not arrive in time.
    case timedOut
    /// The peer closed the stream before the end of the answer.
    case closed
    /// The peer reported that it cannot read the request.
    case refused(String)
    /// The answer could not be decoded.
    case malformed(WireError)
}

extension StreamFailure: CustomStringConvertible {
    /// The reason, as the end of a sentence.
    public var description: String {
        switch self {
        case .unreachable(let reason): "it cannot be reached: \(reason)"
        case .timedOut: "it did not respond in time"
        case .closed: "it closed the connection without responding"
        case .refused(let reason): reason
        case .malformed(let error): "its response cannot be decoded: \(error)"
        }
    }
}

/// Why a push/pull with a peer failed.
public struct JoinFailure: Error, Sendable, Equatable {
    /// The address of the peer.
    public var endpoint: Endpoint
    /// The reason of the failure.
    public var reason: Reason

    /// Creates a failure.
    public init(endpoint: Endpoint, reason: Reason) {
        self.endpoint = endpoint
        self.reason = reason
    }

    /// The reason of a failed push/pull.
    public enum Reason: Sendable, Equatable {
        /// The stream failed.
        case stream(StreamFailure)
        /// This node refused the peer's state; the text gives the reason.
        case refused(String)
        /// The answer was not a push/pull.
        case unexpectedAnswer
        /// Too many push/pulls were in progress.
        case tooManyExchanges
    }
}

extension JoinFailure.Reason: CustomStringConvertible {
    /// The reason, as the end of a sentence.
    public var description: String {
        switch self {
        case .stream(let failure): "\(failure)"
        case .refused(let reason): reason
        case .unexpectedAnswer: "its response has an unexpected type"
        case .tooManyExchanges: "too many exchanges with members are in progress"
        }
    }
}

/// The outcome of ``Memberlist/pushPull(with:isJoin:at:delegate:into:)``.
public struct PushPullOutcome: Sendable, Equatable {
    /// The stream that the call returned.
    public var stream: StreamID
    /// The address of the peer.
    public var endpoint: Endpoint
    /// The failure; `nil` if this node has merged the peer's state.
    public var failure: JoinFailure?

    /// Creates an outcome.
    public init(stream: StreamID, endpoint: Endpoint, failure: JoinFailure?) {
        self.stream = stream
        self.endpoint = endpoint
        self.failure = failure
    }
}

/// An observation to log or count.
public enum SwimObservation: Sendable, Equatable {
    /// A probe of a node has started.
    case probeSent(node: String)
    /// A node did not answer a probe in time, neither directly nor indirectly.
    case probeFailed(node: String)
    /// A node answered over TCP but not over UDP: packets are lost.
    case probeByStream(node: String)
    /// A node became suspect.
    case suspected(node: String, from: String)
    /// Another node confirmed the suspicion.
    case suspicionConfirmed(node: String, from: String)
    /// This node refuted a claim about itself.
    case refuted(incarnation: UInt32)
    /// The health score changed: 0 is healthy; each point extends the time that a probe may take.
    case healthChanged(Int)
    /// A packet, a stream or parts of them could not be decoded.
    case malformed(from: Endpoint, WireError)
    /// A node was refused.
    case refused(node: String, reason: String)
    /// Two nodes have the same name.
    case conflict(node: String, known: Endpoint, other: Endpoint)
    /// Messages were dropped from the full gossip queue; the value is their number.
    case queueOverflow(Int)
    /// A ping on behalf of another node or a push/pull was refused: too many are in progress.
    case overloaded
    /// A push/pull failed.
    case pushPullFailed(JoinFailure)
}

/// Cumulative counters since the start, for metrics.
public struct SwimCounters: Sendable, Equatable {
    /// Readable messages received in packets.
    public internal(set) var messagesReceived: UInt64 = 0
    /// Messages sent in packets.
    public internal(set) var messagesSent: UInt64 = 0
    /// Bytes of received packets, after decryption.
    public internal(set) var bytesReceived: UInt64 = 0
    /// Bytes of sent packets, before encryption.
    public internal(set) var bytesSent: UInt64 = 0
    /// Packets, parts of packets and push/pull records that could not be decoded.
    public internal(set) var unreadable: UInt64 = 0

    /// Creates counters that are all zero.
    public init() {}
}
