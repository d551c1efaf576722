// SPDX-License-Identifier: Apache-2.0

public import Faults

/// The traffic that a quota limits, with its code in the cluster's state.
public enum QuotaKind: UInt8, Sendable, CaseIterable {
    /// Bytes that clients write in a second.
    case producedBytes = 1
    /// Bytes that clients read in a second.
    case consumedBytes
    /// Connections that clients make in a second.
    case connections

    /// Kafka's name of the limit.
    public var kafkaName: String {
        switch self {
        case .producedBytes: "producer_byte_rate"
        case .consumedBytes: "consumer_byte_rate"
        case .connections: "connection_creation_rate"
        }
    }

    /// The kind that Kafka's name stands for.
    public init?(kafkaName: String) {
        guard let kind = Self.allCases.first(where: { $0.kafkaName == kafkaName }) else {
            return nil
        }
        self = kind
    }
}

/// The clients that share a quota: those of a user, with a client id, both, or from an address.
///
/// The name `*` is everybody who has no quota under the own name. Each of them has it for himself.
public struct QuotaSubject: Sendable {
    /// The principal's name without `User:`.
    public var user: String?
    public var clientID: String?
    /// An IP address.
    public var address: String?

    /// A subject with these names.
    public init(user: String? = nil, clientID: String? = nil, address: String? = nil) {
        self.user = user
        self.clientID = clientID
        self.address = address
    }

    /// The name for everybody.
    public static let everybody = "*"
    /// The most bytes of a client id in a quota.
    public static let clientIDSizeMax = 249

    var names: [String?] { [user, clientID, address] }

    /// Throws ``Faults/ErrorCode/invalidArgument`` for names that no client has.
    public func check() throws(Fault) {
        guard (address == nil) != (user == nil && clientID == nil) else {
            throw Fault(
                .invalidArgument,
                "a quota must apply to a user, a client id or both, or to an IP address")
        }
        try Self.check(user, "a user name", sizeMax: AccessRule.principalSizeMax)
        try Self.check(clientID, "a client id", sizeMax: Self.clientIDSizeMax)
        guard let address, address != Self.everybody else { return }
        guard AddressRange.address(of: address) != nil, !address.utf8.contains(UInt8(ascii: "%"))
        else {
            throw Fault(
                .invalidArgument,
                "a quota's address must be an IP address or *, not \(quoted(address))")
        }
    }

    private static func check(
        _ name: String?, _ what: String, sizeMax: Int
    ) throws(Fault) {
        guard let name else { return }
        guard (1...sizeMax).contains(name.utf8.count), !name.hasControlCharacters else {
            throw Fault(
                .invalidArgument,
                "\(what) must have 1 to \(sizeMax) bytes without control characters, not "
                    + "\(quoted(name))")
        }
    }
}

/// Subjects are sorted by user, client id and address, and equal if all their bytes are.
extension QuotaSubject: Comparable, Hashable {
    public static func == (left: QuotaSubject, right: QuotaSubject) -> Bool {
        isSame(left.user, right.user) && isSame(left.clientID, right.clientID)
            && isSame(left.address, right.address)
    }

    public static func < (left: QuotaSubject, right: QuotaSubject) -> Bool {
        for (left, right) in zip(left.names, right.names) where !isSame(left, right) {
            guard let left else { return true }
            return right.map(left.isBefore) ?? false
        }
        return false
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(user)
        hasher.combine(clientID)
        hasher.combine(address)
    }

    private static func isSame(_ left: String?, _ right: String?) -> Bool {
        guard let left, let right else { return left == nil && right == nil }
        return left.isIdentical(to: right)
    }
}

/// A limit for some clients: Kafka's client quota.
///
/// Each server counts for itself, so a client that uses three servers has the quota three times.
public struct ClientQuota: Sendable, Equatable {
    public var subject: QuotaSubject
    public var kind: QuotaKind
    /// The limit in bytes or connections a second, at least 1.
    public var limit: UInt64

    /// A quota with these values.
    public init(_ subject: QuotaSubject, _ kind: QuotaKind, limit: UInt64) {
        self.subject = subject
        self.kind = kind
        self.limit = limit
    }

    /// The highest limit, which Kafka's clients still read exactly.
    public static let limitMax: UInt64 = 1 << 53

    /// Throws ``Faults/ErrorCode/invalidArgument`` for a quota that could never apply.
    public func check() throws(Fault) {
        try subject.check()
        guard (kind == .connections) == (subject.address != nil) else {
            throw Fault(
                .invalidArgument,
                subject.address == nil
                    ? "a connection limit applies to an IP address, not to a user or a client id"
                    : "an IP address supports only a connection limit, not \(kind.kafkaName)")
        }
        guard (1...Self.limitMax).contains(limit) else {
            throw Fault(
                .invalidArgument,
                "\(kind.kafkaName) must be 1 to \(Self.limitMax), not \(limit)",
                hint: "To block clients, use cordwood acl deny.")
        }
    }

    /// Whether this quota comes first: quotas are sorted by subject and kind.
    public func isBefore(_ other: ClientQuota) -> Bool {
        subject == other.subject
            ? kind.rawValue < other.kind.rawValue : subject < other.subject
    }
}
