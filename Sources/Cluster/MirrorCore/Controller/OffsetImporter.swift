// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import Records

/// Has the controller read the committed offsets of a source's groups, and pass them to the coordinators.
///
/// ```
/// list the groups ─▶ their offsets ─▶ those that have changed ─▶ limit to the source's ends ─▶ coordinators
/// ```
final class OffsetImporter {
    let rounds = Rounds()
    /// When the last periodic round without a failure began, and the number of its groups.
    private(set) var last: (time: Int64, groupCount: Int)?

    /// The milliseconds after which unchanged offsets are sent again, so that none expires here.
    private static let memoryTime: Int64 = 3_600_000
    /// The size from which a call is complete, in bytes.
    private static let callSize = 256 << 10

    private struct Key: Hashable {
        var group: [UInt8]
        var topic: TopicID
        var partition: Int32

        init(_ entry: GroupOffsets.Entry, of group: String) {
            (self.group, topic, partition) = (Array(group.utf8), entry.topic, entry.partition)
        }
    }

    /// The state of one round.
    private final class Round {
        let number: UInt64
        /// The topics whose offsets are imported, by name.
        var topics: [String: ClusterState.Topic] = [:]
        var groupCount = 0
        /// The first failure; the round goes on without what it concerns.
        var failure: Fault?

        init(_ number: UInt64) { self.number = number }

        func note(_ fault: Fault?) { failure = failure ?? fault }
    }

    private let name: String
    private let context: MirrorContext
    private let nextRound: () -> UInt64
    /// The offsets that coordinators have stored, and since when they are remembered.
    private var stored: [Key: GroupOffsets.Entry] = [:]
    private var storedSince: Int64

    init(of name: String, _ context: MirrorContext, nextRound: @escaping () -> UInt64) {
        (self.name, self.context, self.nextRound, storedSince) = (
            name, context, nextRound, context.now
        )
    }

    /// Imports the offsets that have changed.
    func runPeriodic(then completion: @escaping Completion<Void>) {
        let (began, round) = (context.now, Round(nextRound()))
        if began - storedSince > Self.memoryTime { (stored, storedSince) = ([:], began) }
        let patterns = (try? context.state.mirror(name))?.groups ?? []
        run(round, groups: patterns, topics: [], isFull: false) { [self] result in
            if result.failure == nil { last = (began, round.groupCount) }
            completion(result.map { _ in })
        }
    }

    /// Imports all offsets of some groups, in some topics or in all.
    func run(
        groups: [String], topics: [TopicID], then completion: @escaping Completion<[GroupOffsets]>
    ) {
        run(Round(nextRound()), groups: groups, topics: topics, isFull: true, then: completion)
    }

    private func run(
        _ round: Round, groups patterns: [String], topics ids: [TopicID], isFull: Bool,
        then completion: @escaping Completion<[GroupOffsets]>
    ) {
        let topics = context.topics(of: name).filter {
            $0.mirror?.phase == .copying && (ids.isEmpty || ids.contains($0.id))
        }
        guard let mirror = try? context.state.mirror(name), !topics.isEmpty, !patterns.isEmpty
        else {
            return completion(.success([]))
        }
        let source = context.source(name)
        let located = step(of: completion) { [self] (layout: SourceLayout) in
            for topic in topics {
                do throws(Fault) {
                    _ = try layout.original(of: topic)
                    round.topics[topic.name] = topic
                } catch {
                    // A topic that is gone at the source has no more offsets there.
                    if !ids.isEmpty || ![.topicNotFound, .dataLoss].contains(error.code) {
                        round.note(error)
                    }
                }
            }
            read(
                round, from: SourceGroups(source: source, layout: layout), patterns, isFull: isFull
            ) { [self] groups in
                limit(groups, in: round, layout) { [self] groups in
                    deliver(groups, in: round) { results in
                        completion(round.failure.map { .failure($0) } ?? .success(results))
                    }
                }
            }
        }
        source.layout(of: topics.map(\.name), clusterID: mirror.clusterID, then: located)
    }

