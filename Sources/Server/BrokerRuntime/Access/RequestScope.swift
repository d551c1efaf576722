// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import Callers
public import ClusterCore
public import Faults
internal import Meters
public import Traces

/// One request's way to topics, groups and the cluster: who asks, and what the caller may do.
///
///     request ──▶ RequestScope ──operation, name──▶ Partition, GroupCoordinator, TopicHandle, ClusterAdmin …
///
/// Each function takes the operation that the request is about to carry out, and throws
/// ``Faults/ErrorCode/accessDenied`` if the access rules refuse it. Only then it looks for what the
/// request names, so that a caller without rights cannot find out what exists.
///
/// Any thread may call.
public struct RequestScope: Sendable {
    public let caller: Caller
    /// The name of the request in its protocol.
    public let request: String
    /// The trace that the request belongs to; `nil` for none.
    public let trace: TraceContext?
    let broker: Broker
    /// The change that the audit records with the next decision; `nil` if the request has named none.
    private(set) var change: AuditChange?
    /// The version of the access rules that the request has noticed.
    private var rulesVersion: UInt64

    init(of caller: Caller, request: String, trace: TraceContext?, at broker: Broker) {
        self.caller = caller
        self.request = request
        self.trace = trace
        self.broker = broker
        rulesVersion = broker.accessRules.version
    }

    /// Whether the access rules have changed since the request began, or since the last call.
    ///
    /// A request that waits must then ask for its rights again.
    public mutating func noticesNewRules() -> Bool {
        let version = broker.accessRules.version
        defer { rulesVersion = version }
        return version != rulesVersion
    }

    /// Whether the access rules decide.
    public var accessMode: AccessRules.Mode { broker.accessRules.mode }

    /// Whether no access rules apply to the caller.
    package var isAdministrator: Bool {
        broker.accessRules.administrators.contains(caller.principal)
    }

    /// Whether the other servers understand the groups of a caller.
    package var forwardsGroups: Bool { broker.featureLevel >= ClusterState.groupRulesLevel }

    /// The name that a request means by a principal: `alice` for Kafka's spelling `User:alice`, unless
    /// a user has the longer name.
    public func principalName(_ text: String) -> String {
        broker.access.state.user(text) != nil
            ? text : text.removingBytes(prefix: Principal.typePrefix) ?? text
    }

    // MARK: The audit

    /// The scope for the one check that authorizes a change, which the audit records with it.
    public func recording(_ change: AuditChange) -> RequestScope {
        var scope = self
        scope.change = change
        return scope
    }

    /// Has the audit record the result of a change of the cluster, such as the rules that a filter
    /// has removed.
    public func recordResult(_ result: AuditChange) {
        if accessMode != .off { broker.audit.noteResult(result, by: self) }
    }

    // MARK: Rights

    /// Whether the caller may carry out an operation.
    ///
    /// The audit records refusals and administrative acts.
    ///
    /// - Parameter isSilent: Whether the audit leaves the question out, since the request does not name
    ///   the resource.
    public func allows(
        _ operation: Operation, on resource: Resource, isSilent: Bool = false
    ) -> Bool {
        let rules = broker.accessRules
        guard rules.mode != .off else { return true }
        let isPermitted = caller.permittedOperations(on: resource, by: rules)
            .contains(OperationSet(operation))
        if !isSilent { note(operation, on: resource, isPermitted, rules) }
        return isPermitted || rules.mode == .watch
    }

    /// Whether the caller may look up a resource for an operation.
    ///
    /// An administrative act is recorded by the later check that authorizes the change, not here.
    func allowsLookup(_ operation: Operation, on resource: Resource) -> Bool {
        operation.isAdministrative && allows(operation, on: resource, isSilent: true)
            || allows(operation, on: resource)
    }

    /// Throws ``Faults/ErrorCode/accessDenied`` if the caller may not carry out an operation.
    public func require(_ operation: Operation, on resource: Resource) throws(Fault) {
        guard allows(operation, on: resource) else {
            throw denial(operation, "the \(resource.kind) \(resource.name)")
        }
    }

    /// The operations of a kind's resources that the caller may carry out on one of them.
    public func allowedOperations(on resource: Resource) -> OperationSet {
        let rules = broker.accessRules
        let all = OperationSet(of: resource.kind)
        guard rules.mode == .enforce else { return all }
        return all.intersection(caller.permittedOperations(on: resource, by: rules))
    }

    /// Throws ``Faults/ErrorCode/notAuthenticated`` if rules are in force and the caller has no name.
    public func requirePrincipal() throws(Fault) {
        guard !broker.access.knows(caller) else { return }
        throw Fault.authenticationRequired
    }

    func denial(_ operation: Operation, _ what: String) -> Fault {
        Fault(
            .accessDenied,
            "\(caller.principal.name) has no \(operation.kafkaName) access to \(what)")
    }

