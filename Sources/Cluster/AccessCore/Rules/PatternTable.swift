// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The rules of one principal for resources of one kind, found by a resource's name.
///
/// The patterns are sorted by name, and each knows the longest shorter prefix that it begins with:
///
/// ```
/// a ◀── ab ◀── abc       a name's prefixes are the last pattern that is not after it,
///        ▲               if it is one, and that pattern's chain
///        └──── abx
/// ```
struct PatternTable: Sendable {
    private struct Node {
        var name: [UInt8]
        /// The rules for this name alone.
        var exact = Grants()
        /// The rules for all names that begin with it.
        var prefixed = Grants()
        /// The index of the longest other prefix of the name; -1 without one.
        var parent = -1
    }

    private var nodes: [Node] = []
    private var all = Grants()
    /// Every operation that a rule allows, for some name and from some host.
    private var allowed: OperationSet = []

    /// Adds a rule; the rules come in their order.
    mutating func append(_ rule: AccessRule) {
        if rule.effect == .allow { allowed.formUnion(OperationSet(of: rule)) }
        guard !rule.pattern.isAll else { return all.append(rule) }
        let name = Array(rule.pattern.name.utf8)
        if nodes.last?.name != name {
            var node = Node(name: name)
            node.parent = parent(of: name)
            nodes.append(node)
        }
        if rule.pattern.isPrefix {
            nodes[nodes.count - 1].prefixed.append(rule)
        } else {
            nodes[nodes.count - 1].exact.append(rule)
        }
    }

    /// The longest prefix of a name that comes after all others.
    private func parent(of name: [UInt8]) -> Int {
        var index = nodes.count - 1
        while index >= 0, nodes[index].prefixed.isEmpty || !name.starts(with: nodes[index].name) {
            index = nodes[index].parent
        }
        return index
    }

    /// Adds what the rules say about a name to a verdict.
    func judge(_ name: Name, from host: String, _ verdict: inout Verdict) {
        if name.reach != .literal { all.add(to: &verdict, from: host) }
        guard name.reach != .everything, !nodes.isEmpty else { return }
        let end = nodes.partitionPoint { !Self.compare($0.name, name.text).isAfter }
        guard end > 0 else { return }
        var index = end - 1
        let common = Self.compare(nodes[index].name, name.text).common
        if name.reach != .beginning, common == nodes[index].name.count,
            common == name.text.utf8.count
        {
            nodes[index].exact.add(to: &verdict, from: host)
        }
        guard name.reach != .literal else { return }
        while index >= 0 {
            if nodes[index].name.count <= common {
                nodes[index].prefixed.add(to: &verdict, from: host)
            }
            index = nodes[index].parent
        }
    }

    /// The bytes that a pattern and a name begin with, and whether the pattern comes after the name.
    private static func compare(
        _ pattern: [UInt8], _ name: String
    ) -> (common: Int, isAfter: Bool) {
        var common = 0
        for byte in name.utf8 {
            guard common < pattern.count else { return (common, false) }
            guard pattern[common] == byte else { return (common, pattern[common] > byte) }
            common += 1
        }
        return (common, common < pattern.count)
    }

    /// Whether a name with an allowed operation satisfies a condition.
    func containsName(
        allowing operation: Operation, where isPermitted: (Name) -> Bool
    ) -> Bool {
        let operation = OperationSet(operation)
        guard allowed.contains(operation) else { return false }
        if all.mayAllow(operation), isPermitted(Name("", .everything)) { return true }
        return nodes.contains { node in
            let text = String(decoding: node.name, as: UTF8.self)
            return node.prefixed.mayAllow(operation) && isPermitted(Name(text, .beginning))
                || node.exact.mayAllow(operation) && isPermitted(Name(text, .one))
        }
    }
}

extension PatternTable {
    /// A name to judge, and the patterns that reach it.
    struct Name {
        enum Reach {
            /// All patterns that fit.
            case one
            /// The patterns with this very name: the server's own topics are reached by no other.
            case literal
            /// The patterns that fit every name with this beginning.
            case beginning
            /// The patterns that fit every name.
            case everything
        }

        var text: String
        var reach: Reach

        init(_ text: String, _ reach: Reach) {
            self.text = text
            self.reach = reach
        }
    }

    /// The operations that rules allow and deny, of all rules that were looked at.
    struct Verdict {
        var allowed: OperationSet = []
        var denied: OperationSet = []

        /// ALL is permitted only if no operation is denied.
        var permitted: OperationSet {
            denied.isEmpty ? allowed : allowed.subtracting([denied, OperationSet(Operation.all)])
        }
    }

    /// The operations that the rules of one pattern allow and deny.
    private struct Grants {
        private struct Limited {
            var range: AddressRange
            var verdict: Verdict
        }

        /// The rules for all hosts.
        private var verdict = Verdict()
        /// The rules for some hosts.
        private var limited: [Limited] = []

        var isEmpty: Bool {
            verdict.allowed.isEmpty && verdict.denied.isEmpty && limited.isEmpty
        }

        mutating func append(_ rule: AccessRule) {
            let operations = OperationSet(of: rule)
            let added =
                rule.effect == .allow ? Verdict(allowed: operations) : Verdict(denied: operations)
            if rule.host == "*" {
                verdict.formUnion(added)
            } else if let range = AddressRange(rule.host) {
                limited.append(Limited(range: range, verdict: added))
            } else if rule.effect == .deny {
                // Nothing is ever allowed by a rule that cannot be understood.
                verdict.formUnion(added)
            }
        }

        func mayAllow(_ operation: OperationSet) -> Bool {
            verdict.allowed.contains(operation)
                || limited.contains { $0.verdict.allowed.contains(operation) }
        }

        func add(to verdict: inout Verdict, from host: String) {
            verdict.formUnion(self.verdict)
            guard !limited.isEmpty else { return }
            // A caller without an address, over the local socket, is in no range. A deny holds then.
            let address = AddressRange.address(of: host)
            for rule in limited {
                if let address {
                    if rule.range.contains(address) { verdict.formUnion(rule.verdict) }
                } else {
                    verdict.denied.formUnion(rule.verdict.denied)
                }
            }
        }
    }
}

extension PatternTable.Verdict {
    fileprivate mutating func formUnion(_ other: Self) {
        allowed.formUnion(other.allowed)
        denied.formUnion(other.denied)
    }
}
