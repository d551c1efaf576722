// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import KafkaProtocol
internal import Sasl

/// The login of one connection: the requests that it may send now, and its user.
///
///     new ──SaslHandshake──▶ chosen ──SaslAuthenticate──▶ open
///                            │    ▲                       ▲  │
///           SaslAuthenticate ▼    └──── SaslHandshake ────│──┘ if logins end
///                        challenged ──SaslAuthenticate────┘
///
/// On a listener without SASL it is open from the start, and has no user. Times are in seconds of the
/// registry's clock.
struct Login {
    enum Phase {
        /// ApiVersions and SaslHandshake may come.
        case new
        /// Only SaslAuthenticate may come, here and in the next two phases.
        case chosen
        case challenged(ScramExchange)
        /// A token was refused; the client acknowledges that, and then gets this message.
        case refused(String)
        case open
    }

    /// A user and the mechanism that it has logged in with.
    struct Identity: Equatable {
        var user: String
        var mechanism: SaslMechanism

        /// Compares names by their bytes: two spellings of one Unicode character are two users.
        static func == (left: Self, right: Self) -> Bool {
            left.user.isIdentical(to: right.user) && left.mechanism == right.mechanism
        }
    }

    /// The limit for requests before the login, in bytes: Kafka's default.
    static let requestBytesMax = 512 << 10

    private(set) var phase: Phase
    /// The user; `nil` before the first login.
    private(set) var identity: Identity?
    /// The mechanism of the login under way, or of the last one.
    private(set) var mechanism = SaslMechanism.plain
    private var hasBareTokens = false
    /// The time when the connection was opened, or the latest login began or ended.
    private var since: Int64
    /// The last second of the login; `nil` if it does not end before the connection.
    private var end: Int64?

    init(isNeeded: Bool, at now: Int64) {
        phase = isNeeded ? .new : .open
        since = now
    }

    var isOpen: Bool { if case .open = phase { true } else { false } }

    /// Whether the next frame is a token without a request around it.
    ///
    /// Version 0 of SaslHandshake announces them.
    var takesBareToken: Bool {
        switch phase {
        case .chosen, .challenged, .refused: hasBareTokens
        case .new, .open: false
        }
    }

    /// Whether a request may come now.
    func takes(_ key: ApiKey, at now: Int64) -> Bool {
        switch phase {
        case .new: key == .apiVersions || key == .saslHandshake
        case .chosen, .challenged, .refused: key == .saslAuthenticate
        case .open: key == .saslHandshake || !hasEnded(at: now)
        }
    }

    /// Whether the client has to log in again before its next request.
    func hasEnded(at now: Int64) -> Bool { end.map { now > $0 } ?? false }

    /// Whether a login may begin now: the first one, or at most one a second if logins end (KIP-368).
    func canBegin(at now: Int64) -> Bool {
        switch phase {
        case .new: true
        case .chosen, .challenged, .refused: false
        case .open: end != nil && now > since
        }
    }

    /// Whether the login under way has taken more than this number of seconds.
    func isLate(at now: Int64, secondsMax: Int64) -> Bool { !isOpen && now - since > secondsMax }

    mutating func begin(_ mechanism: SaslMechanism, hasBareTokens: Bool, at now: Int64) {
        precondition(canBegin(at: now), "a login begins before the other has ended")
        if isOpen { since = now }
        self.mechanism = mechanism
        self.hasBareTokens = hasBareTokens
        phase = .chosen
    }

    mutating func challenge(_ exchange: ScramExchange) { phase = .challenged(exchange) }

    mutating func refuse(telling message: String) { phase = .refused(message) }

    /// Ends the login with success, unless the connection had another identity before.
    ///
    /// - Parameter milliseconds: The time after which the client has to log in again; 0 for none.
    mutating func open(as user: String, for milliseconds: Int64, at now: Int64) -> Bool {
        let new = Identity(user: user, mechanism: mechanism)
        guard identity == nil || identity == new else { return false }
        identity = new
        phase = .open
        since = now
        // The clock may tick right now, and the client must have its whole time.
        end = milliseconds > 0 ? now + (milliseconds + 999) / 1000 + 1 : nil
        return true
    }
}
