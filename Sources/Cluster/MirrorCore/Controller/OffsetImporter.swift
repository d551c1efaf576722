// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// Imports the offsets of a source's groups into this cluster, and the settings of its share groups.
///
/// It runs on the controller, and sends the offsets to this cluster's group coordinators.
final class OffsetImporter {
    /// Identifies a committed offset by consumer group, topic and partition.
    private struct OffsetKey: Hashable {
        var group: [UInt8]
        var topic: TopicID
        var partition: Int32

        init(_ entry: GroupOffsets.Entry, of group: String) {
            self.group = Array(group.utf8)
            topic = entry.topic
            partition = entry.partition
        }
    }

    /// The properties that all groups in one ``ImportOffsetsCall`` share.
    private struct Destination: Hashable {
        var groupsPartition: Int
        var isShare: Bool
    }

    /// The state of one import of committed offsets.
    private final class ImportRound {
        /// The import's sequence number.
        ///
        /// A coordinator rejects this import once it has applied an import with a higher number.
        let number: UInt64
        /// The patterns for the ids of the consumer groups to import.
        let patterns: [String]
        /// Whether the import covers all committed offsets, rather than only the changed offsets.
        ///
        /// A full import fails if an open transaction makes an offset unreadable.
        let isFull: Bool
        let policy: ConflictPolicy
        /// The ids of the share groups among the imported groups.
        var shareGroups: Set<[UInt8]> = []
        /// The topics whose offsets are imported, by name.
        var topics: [String: ClusterState.Topic] = [:]
        /// The number of consumer groups that have committed offsets in these topics.
        var groupCount = 0
        /// The first failure; the import continues with the unaffected consumer groups and
        /// partitions.
        private(set) var failure: Fault?

        init(_ number: UInt64, patterns: [String], isFull: Bool, policy: ConflictPolicy = .report) {
            self.number = number
            self.patterns = patterns
            self.isFull = isFull
            self.policy = policy
        }

        /// Remembers a fault as the import's failure, unless the import has failed already.
        func recordFailure(_ fault: Fault?) { failure = failure ?? fault }

        func recordFailure<Value>(in results: [Result<Value, Fault>]) {
            recordFailure(results.lazy.compactMap(\.failure).first)
        }
    }

    /// The milliseconds after which unchanged offsets are imported again, so that they do not
    /// expire.
    private static let resendInterval: Int64 = 3_600_000
    /// The size in bytes at which an ``ImportOffsetsCall`` is full and takes no more consumer
    /// groups.
    private static let callSize = 256 << 10
    /// The approximate bytes that one committed offset adds to an ``ImportOffsetsCall``.
    ///
    /// The offset's metadata string is counted separately.
    private static let entrySize = 32

    /// Schedules the imports, so that only one runs at a time.
    let task = PeriodicTask()
    /// The last periodic import that succeeded: when it began, and how many consumer groups it
    /// found.
    private(set) var lastSuccess: (startTime: Int64, groupCount: Int)?

    /// The name of the mirror.
    private let name: String
    private let term: Term
    private let context: MirrorContext
    /// The offsets that this cluster's coordinators have stored, which need not be sent again.
    private var storedOffsets: [OffsetKey: GroupOffsets.Entry] = [:]
    /// The time at which the cache `storedOffsets` was last emptied.
    private var cacheResetTime: Int64
    /// Whether the feature level is known to allow origins and share groups.
    private var tracksPositions = false
    private let shareSettings: ShareSettingsImporter

    /// Creates the offset importer of a mirror.
    ///
    /// - Parameter term: The controller's term.
    init(of name: String, in term: Term, _ context: MirrorContext) {
        self.name = name
        self.term = term
        self.context = context
        cacheResetTime = context.now
        shareSettings = ShareSettingsImporter(context)
    }

