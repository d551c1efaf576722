// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// Collects the facts of a ``MirrorInventory`` from the source and from this cluster.
///
/// A failure to read something becomes part of the inventory, which is thus never silent about it.
final class InventoryReader {
    /// The source's facts about one group.
    private struct SourceGroup {
        var listed: SourceGroupReader.Group
        var entry: InventoryGroup
        var offsets: [SourceGroupReader.FetchedOffset] = []
    }

    /// The most groups in one ``MirrorPositionsCall``.
    private static let groupsPerCall = 32
    /// The most rules, users and quotas each that an inventory lists.
    private static let itemsMax = 20_000

    private let mirror: Mirror
    private let context: MirrorContext
    private let source: SourceGroupReader
    /// The names of the source's topics that the inventory is about.
    private let names: Set<String>
    /// The local copies of those topics, by name.
    private let copies: [String: ClusterState.Topic]
    private let namesByID: [TopicID: String]

    /// The offsets at which the copies begin, or would begin if they do not exist yet.
    var copyStarts: [TopicPartition: Int64] = [:]

    private var inventory = MirrorInventory()
    /// The offsets that the source has below the start of each copy.
    private var omitted: [TopicPartition: Range<Int64>] = [:]
    private var groups: [SourceGroup] = []
    private var ends: [TopicPartition: Result<Offset, Fault>] = [:]
    /// By group and topic, the milliseconds for which the controller expects another commit.
    private var expectedCommits: [String: [String: Int64]] = [:]
    /// The reason why this cluster does not track positions; `nil` if it does.
    private var lowLevel: Fault?

    /// Creates a reader for a single inventory of the given topics of the source.
    init(of mirror: Mirror, topics: [String], _ metadata: SourceMetadata, _ context: MirrorContext)
    {
        self.mirror = mirror
        self.context = context
        source = SourceGroupReader(source: context.sourceClient(mirror.name), metadata: metadata)
        let names = Set(topics)
        let local = context.topics(of: mirror.name).filter { names.contains($0.name) }
        self.names = names
        copies = Dictionary(local.map { ($0.name, $0) }) { first, _ in first }
        namesByID = Dictionary(local.map { ($0.id, $0.name) }) { first, _ in first }
    }

    /// Reads the whole inventory.
    func read(then completion: @escaping Completion<MirrorInventory>) {
        Steps(readItems)
            .then { [self] _, next in readGroups(then: next) }
            .run(then: completion)
    }

    /// Reads an inventory that has only the groups.
    func readGroups(then completion: @escaping Completion<MirrorInventory>) {
        Steps { [context] next in context.checkPositionsLevel(willStore: false, then: next) }
            .then { [self] (refusal, next: @escaping Completion<Void>) in
                lowLevel = refusal
                readSourceGroups(then: next)
            }
            .then { [self] _, next in readEnds(then: next) }
            .then { [self] _, next in readReport(then: next) }
            .then { [self] _, next in readOmitted(then: next) }
            .then { [self] _, next in compareGroups(then: next) }
            .map { [self] _ in inventory }
            .run(then: completion)
    }

    // MARK: Groups at the source

    private func readSourceGroups(then completion: @escaping Completion<Void>) {
        source.listAllGroups { [self] listed, fault in
            if let fault { inventory.items.append(.unknown(.group, because: fault)) }
            if !mirror.groups.isEmpty { inventory.failure = fault }
            inventory.listedIDs = listed.map(\.id)
            gather(listed, run: read(_:then:)) { [self] results in
                groups = results.compactMap(\.value)
                completion(.success(()))
            }
        }
    }

    private func read(
        _ listed: SourceGroupReader.Group, then completion: @escaping Completion<SourceGroup>
    ) {
        let isSelected = listed.isSelected(by: mirror.groups)
        var group = SourceGroup(
            listed: listed,
            entry: InventoryGroup(
                id: listed.id, kind: listed.kind, isSelected: isSelected, mirror: mirror.name))
        // Read the members first: a member that leaves in between has committed by then.
        Steps<Set<String>> { [source] next in
            isSelected ? source.topics(consumedBy: listed, then: next) : next(.success([]))
        }
        .then { [self] (consumed, next: @escaping Completion<[SourceGroupReader.FetchedOffset]>) in
            group.entry.activity = consumed.intersection(names).min().map { .members(topic: $0) }
            source.fetchOffsets(of: listed, in: names, then: next)
        }
        .run { [self] result in
            group.offsets = result.value ?? []
            group.entry.failure = result.failure
            guard listed.kind == .share, isSelected else { return completion(.success(group)) }
            source.readSettings(of: listed) { [self] settings in
                group.entry.remarks = remarks(on: settings, of: listed.id)
                completion(.success(group))
            }
        }
    }

