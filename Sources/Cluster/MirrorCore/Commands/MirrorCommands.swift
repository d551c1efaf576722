// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// The operators' commands for mirrors; any server can run them.
package final class MirrorCommands {
    /// The result of `mirror sync`, which imports committed offsets from the source.
    package struct OffsetImportResult: Sendable {
        /// A consumer group's committed offset in one partition, and the outcome of its import.
        package struct Offset: Sendable {
            package var group: String
            package var topic: String
            package var partition: Int
            package var offset: Int64
            /// Whether the offset was stored in this cluster.
            ///
            /// An offset is not stored if the local consumer group has a member, or has committed
            /// its own offset.
            package var isImported: Bool
        }

        package var offsets: [Offset]
        /// The consumer groups that still have members at the source, and may commit later offsets.
        package var activeGroups: [String]
        /// The consequences for groups that need records from before the mirror's start time.
        package var warnings: [String] = []
        /// The groups whose positions were overwritten or kept, even without offsets at the source.
        package var decidedGroups: [String] = []
    }

    /// The result of `mirror promote`.
    package struct PromotionResult: Sendable {
        /// The status that the topics had before the promotion.
        package var topics: [MirrorStatus.Topic]
        /// The consequences that the inventory has named; empty for a forced promotion.
        package var warnings: [String]
    }

    private let context: MirrorContext

    init(_ context: MirrorContext) { self.context = context }

    /// The first step of most commands: waiting until this server's metadata is up to date.
    ///
    /// Afterwards the server has applied all metadata changes that were acknowledged before the
    /// request.
    private var metadataCatchUp: Steps<Void> { Steps(context.catchUpWithMetadata) }

    // MARK: Adding

    /// Adds a mirror, or replaces the topic and group patterns of an existing mirror.
    ///
    /// The command fails unless every server can connect to the source cluster.
    ///
    /// - Parameter startTime: See ``ClusterCore/Mirror/startTime``.
    package func add(
        _ name: String, topics: [String], groups: [String], startTime: Int64? = nil,
        isDryRun: Bool,
        then completion: @escaping Completion<MirrorPlan>
    ) {
        func mirror(of clusterID: String) -> Mirror {
            Mirror(
                name: name, clusterID: clusterID, topics: topics, groups: groups,
                startTime: startTime)
        }
        let planned =
            metadataCatchUp
            .map { _ throws(Fault) in try Mirror.check(name: name, topics: topics, groups: groups) }
            .map { [self] _ throws(Fault) in try check(startTime: startTime) }
            .then { [self] _, next in checkFeatureLevel(for: mirror(of: ""), then: next) }
            .then { [self] _, next in probeSource(name, then: next) }
            .then { [self] id, next throws(Fault) in try plan(mirror(of: id), then: next) }
        guard !isDryRun else { return planned.run(then: completion) }
        planned
            .then { [self] plan, next in createMirror(mirror(of: plan.clusterID), plan, then: next)
            }
            .run(then: completion)
    }

    private func check(startTime: Int64?) throws(Fault) {
        guard let startTime, startTime < 0 || startTime > context.wallTime.rawValue else { return }
        throw Fault(.invalidArgument, "the start time must lie between 1970 and now")
    }

    private func checkFeatureLevel(for mirror: Mirror, then completion: @escaping Completion<Void>)
    {
        context.host.runOnControlPlane(
            { node, done throws(Fault) in done(.success(try node.mirrors.checkLevel(for: mirror)))
            },
            then: completion)
    }

    /// Makes all servers connect to a source, and passes the source's cluster id to `completion`.
    private func probeSource(_ name: String, then completion: @escaping Completion<String>) {
        let servers = context.servers
        gather(servers) { [self] server, done in
            probeSource(name, from: server, then: done)
        } then: { results in
            completion(values(of: results).flatMap { Self.commonClusterID($0, of: servers) })
        }
    }

    /// Asks one server to connect to a source, and passes the source's cluster id to `completion`.
    private func probeSource(
        _ name: String, from server: UInt32, then completion: @escaping Completion<String>
    ) {
        context.call(server, ProbeSourceCall(source: name)) { result in
            switch result {
            case .success(let response): completion(.success(response.clusterID))
            case .failure(let cause):
                // Report a permanent error, because a temporary error would make the client retry.
                let fault = Fault(
                    .invalidSetting,
                    "server \(server) cannot connect to the source: \(cause.message)",
                    hint:
                        "All servers have to run, and to reach the source with mirror.sources.\(name.shortened).*."
                )
                completion(.failure(fault))
            }
        }
    }

    private static func commonClusterID(_ ids: [String], of servers: [UInt32])
        -> Result<String, Fault>
    {
        guard let other = ids.firstIndex(where: { $0 != ids[0] }) else { return .success(ids[0]) }
        return .failure(
            Fault(
                .invalidSetting,
                "servers \(servers[0]) and \(servers[other]) reach different clusters as this source"
            ))
    }

    private func plan(_ mirror: Mirror, then completion: @escaping Completion<MirrorPlan>)
        throws(Fault)
    {
        guard mirror.clusterID != context.settings.ownClusterID else {
            throw Fault(
                .invalidSetting, "source \(mirror.name) is this cluster itself",
                hint: "Set mirror.sources.\(mirror.name).bootstrap to servers of the other cluster."
            )
        }
        try context.state.check(adding: mirror)
        MirrorPlanner.plan(mirror, in: context, then: completion)
    }

    /// Commits a new mirror to the metadata log, and asks the controller to create its topics.
    ///
    /// `completion` gets `plan` unchanged.
    private func createMirror(
        _ mirror: Mirror, _ plan: MirrorPlan, then completion: @escaping Completion<MirrorPlan>
    ) {
        let add: ControlNode.Operation = { node, done throws(Fault) in
            try node.mirrors.add(mirror, then: done)
        }
        let refresh = RefreshMirrorCall(mirror: mirror.name, readsTopics: true)
        context.host.runOnControlPlane(add) { [context] result in
            if let fault = result.failure { return completion(.failure(fault)) }
            // The mirror exists now, so ignore later failures. `mirror status` lists the topics
            // that could not be created.
            context.callController(refresh) { _ in
                context.catchUpWithMetadata { _ in completion(.success(plan)) }
            }
        }
    }

    // MARK: Status, pausing and removal

    /// Reports on one mirror, or on all mirrors if `name` is `nil`.
    package func status(of name: String?, then completion: @escaping Completion<[MirrorStatus]>) {
        Steps { [context] next in CombinedMirrorReport.read(of: [], in: context, then: next) }
            .map { [self] report throws(Fault) in try status(of: name, in: report) }
            .run(then: completion)
    }

    /// Reports like ``status(of:then:)``, and adds the inventories, for which it asks the sources.
    package func statusWithInventory(
        of name: String?, then completion: @escaping Completion<[MirrorStatus]>
    ) {
        Steps { [self] next in status(of: name, then: next) }
            .then { [self] (statuses, next: @escaping Completion<[MirrorStatus]>) in
                gather(statuses, run: addInventory) { next(values(of: $0)) }
            }
            .run(then: completion)
    }

    private func addInventory(
        to status: MirrorStatus, then completion: @escaping Completion<MirrorStatus>
    ) {
        let mirror = status.mirror
        let source = context.sourceClient(mirror.name)
        Steps { next in source.readMetadata(of: nil, clusterID: mirror.clusterID, then: next) }
            .then { [context] (metadata, next: @escaping Completion<MirrorInventory>) in
                // The groups of a recreated topic have nothing to do with its copy.
                let names = context.topics(of: mirror.name).filter { !metadata.wasRecreated($0) }
                    .map(\.name)
                InventoryReader(of: mirror, topics: names, metadata, context).read(then: next)
            }
            .run { result in
                var status = status
                var inventory = result.value ?? MirrorInventory()
                if let fault = result.failure {
                    inventory.items = [.unknown(.group, because: fault)]
                }
                status.inventory = inventory
                completion(.success(status))
            }
    }

    private func status(of name: String?, in report: CombinedMirrorReport) throws(Fault)
        -> [MirrorStatus]
    {
        let mirrors =
            if let name { [try context.state.mirror(name)] } else { context.state.mirrors }
        return mirrors.map { MirrorStatus(of: $0, topics: context.topics(of: $0.name), report) }
    }

    /// Lists the transactions of sources that are open in mirrored topics.
    package func listTransactions(then completion: @escaping Completion<MirroredTransactions>) {
        MirroredTransactions.read(in: context, then: completion)
    }

    package func pause(_ name: String, then completion: @escaping Completion<Void>) {
        metadataCatchUp
            .map { [context] _ throws(Fault) in try context.state.mirror(name) }
            .then { [self] mirror, next in commit([.setPaused(mirror.name, true)], then: next) }
            .run(then: completion)
    }

    /// Resumes a paused mirror.
    ///
    /// - Parameter acceptsLoss: Whether the operator accepts the loss of records that the source
    ///   deleted or compacted before they were copied. If so, partitions that stopped for such a
    ///   loss resume too.
    package func resume(
        _ name: String, acceptsLoss: Bool, then completion: @escaping Completion<Void>
    ) {
        metadataCatchUp
            .map { [context] _ throws(Fault) in try context.state.mirror(name) }
            .then { [self] mirror, next in resume(mirror, acceptsLoss: acceptsLoss, then: next) }
            .run(then: completion)
    }

    /// Resumes as many of a mirror's partitions as possible.
    ///
    /// If an open transaction keeps a partition from resuming, the other partitions still resume,
    /// and the call reports an error.
    private func resume(
        _ mirror: Mirror, acceptsLoss: Bool, then completion: @escaping Completion<Void>
    ) {
        var actions = [MirrorChange.Action.setPaused(mirror.name, false)]
        var refusal: Fault?
        for topic in context.topics(of: mirror.name)
        where acceptsLoss && topic.mirror?.phase == .copying {
            let stops = (topic.mirror?.stops ?? []).filter { $0.holds && $0.kind != .diverged }
            if stops.contains(where: \.isAcceptable) {
                actions.append(.accept(topic.id, time: context.wallTime.rawValue))
            }
            guard refusal == nil, let open = stops.first(where: \.hasOpenTransaction) else {
                continue
            }
            refusal = Fault(
                .invalidArgument,
                "\(topic.name)-\(open.partition ?? 0) cannot continue: the marker of an open transaction may be lost",
                hint: "Delete the topic to copy it again, or promote it with --force.")
        }
        commit(actions) { [refusal] result in
            guard case .success = result, let refusal else { return completion(result) }
            completion(.failure(refusal))
        }
    }

    /// Removes a mirror whose topics are all promoted.
    package func remove(_ name: String, then completion: @escaping Completion<Void>) {
        metadataCatchUp
            .map { [context] _ throws(Fault) in try context.state.check(removing: name) }
            .then { [self] _, next in commit([.remove(name)], then: next) }
            .run(then: completion)
    }

    /// Finds the topics that ``remove(_:deleting:then:)`` would delete.
    package func findTopicsToDelete(
        removing name: String, then completion: @escaping Completion<[ClusterState.Topic]>
    ) {
        metadataCatchUp
            .map { [context] _ throws(Fault) in try context.state.topics(abandoning: name) }
            .run(then: completion)
    }

    /// Atomically removes a mirror and deletes the topics that it still copies.
    ///
    /// - Parameter ids: The topics that may be deleted; the removal fails if the mirror copies
    ///   others.
    package func remove(
        _ name: String, deleting ids: [TopicID], then completion: @escaping Completion<Void>
    ) {
        guard !ids.isEmpty else { return remove(name, then: completion) }
        let abandon: ControlNode.Operation = { node, done throws(Fault) in
            try node.mirrors.abandon(name, deleting: ids, then: done)
        }
        Steps { [context] next in context.host.runOnControlPlane(abandon, then: next) }
            .then { [context] _, next in context.awaitMetadataApplied(then: next) }
            .run(then: completion)
    }

    /// Commits changes of mirrors to the metadata log, and waits until the servers have applied
    /// them.
    private func commit(
        _ actions: [MirrorChange.Action], then completion: @escaping Completion<Void>
    ) {
        Steps { [context] next in context.commit(actions, then: next) }
            .then { [context] _, next in context.awaitMetadataApplied(then: next) }
            .run(then: completion)
    }

    // MARK: Importing offsets

    /// Imports the committed offsets of consumer groups now.
    ///
    /// - Parameter groups: Patterns of group ids; if empty, the mirror's own patterns apply.
    package func importOffsets(
        _ name: String, groups: [String], policy: ConflictPolicy = .report,
        then completion: @escaping Completion<OffsetImportResult>
    ) {
        metadataCatchUp
            .then { [self] _, next throws(Fault) in try check(policy, for: groups, then: next) }
            .map { _ throws(Fault) in try Mirror.check(patterns: groups) }
            .map { [context] _ throws(Fault) in try context.state.mirror(name) }
            .then { [self] mirror, next in
                importOffsets(
                    mirror, patterns: groups.isEmpty ? mirror.groups : groups, policy, then: next)
            }
            .run(then: completion)
    }

    /// Fails unless a decision about conflicts names its groups, and all servers know it.
    private func check(
        _ policy: ConflictPolicy, for groups: [String], then completion: @escaping Completion<Void>
    ) throws(Fault) {
        guard policy != .report else { return completion(.success(())) }
        guard !groups.isEmpty else {
            throw Fault(.invalidArgument, "to overwrite or keep positions, name the groups")
        }
        context.checkPositionsLevel(willStore: false) { result in
            completion(result.flatMap { refusal in refusal.map { .failure($0) } ?? .success(()) })
        }
    }

    private func importOffsets(
        _ mirror: Mirror, patterns: [String], _ policy: ConflictPolicy,
        then completion: @escaping Completion<OffsetImportResult>
    ) {
        let source = context.sourceClient(mirror.name)
        let topics = context.topics(of: mirror.name).filter(\.isMirror)
        let names = topics.map(\.name)
        let refresh = RefreshMirrorCall(
            mirror: mirror.name, readsTopics: false, groups: patterns, policy: policy)
        Steps { next in source.readMetadata(of: names, clusterID: mirror.clusterID, then: next) }
            .map { metadata in SourceGroupReader(source: source, metadata: metadata) }
            .then { groups, next in
                groups.findActiveGroups(consuming: Set(names), matching: patterns, then: next)
            }
            .then { [context] (consumers, next: @escaping Completion<OffsetImportResult>) in
                let active = consumers.map(\.group.id)
                context.callController(refresh) { result in
                    next(
                        result.map { response in
                            OffsetImportResult(
                                offsets: Self.offsets(in: response.groups, of: topics),
                                activeGroups: active,
                                decidedGroups: policy == .report ? [] : response.groups.map(\.group)
                            )
                        })
                }
            }
            .then { [self] (result, next: @escaping Completion<OffsetImportResult>) in
                guard mirror.omitsOldRecords else { return next(.success(result)) }
                addCutOffGroups(to: result, of: mirror, patterns: patterns, then: next)
            }
            .run(then: completion)
    }

    /// Warns of the imported groups whose consumers would skip records, before they move.
    private func addCutOffGroups(
        to result: OffsetImportResult, of mirror: Mirror, patterns: [String],
        then completion: @escaping Completion<OffsetImportResult>
    ) {
        var selection = mirror
        selection.groups = patterns
        let names = context.topics(of: mirror.name).filter(\.isMirror).map(\.name)
        let source = context.sourceClient(mirror.name)
        Steps { next in source.readMetadata(of: names, clusterID: mirror.clusterID, then: next) }
            .then { [context, selection] (metadata, next: @escaping Completion<MirrorInventory>) in
                InventoryReader(of: selection, topics: names, metadata, context).readGroups(
                    then: next)
            }
            .map { inventory -> OffsetImportResult in
                var result = result
                result.warnings = inventory.groups.filter { $0.state == .cutOff }.flatMap(
                    \.consequences)
                return result
            }
            .run(then: completion)
    }

    private static func offsets(in groups: [GroupOffsets], of topics: [ClusterState.Topic])
        -> [OffsetImportResult.Offset]
    {
        let names = Dictionary(topics.map { ($0.id, $0.name) }) { first, _ in first }
        return groups.flatMap { group in
            group.entries.map {
                OffsetImportResult.Offset(
                    group: group.group, topic: names[$0.topic] ?? "", partition: Int($0.partition),
                    offset: $0.offset.rawValue, isImported: $0.error == nil)
            }
        }.sorted { ($0.group, $0.topic, $0.partition) < ($1.group, $1.topic, $1.partition) }
    }

    // MARK: Promoting

    /// Promotes the mirrored topics that match the patterns, which opens them to producers.
    ///
    /// - Parameters:
    ///   - isForced: Whether to promote without comparing the topics with the source.
    ///   - gap: The number of offsets that each partition skips before the first record from a
    ///     producer; requires `isForced`.
    ///   - comparedEnds: By topic, the offset in each partition up to which the caller has found the
    ///     records equal to the source's.
    ///   - isDryRun: Whether to read the status and change nothing.
    package func promote(
        _ patterns: [String], isForced: Bool, gap: Int64, comparedEnds: [String: [Int64]] = [:],
        isDryRun: Bool,
        then completion: @escaping Completion<PromotionResult>
    ) {
        metadataCatchUp
            .map { [context] _ throws(Fault) -> PromotionRequest in
                let topics = try Self.topics(matching: patterns, in: context.state)
                return try PromotionRequest(
                    of: topics, isForced: isForced, gap: gap, comparedEnds: comparedEnds, context)
            }
            .then { promotion, next in promotion.run(isDryRun: isDryRun, then: next) }
            .run(then: completion)
    }

    private static func topics(matching patterns: [String], in state: ClusterState) throws(Fault)
        -> [ClusterState.Topic]
    {
        try Mirror.check(patterns: patterns)
        let topics = state.topics.filter {
            $0.mirror != nil && Mirror.matches($0.name, anyOf: patterns)
        }
        let unmatched = Mirror.unmatched(patterns, among: topics.map(\.name)).first
        guard unmatched == nil, !topics.isEmpty else {
            throw Fault(
                .topicNotFound, "no topic of a mirror matches \(TopicName.quoted(unmatched ?? ""))",
                hint: "cordwood mirror status lists them.")
        }
        return topics
    }

    // MARK: Verifying

    /// Runs an operation on the source's side of a mirror's topic, which may be promoted.
    package func readSource<Value>(
        of topic: String, then completion: @escaping Completion<Value>,
        _ operation: @escaping (SourceTopicReader, @escaping Completion<Value>) -> Void
    ) {
        Steps { [context] next throws(Fault) in
            operation(try SourceTopicReader(of: topic, in: context), next)
        }
        .run(then: completion)
    }

    // MARK: Access rules

    /// Reads the ACLs of a source cluster.
    ///
    /// The source must be defined in the settings, but needs no mirror.
    ///
    /// - Parameter review: The check that this server applies to new rules; `nil` if the
    ///   rules are only compared.
    package func readAccessRules(
        of name: String, review: RuleReview?,
        then completion: @escaping Completion<SourceAccessRules>
    ) {
        let source = context.sourceClient(name)
        Steps { next in source.send(SourceAccessRules.request, then: next) }
            .map { response throws(Fault) in try SourceAccessRules(response, review: review) }
            .run(then: completion)
    }
}