    /// Imports the changed committed offsets of the mirror's consumer groups.
    func importChanges(then completion: @escaping Completion<Void>) {
        let startTime = context.now
        if startTime - cacheResetTime > Self.resendInterval {
            storedOffsets = [:]
            cacheResetTime = startTime
        }
        let patterns = context.mirror(name)?.groups ?? []
        let round = ImportRound(
            context.nextImportRound(in: term), patterns: patterns, isFull: false)
        Steps { [self] next in runImport(round, topics: [], then: next) }
            .map { [self] _ in lastSuccess = (startTime, round.groupCount) }
            .run(then: completion)
    }

    /// Imports all offsets of the groups and topics that a call names.
    func importAll(
        for call: RefreshMirrorCall, then completion: @escaping Completion<[GroupOffsets]>
    ) {
        let round = ImportRound(
            context.nextImportRound(in: term), patterns: call.groups, isFull: true,
            policy: call.policy)
        // An operator who names a group in `mirror sync` says that it has stopped at the source.
        if call.topics.isEmpty {
            for group in call.groups { context.commitIntervals.forget(group, of: name) }
        }
        runImport(round, topics: call.topics, then: completion)
    }

    /// Begins to record origins and to import share groups, once the feature level allows it.
    private func enableTracking(for round: ImportRound, then completion: @escaping Completion<Void>)
    {
        guard !tracksPositions else { return completion(.success(())) }
        Steps { [context] next in context.checkPositionsLevel(willStore: true, then: next) }
            .map { [self] refusal throws(Fault) -> Void in
                if let refusal, round.policy != .report { throw refusal }
                guard refusal == nil else { return }
                tracksPositions = true
                // The stored offsets have no origins yet.
                storedOffsets = [:]
            }
            .run(then: completion)
    }

    private func runImport(
        _ round: ImportRound, topics ids: [TopicID],
        then completion: @escaping Completion<[GroupOffsets]>
    ) {
        let topics = context.topics(of: name).filter {
            $0.mirror?.phase == .copying && (ids.isEmpty || ids.contains($0.id))
        }
        guard let mirror = context.mirror(name), !topics.isEmpty, !round.patterns.isEmpty else {
            return completion(.success([]))
        }
        let source = context.sourceClient(name)
        let names = topics.map(\.name)
        Steps { [self] next in enableTracking(for: round, then: next) }
            .then { _, next in
                source.readMetadata(of: names, clusterID: mirror.clusterID, then: next)
            }
            .then { [self] (metadata, next: @escaping Completion<[GroupOffsets]>) in
                selectTopics(topics, in: metadata, for: round, areRequired: !ids.isEmpty)
                transferOffsets(
                    round, from: SourceGroupReader(source: source, metadata: metadata), then: next)
            }
            .run(then: completion)
    }

    /// Adds the given topics to the import, except those that the source no longer has.
    private func selectTopics(
        _ topics: [ClusterState.Topic], in metadata: SourceMetadata, for round: ImportRound,
        areRequired: Bool
    ) {
        for topic in topics {
            guard context.state.takesImports(topic) else {
                let reason =
                    "the groups' positions in the deleted copy of \(topic.name) are being passed on"
                if round.isFull {
                    round.recordFailure(Fault(.unreachable, reason, hint: "Try again."))
                }
                continue
            }
            do throws(Fault) {
                _ = try metadata.sourceTopic(of: topic)
                round.topics[topic.name] = topic
            } catch {
                // A topic that the source has deleted or recreated has no offsets left to import.
                let isGone = error.code == .topicNotFound || error.code == .dataLoss
                if areRequired || !isGone { round.recordFailure(error) }
            }
        }
    }

