// SPDX-License-Identifier: Apache-2.0

/// The rules of a cluster, compiled for quick answers; replaced as a whole when they change.
///
/// The order of judging: an administrator passes; any rule that denies refuses; any rule that allows
/// passes; everything else is refused. The rules of a principal's groups count as its own.
///
/// Rules with `*` or a prefix do not reach topics whose names begin with `__cordwood`.
///
/// ``permittedOperations(on:_:from:)`` decides for requests, `acl check` and the audit alike.
public final class AccessRules: Sendable {
    /// The use of the rules.
    public enum Mode: UInt8, Sendable, CaseIterable {
        /// Everything is allowed, and nobody asks the rules.
        case off = 0
        /// Everything is allowed, and what the rules would refuse is counted.
        case watch
        /// The rules decide.
        case enforce
    }

    /// Changes with every change of rules, mode, users and refused keys, so that callers can keep
    /// answers.
    public let version: UInt64
    public let mode: Mode
    /// All rules, sorted.
    public let rules: [AccessRule]
    public let administrators: Administrators
    /// The file that the rules come from; `nil` for those that the cluster keeps.
    public let file: String?
    /// The stored rules in the order in which they were compiled.
    private let sources: [AccessRule]
    /// The compiled rules of each principal; the first are those for everybody.
    private let compiled: [PrincipalRules]
    /// The places of the users' rules, and of the groups'.
    private let users: [ExactName: Int]
    private let groups: [ExactName: Int]

    /// Whether any rule is for a group.
    package var hasGroups: Bool { !groups.isEmpty }

    /// No rules, in the mode `off`.
    public static let off = AccessRules([], mode: .off, version: 0)

    /// Compiles rules; their order does not matter.
    ///
    /// A DENY rule that is stored for `User:alice` also applies to `alice`. An ALLOW rule does not, so
    /// that stored rules never grant more than they did when they were written.
    public init(
        _ rules: [AccessRule], mode: Mode, version: UInt64, administrators: Administrators = .none,
        from file: String? = nil
    ) {
        self.file = file
        self.mode = mode
        self.version = version
        self.administrators = administrators
        let stored = rules.sorted()
        self.rules = stored
        var entries = stored.map { (rule: $0, source: $0) }
        for source in stored where source.effect == .deny {
            if let rule = source.withoutPrincipalType { entries.append((rule, source)) }
        }
        if entries.count > stored.count { entries.sort { $0.rule < $1.rule } }
        sources = entries.map(\.source)
        let rules = entries.map(\.rule)
        var compiled = [PrincipalRules()]
        var users: [ExactName: Int] = [:]
        var groups: [ExactName: Int] = [:]
        var start = 0
        while start < rules.count {
            let first = rules[start]
            let end = rules[start...].firstIndex { !$0.hasPrincipal(of: first) } ?? rules.endIndex
            let own = PrincipalRules(rules, start..<end)
            if first.principal == AccessRule.everybody {
                compiled[0] = own
            } else if let group = first.group {
                groups[ExactName(group)] = compiled.count
                compiled.append(own)
            } else {
                users[ExactName(first.principal)] = compiled.count
                compiled.append(own)
            }
            start = end
        }
        self.compiled = compiled
        self.users = users
        self.groups = groups
    }

    /// Whether a request may go on: in the modes `off` and `watch` always.
    public func allows(
        _ operation: Operation, on resource: Resource, _ principal: Principal, from host: String
    ) -> Bool {
        mode != .enforce || permits(operation, on: resource, principal, from: host)
    }

    /// Whether the rules permit a request, whatever the mode; for `watch`.
    public func permits(
        _ operation: Operation, on resource: Resource, _ principal: Principal, from host: String
    ) -> Bool {
        permittedOperations(on: resource, principal, from: host).contains(OperationSet(operation))
    }

    /// All operations that the rules permit on a resource, whatever the mode.
    ///
    /// As in Kafka, two rights follow from rules on other resources. CREATE and DELETE on the cluster
    /// count for every topic; unlike in Kafka, a DENY rule on the topic overrides them. WRITE on any
    /// topic gives IDEMPOTENT_WRITE on the cluster.
    ///
    /// It costs as much as the question for one of them.
    public func permittedOperations(
        on resource: Resource, _ principal: Principal, from host: String
    ) -> OperationSet {
        guard !administrators.contains(principal) else { return .all }
        let own = positions(of: principal)
        var verdict = judge(resource, own, from: host)
        if resource.inheritsFromCluster {
            let cluster = judge(.cluster, own, from: host).permitted
            verdict.allowed.formUnion(cluster.intersection(.inheritedByTopics))
        }
        let idempotentWrite = OperationSet(.idempotentWrite)
        guard resource.kind == .cluster, !verdict.permitted.contains(idempotentWrite),
            permitsAny(.write, of: .topic, principal, from: host)
        else { return verdict.permitted }
        return verdict.permitted.union(idempotentWrite)
    }

