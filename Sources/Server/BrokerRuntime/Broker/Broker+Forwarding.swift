// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import Callers
public import ClusterCore
public import ControlCore
public import Coordinators
public import Faults
internal import HostCore
public import PartitionRuntime
internal import Threading

// The operations of a broker's parts, under the names that embedding programs use.
extension Broker {
    // MARK: Topics

    /// See ``TopicAdmin/checkIsNew(_:)``.
    public func checkIsNew(_ name: String) throws(Fault) { try topicAdmin.checkIsNew(name) }

    /// Creates a topic; see ``TopicAdmin``.
    public func createTopic(
        _ name: String, partitionCount: Int?, settings overrides: [String: String],
        replicas: ReplicaCount = .auto, validateOnly: Bool = false, isInternal: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try await topicAdmin.createTopic(
            name, partitionCount: partitionCount, settings: overrides, replicas: replicas,
            validateOnly: validateOnly, isInternal: isInternal)
    }

    /// Adds partitions to a topic; see ``TopicAdmin``.
    public func createPartitions(
        _ name: String, count: Int, validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try await topicAdmin.createPartitions(name, count: count, validateOnly: validateOnly)
    }

    /// Changes settings of a topic; see ``TopicAdmin``.
    public func configureTopic(
        _ name: String, set: [String: String], reset: [String], replacesAll: Bool = false,
        validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try await topicAdmin.configureTopic(
            name, set: set, reset: reset, replacesAll: replacesAll, validateOnly: validateOnly)
    }

    /// See ``TopicAdmin/deleteTopic(_:id:)``.
    public func deleteTopic(_ name: String, id: TopicID? = nil) async throws(Fault) {
        try await topicAdmin.deleteTopic(name, id: id)
    }

    /// Allocates a producer id that is never reused.
    public func allocateProducerID() async throws(Fault) -> Int64 {
        try limits.requireRoomForProducer()
        return try await control.request { $0.producerIDs.allocate(then: $1) }
    }

    // MARK: Partitions

    /// See ``PartitionQueries/leadership(of:partition:)``.
    public func leadership(of id: TopicID, partition number: Int) -> PartitionLeadership? {
        queries.leadership(of: id, partition: number)
    }

    /// See ``PartitionQueries/awaitElections(where:)``.
    public func awaitElections(where isAsked: (TopicDescription) -> Bool) async {
        await queries.awaitElections(where: isAsked)
    }

    /// See ``PartitionQueries/awaitElection(of:)``.
    public func awaitElection(of partition: Partition) async {
        await queries.awaitElection(of: partition)
    }

    /// See ``PartitionQueries/describe(_:)``.
    public func describe(_ partitions: [Partition]) async -> [PartitionDescription] {
        await queries.describe(partitions)
    }

    /// See ``PartitionQueries/find(_:in:)``.
    public func find(_ query: OffsetQuery, in partition: Partition) async throws(Fault)
        -> FoundOffset
    {
        try await queries.find(query, in: partition)
    }

    /// See ``PartitionQueries/storage(ofTopic:)``.
    public func storage(ofTopic name: String) async throws(Fault) -> [PartitionStorage] {
        try await queries.storage(ofTopic: name)
    }

    // MARK: The cluster

    /// See ``ClusterAdmin/survey()``.
    public func survey() async -> ClusterSurvey { await clusterAdmin.survey() }

    /// See ``ClusterAdmin/surveyClients()``.
    public func surveyClients() async -> [(server: UInt32, answer: Result<ClientReport, Fault>)] {
        await clusterAdmin.surveyClients()
    }

    /// The size and the free space of the data directory's disk, in bytes.
    public func space() async throws(Fault) -> (total: UInt64, free: UInt64) {
        try await reporter.space()
    }

    /// See ``ClusterAdmin/setMode(_:ofServer:)``.
    public func setMode(_ mode: ServerMode, ofServer number: UInt32) async throws(Fault) {
        try await clusterAdmin.setMode(mode, ofServer: number)
    }

    /// See ``ClusterAdmin/removeServer(_:)``.
    public func removeServer(_ number: UInt32) async throws(Fault) {
        try await clusterAdmin.removeServer(number)
    }

    /// See ``ClusterAdmin/movePartition(_:_:to:)``.
    public func movePartition(_ topic: String, _ number: Int, to servers: [UInt32])
        async throws(Fault)
    {
        try await clusterAdmin.movePartition(topic, number, to: servers)
    }

    /// See ``ClusterAdmin/balanceReplicas(dryRun:)``.
    public func balanceReplicas(
        dryRun: Bool
    ) async throws(Fault) -> (moves: [ReplicaMove], begunCount: Int) {
        try await clusterAdmin.balanceReplicas(dryRun: dryRun)
    }

    /// See ``ClusterAdmin/electPreferredLeader(of:_:)``.
    public func electPreferredLeader(of topic: String, _ number: Int) async throws(Fault) -> Bool {
        try await clusterAdmin.electPreferredLeader(of: topic, number)
    }

