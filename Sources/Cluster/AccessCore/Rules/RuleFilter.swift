// SPDX-License-Identifier: Apache-2.0

/// Selects rules, with Kafka's semantics; a missing field selects any value.
public struct RuleFilter: Sendable {
    /// How a filter's name selects patterns, with Kafka's code.
    public enum NameMatch: UInt8, Sendable, CaseIterable {
        /// Patterns that are written with this name.
        case any = 1
        /// Patterns that have this name among theirs.
        case match
        /// The pattern of this one name; `*` is the pattern of all names.
        case literal
        /// The pattern of all names that begin with this one.
        case prefixed
    }

    public var kind: ResourceKind?
    public var name: String?
    public var nameMatch: NameMatch
    /// The name without `User:`.
    public var principal: String?
    /// Whether the principal is a group, as in ``AccessRule``.
    package var isForGroup = false
    public var host: String?
    public var operation: Operation?
    public var effect: AccessRule.Effect?

    /// A filter with these values.
    public init(
        kind: ResourceKind? = nil, name: String? = nil, nameMatch: NameMatch = .any,
        principal: String? = nil, host: String? = nil, operation: Operation? = nil,
        effect: AccessRule.Effect? = nil
    ) {
        self.kind = kind
        self.name = name
        self.nameMatch = nameMatch
        self.principal = principal
        self.host = host
        self.operation = operation
        self.effect = effect
    }

    /// Whether the filter selects a rule.
    ///
    /// Every field selects what is written in the rule: the operation READ does not select ALL, and a
    /// principal not the rules for everybody.
    public func selects(_ rule: AccessRule) -> Bool {
        (kind ?? rule.kind) == rule.kind && (operation ?? rule.operation) == rule.operation
            && (effect ?? rule.effect) == rule.effect
            && (principal?.isIdentical(to: rule.principal) ?? true)
            && (principal == nil || isForGroup == rule.isForGroup)
            && (host?.isIdentical(to: rule.host) ?? true) && selects(rule.pattern)
    }

    private func selects(_ pattern: AccessRule.Pattern) -> Bool {
        switch nameMatch {
        case .literal where pattern.isPrefix, .prefixed where !pattern.isPrefix: return false
        default: break
        }
        guard let name else { return true }
        return nameMatch == .match ? pattern.fits(name) : pattern.name.isIdentical(to: name)
    }
}
