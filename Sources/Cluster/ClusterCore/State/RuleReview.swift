// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import Faults

/// Finds access rules that are well-formed, but do not match the requests that they are meant for.
///
/// An ineffective ALLOW rule shows as a refused request; an ineffective DENY rule does not show at all.
/// So the server that is asked rejects a new DENY rule that cannot match, and warns of all other
/// findings. `AccessRule.check()` cannot do this: all releases must apply the metadata log alike, and
/// stored rules must stay readable.
public struct RuleReview: Sendable {
    private enum Finding {
        /// The rule cannot match.
        case error(String)
        /// The rule is probably not what was meant.
        case warning(String)

        var text: String {
            switch self {
            case .error(let text), .warning(let text): text
            }
        }
    }

    /// Known names by their lowercase form, which also ignores Unicode normalization.
    private struct Names {
        private let names: [String: [String]]

        init(_ names: [String]) { self.names = Dictionary(grouping: names) { $0.lowercased() } }

        func contains(_ name: String) -> Bool {
            names[name.lowercased()]?.contains { $0.isIdentical(to: name) } ?? false
        }

        /// A known name that is spelled almost like an unknown one.
        func similar(to name: String) -> String? {
            contains(name) ? nil : names[name.lowercased()]?.first
        }
    }

    /// The most warnings in one result.
    private static let warningsMax = 100
    /// Principal types of other systems, and the proofs of `auth.admins`.
    private static let foreignTypes = ["user:", "group:", "certificate:", "password:", "token:"]

    private let usesDistinguishedNames: Bool
    private let administrators: Administrators
    private let users: Names
    private let topics: Names
    /// The prefixes of the users that tokens can name, and those of their groups.
    package var tokenPrefixes: [String] = []
    package var groupPrefixes: [String] = []
    /// The prefixes of the issuers whose tokens may lack the claim of their groups.
    package var optionalGroupPrefixes: [String] = []

    /// A review for a server.
    ///
    /// - Parameters:
    ///   - usesDistinguishedNames: Whether `tls.principal` is `dn`.
    ///   - users: The users with a password.
    ///   - topics: The topics that warnings may name.
    public init(
        usesDistinguishedNames: Bool, administrators: Administrators, users: [String],
        topics: [String]
    ) {
        self.usesDistinguishedNames = usesDistinguishedNames
        self.administrators = administrators
        self.users = Names(users + [Principal.anonymous.name])
        self.topics = Names(topics)
    }

    /// Throws ``Faults/ErrorCode/invalidArgument`` for a DENY rule that cannot match.
    public func check(_ rule: AccessRule) throws(Fault) {
        guard rule.effect == .deny else { return }
        for case .error(let reason) in findings(rule) {
            throw Fault(.invalidArgument, "the rule \(rule.text) would never match: \(reason)")
        }
    }

    /// Describes the problems of rules, at most 100, those of DENY rules first.
    public func warnings(for rules: [AccessRule]) -> [String] {
        var warnings: [String] = []
        for rule in rules.filter({ $0.effect == .deny }) + rules.filter({ $0.effect == .allow }) {
            warnings += findings(rule).map { "\(rule.text): \($0.text)" }
            if warnings.count >= Self.warningsMax { break }
        }
        return Array(warnings.prefix(Self.warningsMax))
    }

    /// Describes why the answer of `acl check` may differ from that to a real request.
    ///
    /// - Parameter host: The client's address; empty if none was given.
    public func warnings(forCheckOf principal: String, from host: String) -> [String] {
        warnings(
            [spelling(of: principal), sharing(of: principal), exemption(of: principal)], from: host)
    }

    /// The same for a check of a group's rules.
    package func warnings(forCheckOfGroup group: String, from host: String) -> [String] {
        warnings([spelling(ofGroup: group)], from: host)
    }

    private func warnings(_ findings: [Finding?], from host: String) -> [String] {
        var warnings = findings.compactMap { $0?.text }
        if !host.isEmpty, AddressRange.address(of: host) == nil {
            warnings.append(
                "\(TopicName.quoted(host)) is not an IP address, so every DENY rule with a host "
                    + "applies, and no ALLOW rule with a host")
        }
        return warnings
    }

    private func findings(_ rule: AccessRule) -> [Finding] {
        if let group = rule.group {
            let ofDenial = rule.effect == .deny ? [operation(of: rule), evasion(of: group)] : []
            return ([spelling(ofGroup: group), resource(of: rule)] + ofDenial).compactMap { $0 }
        }
        guard rule.effect == .deny else {
            return [spelling(of: rule.principal), sharing(of: rule.principal), resource(of: rule)]
                .compactMap { $0 }
        }
        let principal = (rule.withoutPrincipalType ?? rule).principal
        return [
            spelling(of: principal), sharing(of: principal), exemption(of: principal),
            resource(of: rule), operation(of: rule),
        ].compactMap { $0 }
    }

    // MARK: Principals