    private func read(
        _ round: Round, from source: SourceGroups, _ patterns: [String], isFull: Bool,
        then resume: @escaping ([GroupOffsets]) -> Void
    ) {
        let names = Set(round.topics.keys)
        source.list(matching: patterns) { [self] groups, fault in
            round.note(fault)
            gather(groups) { [self] group, completion in
                source.offsets(of: group, in: names) { [self] result in
                    completion(
                        result.map { commits in
                            if !commits.isEmpty { round.groupCount += 1 }
                            let entries = commits.compactMap {
                                entry(for: $0, in: round, isFull: isFull)
                            }.filter {
                                isFull || stored[Key($0, of: group.id)] != $0
                            }
                            return GroupOffsets(group: group.id, entries: entries)
                        })
                }
            } then: { results in
                round.note(results.lazy.compactMap(\.failure).first)
                resume(results.compactMap(\.value).filter { !$0.entries.isEmpty })
            }
        }
    }

    private func entry(for commit: SourceGroups.Commit, in round: Round, isFull: Bool)
        -> GroupOffsets.Entry?
    {
        let number = Int(commit.partition.partition)
        guard let topic = round.topics[commit.partition.topic],
            (0..<topic.partitionCount).contains(number),
            topic.mirror?.stop(of: number)?.kind != .diverged
        else { return nil }
        // A pipeline that runs has unstable offsets most of the time, which the next rounds read.
        if isFull || commit.offset.failure?.code != .unreachable {
            round.note(commit.offset.failure)
        }
        return commit.offset.value.map {
            .init(
                topic: topic.id, partition: commit.partition.partition, offset: $0,
                metadata: commit.metadata)
        }
    }

    /// Limits offsets to the source's ends; the ends here would make consumers repeat records.
    private func limit(
        _ groups: [GroupOffsets], in round: Round, _ layout: SourceLayout,
        then resume: @escaping ([GroupOffsets]) -> Void
    ) {
        let names = Dictionary(round.topics.map { ($1.id, $0) }) { first, _ in first }
        func key(_ entry: GroupOffsets.Entry) -> TopicPartition {
            TopicPartition(topic: names[entry.topic] ?? "", partition: entry.partition)
        }
        let keys = Set(groups.flatMap(\.entries).map(key)).sorted()
        context.source(name).offsets(at: .latest, of: keys.map(layout.partition)) { results in
            round.note(results.lazy.compactMap(\.failure).first)
            let ends = Dictionary(uniqueKeysWithValues: zip(keys, results))
            resume(
                groups.map { group in
                    let entries = group.entries.compactMap { entry -> GroupOffsets.Entry? in
                        guard let end = ends[key(entry)]?.value else { return nil }
                        var limited = entry
                        limited.offset = min(entry.offset, end)
                        return limited
                    }
                    return GroupOffsets(group: group.group, entries: entries)
                })
        }
    }

    private func deliver(
        _ groups: [GroupOffsets], in round: Round, then resume: @escaping ([GroupOffsets]) -> Void
    ) {
        var calls: [ImportCall] = []
        var open: [Int: (place: Int, size: Int)] = [:]
        for group in groups where !group.entries.isEmpty {
            // After a call without a response, the coordinator may have either offset.
            for entry in group.entries { stored[Key(entry, of: group.group)] = nil }
            let part = context.part(of: group.group)
            if open[part]?.size ?? .max >= Self.callSize {
                open[part] = (calls.count, 0)
                calls.append(ImportCall(part: part, round: round.number, groups: []))
            }
            calls[open[part]?.place ?? 0].groups.append(group)
            open[part]?.size += group.entries.reduce(group.group.utf8.count) {
                $0 + 32 + $1.metadata.utf8.count
            }
        }
        gather(calls) { [context] in
            context.call(context.coordinator(ofPart: $0.part), $0, then: $1)
        } then: { [self] results in
            round.note(results.lazy.compactMap(\.failure).first)
            let answered = results.compactMap(\.value).flatMap(\.groups)
            for group in answered { note(group, in: round) }
            resume(answered)
        }
    }

    private func note(_ group: GroupOffsets, in round: Round) {
        for entry in group.entries {
            switch entry.error {
            case nil: stored[Key(entry, of: group.group)] = entry
            // The second is a share group here with the same name.
            case .groupSubscribedToTopic, .groupIDNotFound: break
            case let error?:
                round.note(
                    Fault(
                        .unreachable,
                        "the coordinator here refuses the offsets of group \(TopicName.quoted(group.group)): \(error)",
                        hint: "Repeat mirror add with --groups that leave the group out."
                    ))
            }
        }
    }
}
