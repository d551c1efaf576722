// SPDX-License-Identifier: Apache-2.0

public import Faults

/// A rule that allows or denies an operation on resources to a principal: Kafka's ACL.
public struct AccessRule: Sendable {
    /// The effect of a rule, with Kafka's code.
    public enum Effect: UInt8, Sendable, CaseIterable {
        case deny = 2
        case allow
    }

    /// The resources of one kind that a rule is about.
    public struct Pattern: Sendable {
        /// A name, or the beginning of names.
        public var name: String
        public var isPrefix: Bool

        /// A pattern with Kafka's semantics: the name `*` alone, not as a prefix, is all names.
        public init(_ name: String, isPrefix: Bool) {
            self.name = name
            self.isPrefix = isPrefix
        }

        /// Every name.
        public static let all = Pattern("*", isPrefix: false)

        /// One name.
        public static func literal(_ name: String) -> Pattern { Pattern(name, isPrefix: false) }

        /// All names with a common beginning.
        public static func prefixed(_ start: String) -> Pattern { Pattern(start, isPrefix: true) }

        /// Whether the pattern is every name.
        public var isAll: Bool { !isPrefix && name.isIdentical(to: "*") }

        /// Whether the pattern has a name.
        public func fits(_ name: String) -> Bool {
            guard !isPrefix else { return name.utf8.starts(with: self.name.utf8) }
            return isAll || name.isIdentical(to: self.name)
        }
    }

    /// The name without `User:`; `*` is everybody, also callers without a name.
    ///
    /// For a client, `Group:NAME` is every caller whose token has this group.
    public var principal: String
    /// Whether the principal is a group, rather than a user whose name begins with `Group:`.
    package var isForGroup = false
    public var effect: Effect
    public var operation: Operation
    public var kind: ResourceKind
    public var pattern: Pattern
    /// An IP address, a network such as `10.0.0.0/8`, or `*`.
    public var host: String

    /// A rule with these values.
    public init(
        _ effect: Effect, _ principal: String, _ operation: Operation, on kind: ResourceKind,
        _ pattern: Pattern, from host: String = "*"
    ) {
        self.principal = principal
        self.effect = effect
        self.operation = operation
        self.kind = kind
        self.pattern = pattern
        self.host = host
    }

    /// The name of the rule's group; `nil` for a user's rule.
    package var group: String? {
        isForGroup ? principal.removingBytes(prefix: Principal.groupPrefix) : nil
    }

    /// The principal as requests name it, so that no user is mistaken for a group.
    package var principalText: String {
        !isForGroup && Principal.namesGroup(principal)
            ? Principal.typePrefix + principal : principal
    }

    /// The rule in one line, such as `DENY bob WRITE on TOPIC orders-* from *`.
    package var text: String {
        "\(effect.kafkaName) \(principalText) \(operation.kafkaName) on \(kind.kafkaName) "
            + "\(pattern.name)\(pattern.isPrefix ? "*" : "") from \(host)"
    }

    /// The same rule for `alice`, if this one is written for `User:alice`.
    package var withoutPrincipalType: AccessRule? {
        guard let name = principal.removingBytes(prefix: Principal.typePrefix) else { return nil }
        var rule = self
        rule.principal = name
        return rule
    }

    /// The principal of rules for everybody.
    public static let everybody = "*"
    /// The most bytes of a principal's name: a certificate's whole subject can be long.
    public static let principalSizeMax = 1024
    /// The most bytes of a resource's name.
    public static let nameSizeMax = 1024

    /// Throws ``Faults/ErrorCode/invalidArgument`` for a rule that could never apply, or is too long.
    public func check() throws(Fault) {
        try Self.check(principal, "a principal name", sizeMax: Self.principalSizeMax)
        guard !isForGroup || ![nil, "", Self.everybody].contains(group) else {
            throw Fault(
                .invalidArgument, "a rule must name one group, not \(quoted(principal))")
        }
        try Self.check(pattern.name, "a resource name", sizeMax: Self.nameSizeMax)
        guard
            kind != .cluster
                || !pattern.isPrefix && pattern.name.isIdentical(to: Resource.cluster.name)
        else {
            throw Fault(
                .invalidArgument,
                "the cluster resource must be named \(Resource.cluster.name), not "
                    + "\(quoted(pattern.name))")
        }
        guard host == "*" || AddressRange(host) != nil else {
            throw Fault(
                .invalidArgument,
                "a rule's host must be an IP address, a network such as 10.0.0.0/8, or *, not "
                    + "\(quoted(host))")
        }
    }

    private static func check(
        _ text: String, _ what: String, sizeMax: Int
    ) throws(Fault) {
        guard (1...sizeMax).contains(text.utf8.count), !text.hasControlCharacters else {
            throw Fault(
                .invalidArgument,
                "\(what) must have 1 to \(sizeMax) bytes without control characters, not "
                    + "\(quoted(text))")
        }
    }
}

/// Rules are sorted by principal, kind of resource and name, and equal if all their bytes are.
extension AccessRule: Comparable {
    public static func == (left: AccessRule, right: AccessRule) -> Bool {
        left.codes == right.codes && left.pattern.name.isIdentical(to: right.pattern.name)
            && left.hasPrincipal(of: right) && left.host.isIdentical(to: right.host)
    }

    public static func < (left: AccessRule, right: AccessRule) -> Bool {
        guard left.principal.isIdentical(to: right.principal) else {
            return left.principal.isBefore(right.principal)
        }
        guard left.isForGroup == right.isForGroup else { return right.isForGroup }
        guard left.kind == right.kind else { return left.kind.rawValue < right.kind.rawValue }
        guard left.pattern.name.isIdentical(to: right.pattern.name) else {
            return left.pattern.name.isBefore(right.pattern.name)
        }
        guard left.host.isIdentical(to: right.host) else { return left.host.isBefore(right.host) }
        return left.codes < right.codes
    }

    func hasPrincipal(of other: AccessRule) -> Bool {
        isForGroup == other.isForGroup && principal.isIdentical(to: other.principal)
    }

    private var codes: (UInt8, UInt8, UInt8, UInt8) {
        (kind.rawValue, pattern.isPrefix ? 1 : 0, operation.rawValue, effect.rawValue)
    }
}
