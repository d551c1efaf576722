// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
public import Records

/// The work of a server since it started, and its state.
///
/// Rates are differences of two calls.
public struct ServerFigures: Sendable, Hashable {
    /// The traffic of a topic at the server.
    public struct Topic: Sendable, Hashable {
        /// The topic's name.
        public let name: String
        /// The records that were appended.
        public let recordsIn: UInt64
        /// The bytes that were appended.
        public let bytesIn: UInt64
        /// The records that were read.
        public let recordsOut: UInt64
        /// The bytes that were read.
        public let bytesOut: UInt64
        /// The batches that were appended.
        public let batchesIn: UInt64
        /// The sum of the times until each of them was acknowledged, in seconds.
        public let produceSeconds: Double
    }

    /// The lag of a consumer group in a topic, over the partitions that the server leads.
    public struct GroupLag: Sendable, Hashable {
        /// The group's name.
        public let group: String
        /// The topic's name.
        public let topic: String
        /// The records that the group has not consumed yet.
        public let records: Int64
        /// How long the oldest of them has been there.
        public let age: Duration
    }

    /// The server's number.
    public let number: Int
    /// The server's name.
    public let name: String
    /// The server's time.
    public let time: Timestamp
    /// The time since the server started.
    public let uptime: Duration
    /// The requests that were answered.
    public let requests: UInt64
    /// Those that failed.
    public let failedRequests: UInt64
    /// The open connections of clients.
    public let connections: Int
    /// The memory of the process, in bytes.
    public let memoryBytes: UInt64
    /// The processor time of the process.
    public let processorTime: Duration
    /// The state of the disk: `ok`, `low` or `full`.
    public let disk: String
    /// The free bytes of the disk.
    public let diskFreeBytes: UInt64
    /// The size of the disk; `nil` if it is unknown.
    public let diskTotalBytes: UInt64?
    /// How long things took, such as `produce` and `sync`.
    public let durations: [String: DurationCounts]
    /// The topics with a partition that the server leads, by name.
    public let topics: [Topic]
    /// The lag of consumer groups.
    public let groups: [GroupLag]
}

/// How often something took how long.
public struct DurationCounts: Sendable, Hashable {
    /// The number of times.
    public let count: UInt64
    /// The sum of the times, in seconds.
    public let sum: Double
    /// The numbers of times by their upper bounds in seconds, ascending.
    let buckets: [Double: UInt64]

    /// The time that a share of all durations did not exceed, in seconds, off by a tenth at most.
    ///
    /// - Parameters:
    ///   - share: Such as 0.99.
    ///   - earlier: The counts at an earlier time, which are left out.
    /// - Returns: `nil` if nothing happened.
    public func quantile(_ share: Double, since earlier: DurationCounts? = nil) -> Double? {
        // A server that was restarted counts from 0 again.
        let earlier = earlier.flatMap { $0.count <= count ? $0 : nil }
        let total = count - (earlier?.count ?? 0)
        guard total > 0 else { return nil }
        var seen: UInt64 = 0
        for (bound, count) in buckets.sorted(by: { $0.key < $1.key }) {
            seen += count - min(count, earlier?.buckets[bound] ?? 0)
            if Double(seen) >= share * Double(total) { return bound }
        }
        return nil
    }
}

extension ServerFigures {
    init(_ message: Cordwood_V1_ServerFigures) {
        number = Int(message.server)
        name = message.name
        time = Timestamp(milliseconds: message.timeMs)
        uptime = .milliseconds(message.uptimeMs)
        requests = message.requests
        failedRequests = message.failedRequests
        connections = Int(message.connections)
        memoryBytes = message.memoryBytes
        processorTime = .milliseconds(message.cpuMs)
        disk = message.disk
        diskFreeBytes = message.diskFreeBytes
        diskTotalBytes = message.diskTotalBytes == 0 ? nil : message.diskTotalBytes
        durations = Dictionary(
            message.durations.map { durations in
                let buckets = durations.counts.map { ($0.upToSeconds, $0.count) }
                let counts = DurationCounts(
                    count: durations.count, sum: durations.sumSeconds,
                    buckets: Dictionary(buckets) { $0 + $1 })
                return (durations.name, counts)
            }, uniquingKeysWith: { first, _ in first })
        topics = message.topics.map { topic in
            Topic(
                name: topic.topic, recordsIn: topic.recordsIn, bytesIn: topic.bytesIn,
                recordsOut: topic.recordsOut, bytesOut: topic.bytesOut, batchesIn: topic.batchesIn,
                produceSeconds: topic.produceSeconds)
        }
        groups = message.groups.map { lag in
            GroupLag(
                group: lag.group, topic: lag.topic, records: lag.lagRecords,
                age: .milliseconds(lag.lagMs))
        }
    }
}

extension CordwoodClient {
    /// Returns the figures of the cluster's servers, by number.
    ///
    /// Any server answers, within about a second. Servers that do not respond are missing.
    public func serverFigures() async throws(CordwoodError) -> [ServerFigures] {
        let answer = try await read(Cordwood_V1_GetFiguresRequest())
        return answer.servers.map(ServerFigures.init)
    }
}