    /// See ``ClusterAdmin/losses(without:)``.
    public func losses(without lost: Set<UInt32>) async throws(Fault) -> ClusterLosses {
        try await clusterAdmin.losses(without: lost)
    }

    /// See ``ClusterAdmin/recover(without:)``.
    public func recover(without lost: Set<UInt32>) async throws(Fault) -> ClusterLosses {
        try await clusterAdmin.recover(without: lost)
    }

    /// Changes the limit for the bytes a second that are sent to replicas that are being built or are
    /// far behind; a ``ClusterCore/Throttle`` takes precedence.
    public func setCopyRate(_ bytesPerSecond: Int) {
        // A closed broker copies nothing.
        _ = control.queue.push(.request { $0.throttles.configure(bytesPerSecond: bytesPerSecond) })
    }

    // MARK: Access

    /// The key of a removed server's certificate.
    public enum RemovedKey: String, Sendable {
        case refused
        /// Other servers have the same certificate, so that the key is still accepted.
        case shared
        /// The server did not say which key it has, or another one did not.
        case unknown
    }

    /// See ``AccessAdmin/addAccessRules(_:)``.
    public func addAccessRules(_ rules: [AccessRule]) async throws(Fault) {
        try await accessAdmin.addAccessRules(rules)
    }

    /// See ``AccessAdmin/removeAccessRules(_:)``.
    public func removeAccessRules(_ filters: [RuleFilter]) async throws(Fault) -> [[AccessRule]] {
        try await accessAdmin.removeAccessRules(filters)
    }

    /// See ``AccessAdmin/setAccessMode(_:by:from:)``.
    public func setAccessMode(
        _ mode: AccessRules.Mode, by principal: Principal, from host: String
    ) async throws(Fault) { try await accessAdmin.setAccessMode(mode, by: principal, from: host) }

    /// See ``AccessAdmin/setCredentials(_:ofUser:)``.
    public func setCredentials(_ credentials: [ScramCredential], ofUser name: String)
        async throws(Fault)
    {
        try await accessAdmin.setCredentials(credentials, ofUser: name)
    }

    /// See ``AccessAdmin/removeCredentials(ofUser:_:)``.
    public func removeCredentials(
        ofUser name: String, _ mechanism: ScramMechanism? = nil
    ) async throws(Fault) { try await accessAdmin.removeCredentials(ofUser: name, mechanism) }

    /// See ``AccessAdmin/changeQuotas(_:)``.
    public func changeQuotas(_ quotas: [ClientQuota]) async throws(Fault) {
        try await accessAdmin.changeQuotas(quotas)
    }

    /// See ``AccessAdmin/refuseKey(_:note:by:)``.
    public func refuseKey(_ fingerprint: [UInt8], note: String, by caller: Caller? = nil)
        async throws(Fault)
    {
        try await accessAdmin.refuseKey(fingerprint, note: note, by: caller)
    }

    /// See ``AccessAdmin/refuseKey(ofRemoved:in:)``.
    public func refuseKey(ofRemoved number: UInt32, in survey: ClusterSurvey) async -> RemovedKey? {
        await accessAdmin.refuseKey(ofRemoved: number, in: survey)
    }

    /// See ``AccessAdmin/acceptKey(_:)``.
    @discardableResult
    public func acceptKey(_ fingerprint: [UInt8]) async throws(Fault) -> Bool {
        try await accessAdmin.acceptKey(fingerprint)
    }

    /// Gives a server without a cluster its initial access mode; called before its first change.
    public func prepareAccess() async throws(Fault) {
        try await control.request { $0.joiner.enforceAccessIfNew(then: $1) }
        access.warnIfRulesAreNotEnforced()
    }

    /// Has rules from a file decide on this server, in place of those that the cluster keeps.
    ///
    /// - Parameter hash: SHA-256 of the file and those that belong to it, which servers compare.
    public func setRules(_ rules: [AccessRule], from file: String, hash: [UInt8] = []) throws(Fault)
    {
        guard !catalog.isClosed else { throw .stopping }
        access.setRules(rules, from: file, hash: hash)
    }

    /// Has the server's connections refuse the keys that the cluster refuses, now and after each
    /// change.
    public func setConnectionKeys(_ connections: ConnectionKeys) { access.setKeys(connections) }

    /// Records that a connection was closed because its key is refused.
    ///
    /// - Parameters:
    ///   - fingerprint: SHA-256 of the public key.
    ///   - caller: The owner of the certificate.
    public func noteRefusal(ofKey fingerprint: [UInt8], by caller: Caller) {
        let note = refusedKeys.first { $0.fingerprint == fingerprint }?.note ?? ""
        clients.noteRefusal(of: caller, because: "the key of its certificate is refused")
        audit.noteRefusal(
            ofKey: fingerprint, note,
            by: RequestScope(of: caller, request: "Handshake", trace: nil, at: self))
    }
}
