// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import LogAPI
internal import SwiftProtobuf

/// The partitions of a survey whose replicas are not complete, or not where they belong.
struct PendingPartitions {
    private struct Key: Hashable {
        var topic: TopicID
        var partition: Int
    }

    private struct Replica: Hashable {
        var topic: String
        var partition: Int32
        var server: Int32
    }

    /// Each partition, and the wanted servers that its leader does not report as in sync.
    private var entries: [(message: Cordwood_V1_PendingPartition, behind: [Int32])] = []

    /// Finds the partitions.
    ///
    /// - Parameter topics: The topics to include; all if empty.
    init(_ survey: ClusterSurvey, topics: Set<String>) {
        let leaderships = Self.leaderships(in: survey)
        let draining = Set(survey.cluster.servers.filter { $0.mode == .draining }.map(\.number))
        for topic in survey.cluster.topics where topics.isEmpty || topics.contains(topic.name) {
            for (number, placement) in topic.placements.enumerated() {
                let leader = leaderships[Key(topic: topic.id, partition: number)]
                let wanted = placement.wanted.servers
                let inSync = leader?.report.followers.filter(\.isInSync).map(\.server) ?? []
                let behind = wanted.filter { $0 != leader?.server && !inSync.contains($0) }
                guard !placement.isSettled || !behind.isEmpty || !draining.isDisjoint(with: wanted)
                else { continue }
                let message = Cordwood_V1_PendingPartition.with {
                    $0.topic = topic.name
                    $0.partition = Int32(clamping: number)
                    $0.leader = Int32(clamping: leader?.server ?? 0)
                    $0.moving = !placement.isSettled
                    $0.servers = wanted.map { Int32(clamping: $0) }
                    $0.leavingServers = placement.leaving.map { Int32(clamping: $0) }
                }
                entries.append((message, behind.map { Int32(clamping: $0) }))
            }
        }
    }

    /// The topics with such partitions, sorted.
    var topics: [String] { Set(entries.map(\.message.topic)).sorted() }

    /// The partitions with their sizes, sorted by topic and number.
    ///
    /// - Parameter replicas: One entry for each replica, whose `servers` is the server that has it.
    func messages(sizes replicas: [Cordwood_V1_PendingPartition]) -> [Cordwood_V1_PendingPartition]
    {
        var sizes: [Replica: UInt64] = [:]
        for replica in replicas {
            guard let server = replica.servers.first else { continue }
            sizes[Replica(topic: replica.topic, partition: replica.partition, server: server)] =
                replica.sizeBytes
        }
        let messages = entries.map { message, behind in
            func size(at server: Int32) -> UInt64? {
                sizes[Replica(topic: message.topic, partition: message.partition, server: server)]
            }
            let whole = size(at: message.leader) ?? 0
            var sized = message
            sized.sizeBytes = whole
            sized.missingBytes = behind.compactMap(size).reduce(0) {
                $0 &+ (whole - min(whole, $1))
            }
            return sized
        }
        return messages.sorted { ($0.topic, $0.partition) < ($1.topic, $1.partition) }
    }

    /// The leadership with the latest term of each partition.
    private static func leaderships(
        in survey: ClusterSurvey
    ) -> [Key: (server: UInt32, report: ServerReport.Leadership)] {
        var latest: [Key: (server: UInt32, report: ServerReport.Leadership)] = [:]
        for (server, answer) in survey.answers {
            for report in answer.report.leaderships {
                let key = Key(topic: report.topic, partition: Int(report.partition))
                if let known = latest[key], known.report.term > report.term { continue }
                latest[key] = (server, report)
            }
        }
        return latest
    }
}