    private func remarks(on settings: Result<SourceShareSettings, Fault>, of group: String)
        -> [String]
    {
        switch settings {
        case .failure(let fault): return ["gets this cluster's settings: \(fault.message)"]
        case .success(let settings):
            // Before the first import, only the group's own settings here are going to differ.
            let configs = context.state.groupConfigs
            let differences = settings.differences(from: configs, of: group).filter {
                !copies.isEmpty || configs.text($0.key, of: group) != nil
            }
            return settings.refused.map { "has a setting that is not copied: \($0)" }
                + differences.map {
                    "has \($0.key.rawValue)=\($0.source) at the source, and \(TopicName.quoted($0.here)) here"
                }
        }
    }

    /// Reads the ends of the partitions with offsets, to which an import limits these offsets.
    private func readEnds(then completion: @escaping Completion<Void>) {
        let keys = Set(groups.flatMap(\.offsets).map(\.partition).filter(exists)).sorted()
        source.source.listOffsets(at: .latest, of: keys.map(source.metadata.partition)) {
            [self] results in
            ends = Dictionary(uniqueKeysWithValues: zip(keys, results))
            completion(.success(()))
        }
    }

    /// Reads the starts of the copies, and the commits that the controller expects.
    private func readReport(then completion: @escaping Completion<Void>) {
        guard !copies.isEmpty else { return completion(.success(())) }
        Steps { [self] next in
            CombinedMirrorReport.read(of: namesByID.keys.sorted(), in: context, then: next)
        }
        .map { [self] report in
            noteExpectedCommits(in: report)
            for (name, copy) in copies {
                for (number, progress) in report.progress(of: copy).enumerated() {
                    let key = TopicPartition(topic: name, partition: Int32(number))
                    copyStarts[key] = progress?.logStartOffset
                }
            }
        }
        .run(then: completion)
    }

    private func noteExpectedCommits(in report: CombinedMirrorReport) {
        if !report.hasController, !mirror.groups.isEmpty {
            let fault = Fault(
                .unreachable, "the controller has not reported which groups commit at the source",
                hint: "Try again.")
            inventory.items.append(.unknown(.group, because: fault))
            inventory.failure = inventory.failure ?? fault
        }
        for entry in report.findings where entry.mirror == mirror.name {
            switch entry.finding {
            case .expectedCommit(let group, let topic, let milliseconds):
                expectedCommits[group, default: [:]][topic] = milliseconds
            case .unobservedCommits:
                let text =
                    "the source has too many groups without members to watch them all, so a "
                    + "consumer that uses assign() and commits rarely may still run there"
                inventory.items.append(InventoryItem(kind: .group, name: "", consequence: text))
            default: break
            }
        }
    }

    /// Reads the source's start in the partitions whose copy begins after some group's offset.
    ///
    /// The source's start is read last, because the start of a copy follows it.
    private func readOmitted(then completion: @escaping Completion<Void>) {
        let early = groups.flatMap(\.offsets).filter {
            $0.offset.value?.rawValue ?? .max < copyStarts[$0.partition] ?? 0
        }
        let keys = Set(early.map(\.partition)).sorted()
        source.source.listOffsets(at: .earliest, of: keys.map(source.metadata.partition)) {
            [self] results in
            for (key, result) in zip(keys, results) {
                if let fault = result.failure { ends[key] = .failure(fault) }
                guard let start = result.value?.rawValue, let end = copyStarts[key], start < end
                else { continue }
                omitted[key] = start..<end
            }
            completion(.success(()))
        }
    }

    private func exists(_ key: TopicPartition) -> Bool {
        source.metadata[key.topic]?.leaders.indices.contains(Int(key.partition)) == true
    }

    // MARK: Groups here

