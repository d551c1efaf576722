// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import LogAPI
internal import Records

/// The validated position to reset a group's offsets to.
enum OffsetTarget: Sendable, Equatable {
    /// A position that each partition resolves by itself.
    case query(OffsetQuery)
    /// The committed offset plus this number.
    case shift(Int64)

    /// Validates the target of a request.
    init(_ message: Cordwood_V1_ResetOffsetsRequest.OneOf_To?, now: Timestamp) throws(Fault) {
        switch message {
        case .earliest: self = .query(.earliest)
        case .latest: self = .query(.latest)
        case .offset(let offset):
            guard offset >= 0 else {
                throw Fault(.invalidArgument, "offset \(offset) is negative")
            }
            self = .query(.offset(Offset(offset)))
        case .timestampMs(let milliseconds):
            self = .query(.timestamp(Timestamp(milliseconds: milliseconds)))
        case .agoMs(let milliseconds):
            guard milliseconds >= 0 else {
                throw Fault(.invalidArgument, "\(milliseconds) ms ago is in the future")
            }
            self = .query(.timestamp(now.advanced(by: -milliseconds)))
        case .last(let count):
            guard count >= 0 else {
                throw Fault(.invalidArgument, "record count \(count) is negative")
            }
            self = .query(.last(count))
        case .shift(let count): self = .shift(count)
        case nil:
            throw Fault(.invalidArgument, "a position to reset to is required")
        }
    }
}

/// The positions to which a request resets a group's offsets.
struct ResetPlan: Sendable {
    let positions: [ResetPositions]

    /// Validates the partitions of a request, and looks up committed offsets if they are needed.
    init(
        _ request: Cordwood_V1_ResetOffsetsRequest, _ target: OffsetTarget,
        _ serviceContext: ServiceContext, in scope: RequestScope
    ) async throws(Fault) {
        let named = try Self.partitions(of: request.topics, serviceContext, in: scope)
        if case .query(let query) = target, !named.isEmpty {
            positions = named.map {
                ResetPositions(topic: $0.topic, partitions: $0.partitions, query: query)
            }
            return
        }
        let committed = try await scope.groups(for: .read, on: request.group)
            .describeGroup(request.group).offsets
        // Without names, the topics that the caller may not read are left out.
        let present = committed.filter { offset in
            scope.hasPartition(offset.topic, offset.partition, for: .read)
        }
        let wanted = try Self.choose(named, from: present, of: request.group)
        switch target {
        case .query(let query):
            positions = Self.byTopic(wanted).map {
                ResetPositions(topic: $0.topic, partitions: $0.partitions, query: query)
            }
        case .shift(let count):
            positions = wanted.map { offset in
                ResetPositions(
                    topic: offset.topic, partitions: [offset.partition],
                    query: .offset(
                        max(.zero, offset.committedOffset.advanced(by: Int(count)))))
            }
        }
    }

    /// A topic with some partitions, or all when `nil`.
    typealias Named = (topic: String, partitions: [Int]?)

    /// Returns the partitions that a request names; throws for unknown or repeated ones.
    static func partitions(
        of topics: [Cordwood_V1_TopicPartitions], _ serviceContext: ServiceContext,
        in scope: RequestScope
    ) throws(Fault) -> [Named] {
        let limit = serviceContext.settings.positionsMax
        let count = topics.reduce(0) { $0 + max(1, $1.partitions.count) }
        guard count <= limit else {
            throw Fault(
                .invalidArgument, "the request has \(count) partitions; the limit is \(limit)")
        }
        var seen: Set<String> = []
        var named: [Named] = []
        for message in topics {
            try RequestChecks.topicName(message.topic)
            guard seen.insert(message.topic).inserted else {
                throw Fault(.invalidArgument, "topic \(message.topic) is listed twice")
            }
            let numbers = message.partitions.map(Int.init)
            guard Set(numbers).count == numbers.count else {
                throw Fault(
                    .invalidArgument, "a partition of \(message.topic) is listed twice")
            }
            _ = try scope.topic(message.topic, for: .read)
            for number in numbers {
                _ = try scope.partition(message.topic, number, for: .read)
            }
            named.append((message.topic, numbers.isEmpty ? nil : numbers))
        }
        return named
    }

    /// The committed offsets of the named partitions; all if none is named.
    private static func choose(
        _ named: [Named], from committed: [GroupOffsetDescription], of group: String
    ) throws(Fault) -> [GroupOffsetDescription] {
        if named.isEmpty { return committed }
        let byTopic = Dictionary(grouping: committed, by: \.topic)
        var chosen: [GroupOffsetDescription] = []
        for (topic, partitions) in named {
            let wanted = partitions.map { Set($0) }
            let found = byTopic[topic, default: []].filter {
                wanted?.contains($0.partition) != false
            }
            let missing = wanted?.subtracting(found.map(\.partition)).min()
            guard !found.isEmpty, missing == nil else {
                let name = missing.map { "partition \($0) of \(topic)" } ?? topic
                throw Fault(
                    .invalidArgument,
                    "cannot shift: \(group) has no committed offset for \(name)",
                    hint: "Reset to a position instead, such as the start or the end.")
            }
            chosen += found
        }
        return chosen
    }

    private static func byTopic(_ offsets: [GroupOffsetDescription]) -> [Named] {
        var result: [Named] = []
        for offset in offsets {
            if let last = result.indices.last, result[last].topic == offset.topic {
                result[last].partitions?.append(offset.partition)
            } else {
                result.append((offset.topic, [offset.partition]))
            }
        }
        return result
    }
}
