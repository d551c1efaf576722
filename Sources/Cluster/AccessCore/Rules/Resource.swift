// SPDX-License-Identifier: Apache-2.0

/// An operation that a rule allows or denies, with Kafka's code.
public enum Operation: UInt8, Sendable, CaseIterable {
    /// Every operation. Only rules have it; a request never asks for it.
    case all = 2
    case read
    case write
    case create
    case delete
    case alter
    case describe
    case clusterAction
    case describeConfigs
    case alterConfigs
    case idempotentWrite
}

/// The kind of a resource, with Kafka's code.
public enum ResourceKind: UInt8, Sendable, CaseIterable {
    case topic = 2
    case group
    case cluster
    case transactionalID
}

/// Something that requests use and rules protect.
public struct Resource: Hashable, Sendable {
    public var kind: ResourceKind
    public var name: String

    /// A resource of a kind.
    public init(_ kind: ResourceKind, _ name: String) {
        self.kind = kind
        self.name = name
    }

    /// Names are equal if all their bytes are.
    public static func == (left: Resource, right: Resource) -> Bool {
        left.kind == right.kind && left.name.isIdentical(to: right.name)
    }

    /// The cluster itself.
    public static let cluster = Resource(.cluster, "kafka-cluster")
}