    private func compareGroups(then completion: @escaping Completion<Void>) {
        if let lowLevel, !mirror.groups.isEmpty {
            let text = "the offsets here are not compared, and share groups are not imported"
            inventory.items.append(
                InventoryItem(kind: .group, name: "", consequence: "\(text): \(lowLevel.message)"))
        }
        let batches = batchesByCoordinator()
        gather(batches, run: readStoredGroups) { [self] results in
            var stored = [Result<StoredGroup, Fault>?](repeating: nil, count: groups.count)
            for (batch, result) in zip(batches, results) {
                for (number, index) in batch.enumerated() {
                    stored[index] = result.map { $0[number] }
                }
            }
            inventory.groups = zip(groups, stored).map(compare).filter(concernsTopics)
            completion(.success(()))
        }
    }

    /// The indices of the groups that may have positions here, in batches for one coordinator each.
    private func batchesByCoordinator() -> [[Int]] {
        guard lowLevel == nil, !copies.isEmpty else { return [] }
        let asked = groups.indices.filter { groups[$0].listed.id.utf8.count <= Mirror.textSizeMax }
        let byPartition = Dictionary(grouping: asked) {
            context.groupsPartition(of: groups[$0].listed.id)
        }
        return byPartition.sorted { $0.key < $1.key }.flatMap { _, indices in
            stride(from: 0, to: indices.count, by: Self.groupsPerCall).map {
                Array(indices[$0...].prefix(Self.groupsPerCall))
            }
        }
    }

    private func readStoredGroups(
        _ batch: [Int], then completion: @escaping Completion<[StoredGroup]>
    ) {
        let ids = batch.map { groups[$0].listed.id }
        let call = MirrorPositionsCall(
            groupsPartition: context.groupsPartition(of: ids[0]), groups: ids,
            topics: copies.values.map(\.id).sorted())
        let server = context.coordinator(ofGroupsPartition: call.groupsPartition)
        Steps { [self] next in send(call, to: server, then: next) }
            .map { response throws(Fault) -> [StoredGroup] in
                guard response.groups.count == ids.count else {
                    throw Fault(.unexpectedAnswer, "server \(server) has described other groups")
                }
                return response.groups
            }
            .run(then: completion)
    }

    /// Sends a call, and repeats it without the part that an earlier build refuses.
    ///
    /// The groups of such a server do not count as running here, so they can only prevent a promotion.
    private func send(
        _ call: MirrorPositionsCall, to server: UInt32,
        then completion: @escaping Completion<MirrorPositionsCall.Response>
    ) {
        context.call(server, call) { [context] result in
            guard result.failure?.code == .invalidArgument else { return completion(result) }
            var plain = call
            plain.asksForUse = false
            context.call(server, plain, then: completion)
        }
    }

    /// Completes a group's entry with its positions on both sides.
    ///
    /// - Parameter stored: The group in this cluster; `nil` if no coordinator was asked.
    private func compare(_ group: SourceGroup, _ stored: Result<StoredGroup, Fault>?)
        -> InventoryGroup
    {
        var entry = group.entry
        let isShare = entry.kind == .share
        entry.failure = entry.failure ?? stored?.failure
        entry.hasStartTime = mirror.omitsOldRecords
        entry.hasOtherKindHere = stored?.value?.isShare == !isShare
        var here = entry.hasOtherKindHere ? [:] : positions(of: stored?.value)
        let isUnknown = lowLevel != nil || stored?.failure != nil
        var finishedCounts: [Int64?] = []
        for fetched in group.offsets {
            let key = fetched.partition
            let local = here.removeValue(forKey: key)
            do throws(Fault) {
                guard let end = try ends[key]?.get() else { continue }
                let offset = min(try fetched.offset.get(), end).rawValue
                var position = InventoryPosition(
                    key, source: offset,
                    here: local.map { .stored($0) } ?? (isUnknown ? .unknown : .missing),
                    isImported: entry.isSelected && imports(key, isShare: isShare))
                position.isBeyondImports = !imports(key, isShare: isShare)
                if let range = omitted[key] { position.note(omitted: range) }
                entry.positions.append(position)
                guard isShare, position.state != .moved, offset < end.rawValue else { continue }
                finishedCounts.append(fetched.lag.map { end.rawValue - offset - $0 })
            } catch {
                entry.failure = entry.failure ?? error
            }
        }
        for (key, position) in here where position.isHeld && entry.failure == nil {
            let isImported = entry.isSelected && imports(key, isShare: isShare)
            entry.positions.append(
                InventoryPosition(key, source: nil, here: .stored(position), isImported: isImported)
            )
        }
        entry.activity = entry.activity ?? expectedCommit(of: entry)
        entry.positions.sort { $0.key < $1.key }
        entry.extendConfirmation()
        entry.noteFinished(finishedCounts)
        if entry.kind == .streams {
            entry.remarks.append(
                "needs group.protocol=classic here, where it continues from the same offsets")
        }
        return entry
    }

