// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CommitLog

/// One side of the handshake that opens a connection between servers.
///
/// ```
/// dialler                                     listener
///    hello: versions, identity, expectation ──▶
///                                        ◀── hello, proof
///    proof ─────────────────────────────────▶
///                                        ◀── welcome
/// ```
///
/// Either side sends a refusal with its reason instead, or a dismissal. A proof covers the side's role and both
/// hellos with their fresh nonces, so it cannot be used on another connection or by the other side.
/// The listener proves its key first: an impostor at a server's address learns no proof.
///
/// The handshake does not protect the frames after it: somebody who can change packets on the way
/// can take over an open connection. That needs TLS.
struct Handshake {
    /// A frame to send.
    struct Reply: Equatable {
        var kind: Frame.Kind
        var payload: [UInt8] = []
    }

    /// Why the connection is refused.
    struct Refusal: Error, Equatable {
        var reason: String
        /// Whether the other server has refused, and knows the reason.
        var isReceived = false
        /// Whether this server can never connect with its data directory, and must stop.
        var isFinal = false
    }

    private enum Role: UInt8 {
        case dialler = 1
        case listener = 2
    }

    private enum State {
        case awaitingHello
        /// With both hellos, which the proofs cover.
        case awaitingProof(Hello, hellos: [UInt8])
        case awaitingWelcome(Hello)
        case done(Hello)
    }

    private let role: Role
    private let own: Hello
    private let keys: PeerKeys
    private let judge: (PeerIdentity) -> String?
    private var state = State.awaitingHello

    /// Begins a handshake as the server that opened the connection, with ``opening``.
    ///
    /// - Parameters:
    ///   - own: This server's hello, with a fresh random nonce.
    ///   - keys: The keys of the cluster.
    ///   - judge: Returns the reason to refuse another server that has proven its key, or `nil`.
    static func dialling(
        _ own: Hello, keys: PeerKeys, judge: @escaping (PeerIdentity) -> String?
    ) -> Handshake {
        Handshake(role: .dialler, own: own, keys: keys, judge: judge)
    }

    /// Begins a handshake as the server that accepted the connection.
    static func listening(
        _ own: Hello, keys: PeerKeys, judge: @escaping (PeerIdentity) -> String?
    ) -> Handshake {
        Handshake(role: .listener, own: own, keys: keys, judge: judge)
    }

    private init(
        role: Role, own: Hello, keys: PeerKeys, judge: @escaping (PeerIdentity) -> String?
    ) {
        self.role = role
        self.own = own
        self.keys = keys
        self.judge = judge
    }

    /// The frame to send before any was received.
    var opening: Reply? {
        role == .dialler ? Reply(kind: .hello, payload: own.encoded) : nil
    }

    /// The other server's hello, which is proven only once ``isDone``.
    var other: Hello? {
        switch state {
        case .awaitingHello: nil
        case .awaitingProof(let hello, _), .awaitingWelcome(let hello), .done(let hello): hello
        }
    }

    /// The other server, once this side has accepted it.
    var accepted: PeerIdentity? {
        switch state {
        case .awaitingHello, .awaitingProof: nil
        case .awaitingWelcome(let hello), .done(let hello): hello.identity
        }
    }

    /// Whether both sides have accepted each other.
    var isDone: Bool {
        if case .done = state { true } else { false }
    }

    /// Processes a frame and returns the replies.
    mutating func receive(_ frame: Frame) throws(Refusal) -> [Reply] {
        switch (frame.kind, state) {
        case (.refusal, _):
            let reason = String(decoding: frame.payload.array, as: UTF8.self)
            throw Refusal(reason: reason, isReceived: true)
        case (.dismissal, _):
            // Only a server that has proven its key may stop another one.
            let isProven = if case .awaitingWelcome = state { true } else { false }
            throw Refusal(
                reason: String(decoding: frame.payload.array, as: UTF8.self), isReceived: true,
                isFinal: isProven)
        case (.hello, .awaitingHello):
            let other = try Self.decode { () throws(FrameFlaw) in
                try Hello(decoding: frame.payload)
            }
            return try greet(other, bytes: frame.payload.array)
        case (.proof, .awaitingProof(let other, let hellos)):
            let proof = try Self.decode { () throws(FrameFlaw) in
                try Proof(decoding: frame.payload)
            }
            return try accept(proof, from: other, hellos: hellos)
        case (.welcome, .awaitingWelcome(let other)):
            state = .done(other)
            return []
        default: throw Refusal(reason: FrameFlaw.unexpected(frame.kind).description)
        }
    }