    /// Has the audit record a refusal or an administrative act.
    private func note(
        _ operation: Operation, on resource: Resource, _ isPermitted: Bool, _ rules: AccessRules
    ) {
        guard !isPermitted || operation.isAdministrative || change != nil else { return }
        if !isPermitted {
            broker.meters.countDenial()
            broker.clients.noteRefusal(
                of: caller,
                because: "\(rules.mode == .enforce ? "no" : "the access rules would refuse") "
                    + "\(operation.kafkaName) access to the \(resource.kind) \(resource.name)")
        }
        let outcome: Audit.Outcome =
            isPermitted ? .allowed : rules.mode == .enforce ? .refused : .watched
        broker.audit.note(
            Audit.Attempt(principal: caller.principal, operation: operation, resource: resource),
            outcome, by: self
        ) {
            rules.decision(operation, on: resource, caller.principal, from: caller.host)
        }
    }

    // MARK: Topics

    /// Returns the topic with a name.
    public func topic(
        _ name: String, for operation: Operation
    ) throws(Fault) -> TopicDescription {
        guard allowsLookup(operation, on: Resource(.topic, name)) else {
            throw denial(operation, "the topic \(name)")
        }
        return try broker.topic(name)
    }

    /// Returns the topic with an id.
    ///
    /// Ids are random, so that a caller cannot guess them. An unknown one is reported as such.
    public func topic(
        id: TopicID, for operation: Operation
    ) throws(Fault) -> TopicDescription {
        let topic = try broker.topic(id: id)
        guard allowsLookup(operation, on: Resource(.topic, topic.name)) else {
            throw denial(operation, "the topic with the id \(id.text)")
        }
        return topic
    }

    /// The topics that the caller may see, sorted by name, internal ones included.
    public var topics: [TopicDescription] {
        guard broker.accessRules.mode == .enforce else { return broker.topics }
        return broker.topics.filter {
            allows(.describe, on: Resource(.topic, $0.name), isSilent: true)
        }
    }

    /// Returns a partition of a topic.
    ///
    /// Cheap, but a stream should keep the result instead of calling this for each message.
    public func partition(
        _ topic: String, _ number: Int, for operation: Operation
    ) throws(Fault) -> Partition {
        try require(operation, on: Resource(.topic, topic))
        guard !TopicName.isInternal(topic) || operation == .read || operation == .describe else {
            throw Fault(
                .invalidTopicName, "\(topic) is an internal topic and cannot be modified")
        }
        return try broker.partition(topic, number)
    }

    /// Whether a topic that the caller may use has a partition, wherever its replicas are.
    public func hasPartition(_ topic: String, _ number: Int, for operation: Operation) -> Bool {
        allows(operation, on: Resource(.topic, topic), isSilent: true)
            && broker.hasPartition(topic, number)
    }

    /// Returns a partition of the topic with an id.
    public func partition(
        id: TopicID, number: Int, for operation: Operation
    ) throws(Fault) -> Partition {
        if broker.accessRules.mode != .off {
            let topic = try broker.topic(id: id)
            guard allows(operation, on: Resource(.topic, topic.name)) else {
                throw denial(operation, "the topic with the id \(id.text)")
            }
        }
        return try broker.partition(id: id, number: number)
    }

    /// Returns the administration of one topic, to create, change or delete it.
    public func admin(ofTopic name: String, for operation: Operation) throws(Fault) -> TopicHandle {
        try require(operation, on: Resource(.topic, name))
        return TopicHandle(name: name, admin: broker.topicAdmin, queries: broker.queries)
    }

    /// Returns the broker, to create, change or delete a topic.
    @available(*, deprecated, message: "Use admin(ofTopic:for:), which reaches no other topic.")
    public func broker(
        for operation: Operation, onTopic name: String
    ) throws(Fault) -> Broker {
        try require(operation, on: Resource(.topic, name))
        return broker
    }

    /// Returns the server that leads a partition; `nil` if there is none at the moment.
    ///
    /// Any authenticated caller may ask: a client must reach the leader to learn that it has no access.
    /// So the topic must be one that the server has chosen, not the client.
    public func leader(of topic: String, _ number: Int) async throws(Fault) -> UInt32? {
        try requirePrincipal()
        let partition = try broker.partition(topic, number)
        await broker.awaitElection(of: partition)
        guard !partition.isLeading else { return broker.serverNumber }
        return broker.leadership(of: try broker.topic(topic).topicID, partition: number)?.leader
    }

    // MARK: The cluster

    /// Returns the broker, for an operation on the cluster.
    public func broker(for operation: Operation) throws(Fault) -> Broker {
        guard allows(operation, on: .cluster) else { throw denial(operation, "the cluster") }
        return broker
    }

    /// Returns the administration of servers and placements, for an operation on the cluster.
    public func clusterAdmin(for operation: Operation) throws(Fault) -> ClusterAdmin {
        try broker(for: operation).clusterAdmin
    }

    /// Returns the administration of access, for an operation on the cluster.
    public func accessAdmin(for operation: Operation) throws(Fault) -> AccessAdmin {
        try broker(for: operation).accessAdmin
    }

    /// Returns a new id for an idempotent producer.
    ///
    /// The right to write to any topic is enough.
    public func allocateProducerID() async throws(Fault) -> Int64 {
        try await broker(for: .idempotentWrite).allocateProducerID()
    }
}