    /// The commit that the controller expects of a group in a topic that it has not finished.
    private func expectedCommit(of group: InventoryGroup) -> InventoryGroup.Activity? {
        guard let expected = expectedCommits[group.id.shortened] else { return nil }
        for position in group.positions {
            guard let milliseconds = expected[position.topic], let offset = position.sourceOffset,
                let end = ends[position.key]?.value, offset < end.rawValue
            else { continue }
            return .expectedCommit(topic: position.topic, milliseconds: milliseconds)
        }
        return nil
    }

    private func positions(of group: StoredGroup?) -> [TopicPartition: StoredPosition] {
        guard let group, !group.positions.isEmpty else { return [:] }
        var positions: [TopicPartition: StoredPosition] = [:]
        for position in group.positions {
            guard let name = namesByID[position.topic] else { continue }
            positions[TopicPartition(topic: name, partition: position.partition)] = position
        }
        return positions
    }

    /// Whether the mirror imports offsets in a partition, or will once it has created the partition.
    private func imports(_ key: TopicPartition, isShare: Bool) -> Bool {
        guard !isShare || lowLevel == nil else { return false }
        guard let copy = copies[key.topic]?.mirror else { return true }
        return copy.phase == .copying && copy.stop(of: Int(key.partition))?.kind != .diverged
    }

    /// Whether a group has anything to do with the topics, or may have.
    private func concernsTopics(_ group: InventoryGroup) -> Bool {
        !group.positions.isEmpty || group.isActive || group.failure != nil
    }

    // MARK: Schemas, rules, users and quotas

    private func readItems(then completion: @escaping Completion<Void>) {
        let client = source.source
        let access = context.state.access
        inventory.items = InventoryItem.schemas(
            sourceTopics: source.metadata.topics.map(\.name), here: context.state.registry)
        var describeUsers = DescribeUserScramCredentialsRequest()
        describeUsers.users = nil
        let usersRequest = SourceRequest(
            describeUsers, .describeUserScramCredentials, 0...0, to: nil)
        let quotasRequest = SourceRequest(
            DescribeClientQuotasRequest(), .describeClientQuotas, 0...1, to: nil)

        let rules = Steps { [self] next in
            MirrorCommands(context).readAccessRules(of: mirror.name, review: nil, then: next)
        }
        .map { InventoryItem.rules($0, here: access) }
        let users = Steps<DescribeUserScramCredentialsResponse> { next in
            client.send(usersRequest, then: next)
        }
        .map { response throws(Fault) in try InventoryItem.users(response, here: access) }
        let quotas = Steps<DescribeClientQuotasResponse> { next in
            client.send(quotasRequest, then: next)
        }
        .map { response throws(Fault) in try InventoryItem.quotas(response, here: access) }
        gather([rules, users, quotas]) { steps, done in
            steps.run(then: done)
        } then: { [self] (results: [Result<[InventoryItem], Fault>]) in
            for (kind, result) in zip([InventoryItem.Kind.rule, .user, .quota], results) {
                add(result, of: kind)
            }
            completion(.success(()))
        }
    }

    private func add(_ result: Result<[InventoryItem], Fault>, of kind: InventoryItem.Kind) {
        switch result {
        case .success(let items):
            inventory.items += items.prefix(Self.itemsMax)
            guard items.count > Self.itemsMax else { return }
            let fault = Fault(
                .overloaded, "only the first \(Self.itemsMax) are compared",
                hint: "Compare the others yourself.")
            inventory.items.append(.unknown(kind, because: fault))
        // A source without an authorizer has no rules.
        case .failure(let fault) where fault == Fault(source: .securityDisabled, about: ""): break
        case .failure(let fault): inventory.items.append(.unknown(kind, because: fault))
        }
    }
}