    /// Reads the source's committed offsets, and sends them to this cluster's coordinators.
    ///
    /// An offset beyond the end of its partition at the source is lowered to that end.
    private func transferOffsets(
        _ round: ImportRound, from source: SourceGroupReader,
        then completion: @escaping Completion<[GroupOffsets]>
    ) {
        Steps { [self] next in readOffsets(for: round, from: source, then: next) }
            .then { [self] groups, next in
                clampOffsets(groups, in: round, source.metadata, then: next)
            }
            .then { [self] (groups, next: @escaping Completion<[GroupOffsets]>) throws(Fault) in
                // An overwrite would take an unreadable offset for a missing offset.
                if round.policy == .overwrite, let fault = round.failure { throw fault }
                sendToCoordinators(groups, in: round, then: next)
            }
            .map { groups throws(Fault) -> [GroupOffsets] in
                if let fault = round.failure { throw fault }
                return groups
            }
            .run(then: completion)
    }

    // MARK: Reading

    private func readOffsets(
        for round: ImportRound, from source: SourceGroupReader,
        then completion: @escaping Completion<[GroupOffsets]>
    ) {
        let names = Set(round.topics.keys)
        source.listGroups(matching: round.patterns) { [self] listed, fault in
            round.recordFailure(fault)
            if !round.isFull, fault == nil {
                let copied = context.topics(of: name).filter(\.isMirror).map(\.name)
                context.commitIntervals.forgetAll(
                    of: name, except: Set(listed.map(\.id)), in: Set(copied))
            }
            let groups = listed.filter { $0.kind != .share || tracksPositions }
            gather(groups) { [self] (group, done: @escaping Completion<GroupOffsets>) in
                Steps { [self] next in
                    importSettings(of: group, for: round, from: source, then: next)
                }
                .then { _, next in source.fetchOffsets(of: group, in: names, then: next) }
                .map { [self] (offsets: [SourceGroupReader.FetchedOffset]) -> GroupOffsets in
                    noteIntervals(offsets, of: group)
                    return offsetsToImport(offsets, of: group.id, in: round)
                }
                .run(then: done)
            } then: { results in
                round.recordFailure(in: results)
                completion(.success(results.compactMap(\.value)))
            }
        }
    }

    private func noteIntervals(
        _ offsets: [SourceGroupReader.FetchedOffset], of group: SourceGroupReader.Group
    ) {
        guard group.hasMembers == false, group.kind != .share else {
            return context.commitIntervals.forget(group.id, of: name)
        }
        context.commitIntervals.observe(offsets, of: group.id, in: name, at: context.now)
    }

    private func importSettings(
        of group: SourceGroupReader.Group, for round: ImportRound, from source: SourceGroupReader,
        then completion: @escaping Completion<Void>
    ) {
        guard group.kind == .share else { return completion(.success(())) }
        round.shareGroups.insert(Array(group.id.utf8))
        shareSettings.copy(
            of: group, from: source, overwrites: round.policy == .overwrite, then: completion)
    }

    private func offsetsToImport(
        _ commits: [SourceGroupReader.FetchedOffset], of group: String, in round: ImportRound
    )
        -> GroupOffsets
    {
        if !commits.isEmpty { round.groupCount += 1 }
        var entries: [GroupOffsets.Entry] = []
        for commit in commits {
            let partition = commit.partition.partition
            guard let topic = round.topics[commit.partition.topic],
                topic.importsOffsets(of: Int(partition))
            else { continue }
            switch commit.offset {
            case .success(let offset):
                let entry = GroupOffsets.Entry(
                    topic: topic.id, partition: partition, offset: offset, metadata: commit.metadata
                )
                if round.isFull || storedOffsets[OffsetKey(entry, of: group)] != entry {
                    entries.append(entry)
                }
            case .failure(let fault):
                // A transactional application often has an open transaction, which makes its
                // offsets unreadable. A later periodic import reads them.
                if round.isFull || fault.code != .unreachable { round.recordFailure(fault) }
            }
        }
        return GroupOffsets(group: group, entries: entries)
    }