    /// Whether a DENY rule on the resource itself refuses an operation, whatever the mode.
    public func denies(
        _ operation: Operation, on resource: Resource, _ principal: Principal, from host: String
    ) -> Bool {
        !administrators.contains(principal)
            && judge(resource, positions(of: principal), from: host).denied
                .contains(OperationSet(operation))
    }

    /// Whether the rules permit an operation on at least one resource of a kind, whatever the mode:
    /// what an idempotent producer needs for WRITE on topics.
    ///
    /// An allowed name or prefix counts unless the same or a shorter pattern is denied. This can
    /// look at many rules, so callers keep the answer as long as ``version`` does not change.
    public func permitsAny(
        _ operation: Operation, of kind: ResourceKind, _ principal: Principal, from host: String
    ) -> Bool {
        guard !administrators.contains(principal) else { return true }
        let own = positions(of: principal)
        let isPermitted = { (name: PatternTable.Name) -> Bool in
            var name = name
            if Resource(kind, name.text).isReserved {
                guard name.reach == .one else { return false }
                name.reach = .literal
            }
            return self.judge(name, of: kind, own, from: host).permitted
                .contains(OperationSet(operation))
        }
        return own.contains { index in
            compiled[index][kind].containsName(allowing: operation, where: isPermitted)
        }
    }

    /// Judges a request, whatever the mode, and names the rule that decided.
    ///
    /// It looks at all rules of the principal, so it is for the audit and for people.
    public func decision(
        _ operation: Operation, on resource: Resource, _ principal: Principal, from host: String
    ) -> Decision {
        guard !administrators.contains(principal) else {
            return Decision(reason: .administrator)
        }
        let isPermitted = permits(operation, on: resource, principal, from: host)
        let candidates = positions(of: principal)
            .flatMap { sources[compiled[$0].range] }
            .filter { $0.effect == (isPermitted ? .allow : .deny) }
        var rule = candidates.first { $0.applies(to: operation, on: resource, from: host) }
        if rule == nil, resource.inheritsFromCluster,
            OperationSet.inheritedByTopics.contains(OperationSet(operation))
        {
            rule = candidates.first { $0.applies(to: operation, on: .cluster, from: host) }
        }
        if rule == nil, isPermitted, operation == .idempotentWrite {
            rule = candidates.first {
                $0.applies(to: .write, on: Resource(.topic, $0.pattern.name), from: host)
            }
        }
        return Decision(reason: rule.map { .rule($0) } ?? .noRule)
    }

    /// The places of the rules for a principal's name, for its groups, and for everybody.
    private func positions(of principal: Principal) -> [Int] {
        var positions = principal.groups.compactMap { groups[ExactName($0)] }
        if let own = users[ExactName(principal.name)] { positions.insert(own, at: 0) }
        positions.append(0)
        return positions
    }

    private func judge(
        _ resource: Resource, _ own: [Int], from host: String
    ) -> PatternTable.Verdict {
        let name = PatternTable.Name(resource.name, resource.isReserved ? .literal : .one)
        return judge(name, of: resource.kind, own, from: host)
    }

    /// - Parameter own: The places of the principal's rules.
    private func judge(
        _ name: PatternTable.Name, of kind: ResourceKind, _ own: [Int], from host: String
    ) -> PatternTable.Verdict {
        var verdict = PatternTable.Verdict()
        for index in own { compiled[index].judge(name, of: kind, from: host, &verdict) }
        return verdict
    }
}

extension Resource {
    /// Whether CREATE and DELETE on the cluster count for the resource.
    fileprivate var inheritsFromCluster: Bool { kind == .topic && !isReserved }
}

/// The compiled rules of one principal, or those for everybody.
private struct PrincipalRules: Sendable {
    private var topics = PatternTable()
    private var groups = PatternTable()
    private var cluster = PatternTable()
    private var transactionalIDs = PatternTable()
    /// The place of the rules among all.
    private(set) var range = 0..<0

    init() {}

    init(_ rules: [AccessRule], _ range: Range<Int>) {
        self.range = range
        for rule in rules[range] {
            switch rule.kind {
            case .topic: topics.append(rule)
            case .group: groups.append(rule)
            case .cluster: cluster.append(rule)
            case .transactionalID: transactionalIDs.append(rule)
            }
        }
    }

    /// Adds what the rules say about a name to a verdict, without copying a table.
    func judge(
        _ name: PatternTable.Name, of kind: ResourceKind, from host: String,
        _ verdict: inout PatternTable.Verdict
    ) {
        switch kind {
        case .topic: topics.judge(name, from: host, &verdict)
        case .group: groups.judge(name, from: host, &verdict)
        case .cluster: cluster.judge(name, from: host, &verdict)
        case .transactionalID: transactionalIDs.judge(name, from: host, &verdict)
        }
    }

    subscript(kind: ResourceKind) -> PatternTable {
        switch kind {
        case .topic: topics
        case .group: groups
        case .cluster: cluster
        case .transactionalID: transactionalIDs
        }
    }
}
