// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
public import Callers
public import ClusterCore
internal import ControlCore
public import Faults
public import Meters
package import PartitionRuntime
public import Records
internal import Synchronization
public import Traces
package import TransactionCore

/// A broker as the services have it: what every client may know, and scopes for everything else.
///
/// The services have no other way to a ``Broker``. So a request handler cannot reach a topic, a group
/// or the cluster without a ``RequestScope`` and the right that it asks for.
public struct GuardedBroker: Sendable {
    private let broker: Broker

    /// Guards a broker.
    public init(_ broker: Broker) { self.broker = broker }

    /// The scope of a request.
    ///
    /// - Parameters:
    ///   - request: The name of the request, for the audit.
    ///   - trace: The trace that the request belongs to; `nil` for none.
    public func scope(
        of caller: Caller, request: String = "", trace: TraceContext? = nil
    ) -> RequestScope {
        RequestScope(of: caller, request: request, trace: trace, at: broker)
    }

    /// The newest restore point and the time now, if a topic has `remote.storage.enable`.
    package func newestPoint(of topic: TopicDescription) -> (RemoteState.Point, now: Int64)? {
        guard broker.catalog[topic.topicID]?.settings.values.remote.isEnabled == true else {
            return nil
        }
        return broker.clusterState.remote.points.last.map { ($0, broker.wallTime) }
    }

    /// The mirror that a topic belongs to, and the topic's phase; `nil` for other topics.
    package func mirror(of topic: TopicDescription) -> (name: String, phase: MirroredTopic.Phase)? {
        broker.catalog[topic.topicID]?.topic.mirror.map { ($0.source, $0.phase) }
    }

    /// Whether the proof of a caller's name has ended.
    public func hasEnded(_ caller: Caller) -> Bool {
        caller.validUntil.map { broker.time >= $0 } ?? false
    }

    /// Whether a caller has proven its name, or need not.
    public func knows(_ caller: Caller) -> Bool { broker.access.knows(caller) }

    /// Whether a caller has logged in with a password that has been changed or removed since.
    public func isRevoked(_ caller: Caller) -> Bool {
        guard let used = caller.credential else { return false }
        return broker.credential(of: caller.principal.name, used.mechanism) != used
    }

    /// The credential that the password of a user is checked against.
    func credential(of user: String) -> ScramCredential? { broker.credential(of: user, .sha256) }

    /// The login by tokens for a protocol; `nil` if the server trusts no issuer.
    package func tokenLogin(for service: TokenLogin.Service) -> TokenLogin? {
        broker.access.tokens.withLock { $0 }.map {
            TokenLogin(broker: self, verifier: $0, service: service)
        }
    }

    /// Sets the verifier of tokens, before the server listens.
    package func acceptTokens(of verifier: any TokenVerifier) {
        broker.access.tokens.withLock { $0 = verifier }
    }

    /// Records a failed login in the audit.
    ///
    /// - Parameters:
    ///   - user: The name that the client has claimed; `nil` if it has not got that far.
    ///   - request: The name of the login in the audit, such as `KafkaLogin`.
    public func auditFailedLogin(of user: String?, from host: String, request: String) {
        let claimed = user.map { Principal(name: $0, proof: .nothing) } ?? .anonymous
        broker.audit.note(
            Audit.Attempt(principal: claimed, operation: .all, resource: .cluster), .refused,
            by: scope(of: Caller(principal: claimed, host: host), request: request)
        ) { Decision(reason: .noRule) }
    }

    /// The budgets of the server's connections.
    package var memory: ServerMemory { broker.memory }

    /// Whether idempotent producers get no ids, since their table is full.
    package var refusesProducers: Bool { broker.limits.refusesProducers }

    /// The server's ports for clients.
    public var clientPorts: [ServerReport.ClientPort] {
        broker.reporter.clientPorts.withLock { $0 }
    }

    /// Sets the server's ports for clients, which its reports name.
    public func setClientPorts(_ ports: [ServerReport.ClientPort]) {
        broker.reporter.clientPorts.withLock { $0 = ports }
    }

    /// Takes the connections of clients, and what they are refused.
    public var clients: ClientTable { broker.clients }

    /// Counts what clients use of their quotas.
    public var usage: ClientUsage { broker.usage }

    /// Watches the requests of clients.
    public var requests: RequestWatch { broker.requests }

    /// Counts and times what the server does.
    public var meters: ServerMeters { broker.meters }

    // MARK: The server and its cluster

    /// The node's name.
    public var nodeID: String { broker.nodeID }

    /// The broker's settings.
    public var settings: BrokerSettings { broker.settings }