    /// Lowers each committed offset to at most the end offset of its partition at the source.
    ///
    /// The local end offset is not the limit, because it is too low while the mirror lags, and
    /// consumers would then repeat records.
    private func clampOffsets(
        _ groups: [GroupOffsets], in round: ImportRound, _ metadata: SourceMetadata,
        then completion: @escaping Completion<[GroupOffsets]>
    ) {
        let names = Dictionary(round.topics.map { ($1.id, $0) }) { first, _ in first }
        func key(_ entry: GroupOffsets.Entry) -> TopicPartition {
            TopicPartition(topic: names[entry.topic] ?? "", partition: entry.partition)
        }
        let keys = Set(groups.flatMap(\.entries).map(key)).sorted()
        context.sourceClient(name).listOffsets(at: .latest, of: keys.map(metadata.partition)) {
            results in
            round.recordFailure(in: results)
            let ends = Dictionary(uniqueKeysWithValues: zip(keys, results))
            let clamped = groups.map { group in
                let entries = group.entries.compactMap { entry -> GroupOffsets.Entry? in
                    guard let end = ends[key(entry)]?.value else { return nil }
                    var entry = entry
                    entry.offset = min(entry.offset, end)
                    return entry
                }
                return GroupOffsets(group: group.group, entries: entries)
            }
            completion(.success(clamped))
        }
    }

    // MARK: Delivering

    /// Sends committed offsets to their group coordinators, and remembers which were stored.
    private func sendToCoordinators(
        _ groups: [GroupOffsets], in round: ImportRound,
        then completion: @escaping Completion<[GroupOffsets]>
    ) {
        // Forget the cached offsets first: after a call without a response, the coordinator may
        // have either the old or the new offset.
        for group in groups {
            for entry in group.entries { storedOffsets[OffsetKey(entry, of: group.group)] = nil }
        }
        gather(buildCalls(for: groups, in: round)) { [context] call, done in
            context.call(
                context.coordinator(ofGroupsPartition: call.groupsPartition), call, then: done)
        } then: { [self] results in
            round.recordFailure(in: results)
            let answered = results.compactMap(\.value).flatMap(\.groups)
            for group in answered { processResponse(for: group, in: round) }
            completion(.success(answered))
        }
    }

    /// Batches the offsets of consumer groups into calls, each for a single group coordinator.
    private func buildCalls(for groups: [GroupOffsets], in round: ImportRound)
        -> [ImportOffsetsCall]
    {
        var calls: [ImportOffsetsCall] = []
        var unfilled: [Destination: (index: Int, size: Int)] = [:]
        let decides = round.policy != .report
        let topics = decides ? round.topics.values.map(\.id).sorted() : []
        for group in groups where !group.entries.isEmpty || decides {
            let destination = Destination(
                groupsPartition: context.groupsPartition(of: group.group),
                isShare: round.shareGroups.contains(Array(group.group.utf8)))
            var batch = unfilled[destination] ?? (index: calls.count, size: 0)
            if batch.index == calls.count {
                let options = ImportOffsetsCall.Options(
                    isShare: destination.isShare, policy: round.policy, topics: topics)
                calls.append(
                    ImportOffsetsCall(
                        groupsPartition: destination.groupsPartition, round: round.number,
                        groups: [],
                        options: tracksPositions ? options : nil))
            }
            calls[batch.index].groups.append(group)
            batch.size += group.group.utf8.count
            for entry in group.entries { batch.size += Self.entrySize + entry.metadata.utf8.count }
            unfilled[destination] = batch.size < Self.callSize ? batch : nil
        }
        return calls
    }

    private func processResponse(for group: GroupOffsets, in round: ImportRound) {
        for entry in group.entries {
            switch entry.error {
            case nil: storedOffsets[OffsetKey(entry, of: group.group)] = entry
            // The local group keeps its own position, or is of another kind. The inventory says
            // whether that does harm.
            case .groupSubscribedToTopic, .groupIDNotFound: break
            case let error?:
                round.recordFailure(
                    Fault(
                        .unreachable,
                        "the coordinator here refuses the offsets of group \(TopicName.quoted(group.group)): \(error)",
                        hint: "Repeat mirror add with --groups that leave the group out."
                    ))
            }
        }
    }
}
