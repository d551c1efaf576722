// SPDX-License-Identifier: Apache-2.0

/// A set of operations; the bit of each is Kafka's code, as in its authorized operations.
public struct OperationSet: OptionSet, Sendable, Hashable {
    public var rawValue: UInt16

    /// A set of these bits.
    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// A set of one operation.
    public init(_ operation: Operation) { rawValue = 1 << operation.rawValue }

    /// Every operation.
    public static let all = Operation.allCases.reduce(into: OperationSet()) {
        $0.formUnion(OperationSet($1))
    }

    /// The operations that an ALLOW rule on the cluster permits on every topic.
    package static let inheritedByTopics: OperationSet = [
        OperationSet(.create), OperationSet(.delete),
    ]

    /// The operations that requests ask for on resources of a kind.
    package init(of kind: ResourceKind) {
        let operations: [Operation] =
            switch kind {
            case .topic:
                [
                    .read, .write, .create, .delete, .alter, .describe, .describeConfigs,
                    .alterConfigs,
                ]
            case .group: [.read, .delete, .describe, .describeConfigs, .alterConfigs]
            case .cluster:
                [
                    .create, .alter, .describe, .clusterAction, .describeConfigs, .alterConfigs,
                    .idempotentWrite,
                ]
            case .transactionalID: [.write, .describe]
            }
        self = operations.reduce(into: OperationSet()) { $0.formUnion(OperationSet($1)) }
    }

    /// The operations that a rule allows or denies.
    ///
    /// To allow READ, WRITE, DELETE or ALTER is to allow DESCRIBE too, and ALTER_CONFIGS includes
    /// DESCRIBE_CONFIGS. To deny them denies nothing else.
    package init(of rule: AccessRule) {
        switch (rule.operation, rule.effect) {
        case (.all, _): self = .all
        case (.read, .allow), (.write, .allow), (.delete, .allow), (.alter, .allow):
            self = [OperationSet(rule.operation), OperationSet(.describe)]
        case (.alterConfigs, .allow):
            self = [OperationSet(.alterConfigs), OperationSet(.describeConfigs)]
        default: self = OperationSet(rule.operation)
        }
    }
}