    /// The topic defaults that act on this server.
    public var topicDefaults: TopicDefaults { broker.topicDefaults }

    /// The feature level that the cluster uses; the highest permitted one without a cluster.
    public var featureLevel: UInt16 {
        broker.featureLevel
    }

    /// Identifies a client's connection that has just been accepted.
    package func acceptConnection() -> ClientConnection {
        ClientConnection(
            id: .random(in: 0 ... .max), acceptTime: broker.replicas.disk.clock.monotonic())
    }

    /// The server's time.
    package var time: Timestamp { broker.time }

    /// See ``Broker/clusterTime``.
    package var clusterTime: Timestamp { broker.clusterTime }

    /// See ``Broker/awaitClocks()``; for calls that date records.
    package func awaitClocks() async { await broker.awaitClocks() }

    /// The number of this server in its cluster.
    public var serverNumber: UInt32 { broker.serverNumber }

    /// Throws if a mirror would create the topic with a name, so that no client does it unasked.
    package func checkIsNotMirrored(_ name: String) throws(Fault) {
        let mirrors = broker.clusterState.mirrors
        guard mirrors.contains(where: { $0.covers(topic: name) }) else { return }
        throw Fault(
            .topicNotFound, "topic \(name) does not exist, and is left to a mirror",
            hint: "Create it at the mirror's source.")
    }

    /// The servers of the cluster; empty for a server without one.
    public var servers: [ServerDescription] { broker.servers }

    /// Whether this server reaches the rest of its cluster.
    public var reachesCluster: Bool { broker.reachesCluster }

    /// Whether this server is hung.
    package var hangState: HangState { broker.hangState.value }

    /// Whether this server can reach another one, or could within the last 10 s.
    public func isExpected(_ server: ServerDescription) -> Bool { broker.isExpected(server) }

    /// The servers that coordinate consumer groups.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` while some groups have no coordinator.
    public var groupCoordinators: Set<UInt32> {
        get throws(Fault) { try broker.groupCoordinators }
    }

    // MARK: Forwarded calls

    /// Runs a forwarded call with a ticket for which its receiver gets the bytes of the caller.
    public func withTicket<Value>(
        for caller: [UInt8], to receiver: UInt32, _ call: ([UInt8]) async throws -> Value
    ) async rethrows -> Value {
        let ticket = broker.relayTickets.issue(for: caller, from: serverNumber, to: receiver)
        defer { broker.relayTickets.revoke(ticket) }
        return try await call(ticket.encoded)
    }

    /// Asks the server that has issued a ticket for the bytes of the caller.
    ///
    /// - Returns: `nil` if no other server of the cluster knows the ticket.
    /// - Throws: ``Faults/ErrorCode/unreachable`` if the issuer does not answer.
    public func redeem(ticket bytes: [UInt8]) async throws(Fault) -> [UInt8]? {
        guard let ticket = RelayTickets.Ticket(bytes), ticket.issuer != serverNumber,
            servers.contains(where: { $0.number == ticket.issuer })
        else { return nil }
        do throws(Fault) {
            let call = RedeemCall(bytes: ticket.redemption(by: serverNumber))
            let caller = try await broker.peers.call(ticket.issuer, call).bytes
            return caller.isEmpty ? nil : caller
        } catch {
            throw Fault(
                .unreachable,
                "server \(ticket.issuer) did not confirm a forwarded request: \(error.message)")
        }
    }

    // MARK: Partitions that a scope has given out

    /// The topic that a partition belongs to.
    public func topic(of partition: Partition) throws(Fault) -> TopicDescription {
        try broker.topic(partition.topic)
    }

    /// The leader and the replicas of a partition; `nil` if the topic was deleted.
    public func leadership(of id: TopicID, partition number: Int) -> PartitionLeadership? {
        broker.leadership(of: id, partition: number)
    }

    /// The latest term of this server's replica; `nil` if it has none.
    public func term(of id: TopicID, partition number: Int) -> Term? {
        do throws(Fault) {
            return try broker.partition(id: id, number: number).term
        } catch {
            // The topic was deleted, or the server is stopping.
            return nil
        }
    }

    /// Describes partitions, wherever their leaders are.
    public func describe(_ partitions: [Partition]) async -> [PartitionDescription] {
        await broker.describe(partitions)
    }

    /// Returns once topics that lost a leader a moment ago have another one, or after a second.
    public func awaitElections(where isAsked: (TopicDescription) -> Bool) async {
        await broker.awaitElections(where: isAsked)
    }

    /// Returns once a partition that lost its leader a moment ago has another one, or after a second.
    public func awaitElection(of partition: Partition) async {
        await broker.awaitElection(of: partition)
    }
}