    private func spelling(of name: String) -> Finding? {
        guard name != AccessRule.everybody, !users.contains(name) else { return nil }
        // First, since such a name may end with an escaped space.
        if usesDistinguishedNames, DistinguishedName(name)?.isCanonical == true { return nil }
        if name.hasOuterWhitespace { return .error("the principal begins or ends with whitespace") }
        if name.isInQuotes { return .error("the quotes are part of the principal") }
        // An issuer may give its users any name.
        if hasTokenPrefix(name) { return wildcard(in: name) }
        if let type = Self.foreignTypes.first(where: {
            name.lowercased().utf8.starts(with: $0.utf8)
        }) {
            return .error("the prefix \(name.prefix(type.count)) is taken as part of the name")
        }
        if DistinguishedName(name) != nil {
            guard usesDistinguishedNames else {
                return .error(
                    "the principal is a distinguished name, but tls.principal is not dn; use the "
                        + "certificate's common name or set tls.principal to dn")
            }
            return .error(
                "the distinguished name is not in Kafka's RFC 2253 form, such as CN=shop,O=Example; "
                    + "cordwood clients shows the exact name of a connected client")
        }
        if let finding = wildcard(in: name) { return finding }
        if let user = users.similar(to: name) {
            return .warning("names are compared byte by byte, and this one differs from \(user)")
        }
        guard usesDistinguishedNames, !name.utf8.starts(with: "spiffe://".utf8) else { return nil }
        return .warning(
            "no user has this name, and certificates are matched by their distinguished name")
    }

    private func spelling(ofGroup name: String) -> Finding? {
        if name.hasOuterWhitespace { return .error("the group begins or ends with whitespace") }
        let isPrefix = { (prefix: String) in name.utf8.starts(with: prefix.utf8) }
        if groupPrefixes.contains(where: isPrefix) {
            return name.utf8.last == UInt8(ascii: "*")
                ? .error("a * in a group is not a wildcard") : nil
        }
        if tokenPrefixes.contains(where: isPrefix) {
            return .error("groups_claim is not set for the issuer of this group")
        }
        guard let prefix = tokenPrefixes.first else {
            return .error("only tokens have groups, and auth.issuers is not set")
        }
        return .error(
            "a group begins with the prefix of its issuer, as in "
                + Principal.groupPrefix + prefix + name)
    }

    private func hasTokenPrefix(_ name: String) -> Bool {
        tokenPrefixes.contains { !$0.isEmpty && name.utf8.starts(with: $0.utf8) }
    }

    /// A user from before its issuer was configured; new ones cannot have such a name.
    private func sharing(of name: String) -> Finding? {
        guard hasTokenPrefix(name), users.contains(name) else { return nil }
        return .warning("a password user has this name, and shares its rules with a token's user")
    }

    private func evasion(of group: String) -> Finding? {
        guard optionalGroupPrefixes.contains(where: { group.utf8.starts(with: $0.utf8) }) else {
            return nil
        }
        return .warning(
            "the rule does not apply to a token without the groups claim; set require_groups for "
                + "the issuer to refuse such tokens")
    }

    private func wildcard(in name: String) -> Finding? {
        guard name.utf8.last == UInt8(ascii: "*") else { return nil }
        return .warning("a * in a principal is not a wildcard, unless it stands alone")
    }

    private func exemption(of name: String) -> Finding? {
        if name.isIdentical(to: Principal.local.name) {
            return .warning("no rules apply to clients of the local socket")
        }
        return administrators.proofs(of: name).first.map {
            .warning("no rules apply to the administrator \($0):\(name) of auth.admins")
        }
    }

    // MARK: Resources and operations

    private func resource(of rule: AccessRule) -> Finding? {
        let (name, isPrefix) = (rule.pattern.name, rule.pattern.isPrefix)
        guard !rule.pattern.isAll else { return nil }
        if name.utf8.last == UInt8(ascii: "*") {
            let text = "the * is taken literally; a prefixed pattern is written without it"
            return rule.kind == .topic ? .error(text) : .warning(text)
        }
        guard rule.kind == .topic else {
            return name.hasOuterWhitespace
                ? .warning("the name begins or ends with whitespace") : nil
        }
        do throws(Fault) {
            // Topic names may begin with "." and "..".
            try TopicName.check(isPrefix && (name == "." || name == "..") ? "_" : name)
        } catch {
            return .error(error.message)
        }
        guard !isPrefix else {
            return Resource(.topic, name).isReserved
                ? .error("internal topics are matched only by their full names") : nil
        }
        return topics.similar(to: name).map {
            .warning("topic names are case-sensitive, and this one differs from \($0)")
        }
    }

    private func operation(of rule: AccessRule) -> Finding? {
        switch (rule.operation, rule.kind) {
        case (.all, _), (.delete, .cluster): nil
        case (.idempotentWrite, .cluster):
            .warning("WRITE on any topic includes IDEMPOTENT_WRITE; deny WRITE instead")
        case (let operation, let kind):
            OperationSet(of: kind).contains(OperationSet(operation))
                ? nil
                : .warning(
                    "no request needs \(operation.kafkaName) on a \(kind.kafkaName) resource")
        }
    }
}

extension String {
    fileprivate var hasOuterWhitespace: Bool {
        [unicodeScalars.first, unicodeScalars.last].contains { $0?.properties.isWhitespace == true }
    }

    fileprivate var isInQuotes: Bool {
        utf8.count > 1 && utf8.first == utf8.last
            && (utf8.first == UInt8(ascii: "\"") || utf8.first == UInt8(ascii: "'"))
    }
}