    private static func decode<Value>(
        _ body: () throws(FrameFlaw) -> Value
    ) throws(Refusal) -> Value {
        do throws(FrameFlaw) {
            return try body()
        } catch {
            throw Refusal(reason: error.description)
        }
    }

    private mutating func greet(_ other: Hello, bytes: [UInt8]) throws(Refusal) -> [Reply] {
        let versions = (own.identity.versions, other.identity.versions)
        guard versions.0.overlaps(versions.1) else {
            throw Refusal(
                reason: """
                    \(other.identity.title) supports protocol versions \(Self.text(versions.1)), \
                    but \(own.identity.title) supports \(Self.text(versions.0))
                    """)
        }
        guard role == .listener else {
            state = .awaitingProof(other, hellos: own.encoded.measured + bytes.measured)
            return []
        }
        let hellos = bytes.measured + own.encoded.measured
        state = .awaitingProof(other, hellos: hellos)
        return [Reply(kind: .hello, payload: own.encoded), proof(of: hellos)]
    }

    private mutating func accept(
        _ proof: Proof, from other: Hello, hellos: [UInt8]
    ) throws(Refusal) -> [Reply] {
        let otherRole: Role = role == .dialler ? .listener : .dialler
        guard keys.accept(proof, of: [otherRole.rawValue] + hellos) else {
            throw Refusal(
                reason: proof.codes.isEmpty
                    ? "\(other.identity.title) has no key, but \(own.identity.title) requires one"
                    : "\(other.identity.title) and \(own.identity.title) have no key in common")
        }
        if let reason = flaw(of: other) ?? judge(other.identity) { throw Refusal(reason: reason) }
        if role == .dialler {
            state = .awaitingWelcome(other)
            return [self.proof(of: hellos)]
        }
        state = .done(other)
        return [Reply(kind: .welcome)]
    }

    private func proof(of hellos: [UInt8]) -> Reply {
        Reply(kind: .proof, payload: keys.proof(of: [role.rawValue] + hellos).encoded)
    }

    /// Returns why the two servers do not belong together.
    private func flaw(of other: Hello) -> String? {
        let (one, two) = (own.identity, other.identity)
        if let first = one.cluster, let second = two.cluster, first != second {
            return """
                \(two.title) belongs to the cluster \(PeerIdentity.text(second)), and \
                \(one.title) to \(PeerIdentity.text(first))
                """
        }
        if one.store == two.store, one.start.mark != two.start.mark {
            return "\(two.title) and \(one.title) run on copies of the same data directory"
        }
        return own.mismatch(with: two) ?? other.mismatch(with: one)
    }

    private static func text(_ versions: ClosedRange<UInt16>) -> String {
        "\(versions.lowerBound) to \(versions.upperBound)"
    }
}

extension Hello {
    /// Returns why a server is not the expected one.
    fileprivate func mismatch(with other: PeerIdentity) -> String? {
        guard expectedServer == 0 || expectedServer == other.server else {
            return "\(identity.title) expects server \(expectedServer), not \(other.title)"
        }
        guard expectedStore == 0 || expectedStore == other.store else {
            return """
                \(identity.title) expects store id \(PeerIdentity.text(expectedStore)), but \
                \(other.title) has \(PeerIdentity.text(other.store))
                """
        }
        return nil
    }
}

extension [UInt8] {
    /// The bytes after their number, so that joined texts cannot be split in another way.
    fileprivate var measured: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(UInt32(count))
        return bytes + self
    }
}
