// SPDX-License-Identifier: Apache-2.0

/// The judgement of the rules on a request, with its reason.
public struct Decision: Sendable, Equatable {
    /// The reason for a decision.
    public enum Reason: Sendable, Equatable {
        /// The principal is an administrator, who is asked no rules.
        case administrator
        /// This rule allows or denies the request.
        case rule(AccessRule)
        /// No rule allows the request.
        case noRule
    }

    public var reason: Reason

    /// A decision for a reason.
    public init(reason: Reason) { self.reason = reason }

    /// Whether the request is permitted.
    public var isAllowed: Bool {
        switch reason {
        case .administrator: true
        case .rule(let rule): rule.effect == .allow
        case .noRule: false
        }
    }
}

extension AccessRule {
    /// Whether the rule is about a request of its principal.
    ///
    /// A caller without an address is in no network; rules that deny apply to it all the same.
    func applies(to operation: Operation, on resource: Resource, from host: String) -> Bool {
        guard kind == resource.kind,
            OperationSet(of: self).contains(OperationSet(operation))
                || operation == .all && effect == .deny,
            resource.isReserved
                ? !pattern.isPrefix && pattern.name.isIdentical(to: resource.name)
                : pattern.fits(resource.name)
        else { return false }
        guard self.host != "*" else { return true }
        guard let range = AddressRange(self.host), let address = AddressRange.address(of: host)
        else { return effect == .deny }
        return range.contains(address)
    }
}

extension Resource {
    /// Whether only rules with the full name reach the resource: the server's own topics.
    package var isReserved: Bool { kind == .topic && name.utf8.starts(with: "__cordwood".utf8) }
}
