// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// Imports the committed offsets of a source's consumer groups into this cluster.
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
        /// The topics whose offsets are imported, by name.
        var topics: [String: ClusterState.Topic] = [:]
        /// The number of consumer groups that have committed offsets in these topics.
        var groupCount = 0
        /// The first failure; the import continues with the unaffected consumer groups and
        /// partitions.
        private(set) var failure: Fault?

        init(_ number: UInt64, patterns: [String], isFull: Bool) {
            self.number = number
            self.patterns = patterns
            self.isFull = isFull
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

    /// Creates the offset importer of a mirror.
    ///
    /// - Parameter term: The controller's term.
    init(of name: String, in term: Term, _ context: MirrorContext) {
        self.name = name
        self.term = term
        self.context = context
        cacheResetTime = context.now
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

    /// Imports all committed offsets of the consumer groups that match the patterns in `groups`.
    ///
    /// - Parameter topics: The topics whose offsets are imported; all copied topics if empty.
    func importAll(
        groups: [String], topics: [TopicID], then completion: @escaping Completion<[GroupOffsets]>
    ) {
        let round = ImportRound(context.nextImportRound(in: term), patterns: groups, isFull: true)
        runImport(round, topics: topics, then: completion)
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
        Steps { next in source.readMetadata(of: names, clusterID: mirror.clusterID, then: next) }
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
            .then { [self] groups, next in sendToCoordinators(groups, in: round, then: next) }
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
        source.listGroups(matching: round.patterns) { [self] groups, fault in
            round.recordFailure(fault)
            gather(groups) { [self] (group, done: @escaping Completion<GroupOffsets>) in
                source.fetchOffsets(of: group, in: names) { [self] result in
                    done(result.map { offsetsToImport($0, of: group.id, in: round) })
                }
            } then: { results in
                round.recordFailure(in: results)
                completion(.success(results.compactMap(\.value).filter { !$0.entries.isEmpty }))
            }
        }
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
        var unfilled: [Int: (index: Int, size: Int)] = [:]
        for group in groups where !group.entries.isEmpty {
            let groupsPartition = context.groupsPartition(of: group.group)
            var batch = unfilled[groupsPartition] ?? (index: calls.count, size: 0)
            if batch.index == calls.count {
                calls.append(
                    ImportOffsetsCall(
                        groupsPartition: groupsPartition, round: round.number, groups: []))
            }
            calls[batch.index].groups.append(group)
            batch.size += group.group.utf8.count
            for entry in group.entries { batch.size += Self.entrySize + entry.metadata.utf8.count }
            unfilled[groupsPartition] = batch.size < Self.callSize ? batch : nil
        }
        return calls
    }

    private func processResponse(for group: GroupOffsets, in round: ImportRound) {
        for entry in group.entries {
            switch entry.error {
            case nil: storedOffsets[OffsetKey(entry, of: group.group)] = entry
            // Not a failure: the local consumer group keeps its own committed offset.
            case .groupSubscribedToTopic: break
            // Not a failure: a local share group has the same id, so there is nothing to import
            // into.
            case .groupIDNotFound: break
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
