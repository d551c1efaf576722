// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient

/// The work of the servers between two looks at their figures.
struct TopReport {
    /// Counts a second.
    struct Rates {
        var recordsIn = 0.0
        var bytesIn = 0.0
        var recordsOut = 0.0
        var bytesOut = 0.0
        /// The mean time until a batch was acknowledged, in seconds; `nil` without batches.
        var latency: Double?

        var bytes: Double { bytesIn + bytesOut }
    }

    struct Server {
        var stats: ServerFigures
        var rates: Rates
        var requests: Double
        var failures: Double
        /// Processors in use: 1 for a whole one.
        var processors: Double
        /// Seconds that 99 % of the batches and syncs did not exceed; `nil` if there were none.
        var produceTime: Double?
        var syncTime: Double?
    }

    struct Topic {
        var name: String
        var rates: Rates
    }

    struct Group {
        var name: String
        var topic: String
        var records: Int64
        var age: Duration
    }

    let servers: [Server]
    /// The busiest first.
    let topics: [Topic]
    /// Those that are furthest behind in time first; without those that are not behind.
    let groups: [Group]

    /// Compares the figures of servers with earlier ones.
    ///
    /// A server without earlier figures has the means since its start.
    init(_ now: [ServerFigures], since before: [ServerFigures]) {
        let earlier = Dictionary(before.map { ($0.number, $0) }) { $1 }
        var topics: [String: (rates: Rates, seconds: Double, batches: Double)] = [:]
        var groups: [[[UInt8]]: Group] = [:]
        var servers: [Server] = []
        for stats in now {
            // Counts that fall show a restart.
            let past = earlier[stats.number].flatMap { $0.uptime < stats.uptime ? $0 : nil }
            let time = max(0.001, (stats.uptime - (past?.uptime ?? .zero)).seconds)
            func rate(_ count: UInt64, _ before: UInt64?) -> Double {
                Double(count - min(count, before ?? 0)) / time
            }
            let known = Dictionary((past?.topics ?? []).map { ($0.name, $0) }) { $1 }
            var all = Rates()
            for topic in stats.topics {
                let old = known[topic.name]
                let rates = Rates(
                    recordsIn: rate(topic.recordsIn, old?.recordsIn),
                    bytesIn: rate(topic.bytesIn, old?.bytesIn),
                    recordsOut: rate(topic.recordsOut, old?.recordsOut),
                    bytesOut: rate(topic.bytesOut, old?.bytesOut))
                all += rates
                topics[topic.name, default: (Rates(), 0, 0)].rates += rates
                topics[topic.name]?.seconds +=
                    max(0, topic.produceSeconds - (old?.produceSeconds ?? 0)) / time
                topics[topic.name]?.batches += rate(topic.batchesIn, old?.batchesIn)
            }
            for lag in stats.groups where lag.records > 0 {
                let key = [Array(lag.group.utf8), Array(lag.topic.utf8)]
                var group =
                    groups[key]
                    ?? Group(name: lag.group, topic: lag.topic, records: 0, age: .zero)
                group.records += lag.records
                group.age = max(group.age, lag.age)
                groups[key] = group
            }
            let used = (stats.processorTime - (past?.processorTime ?? .zero)).seconds
            servers.append(
                Server(
                    stats: stats, rates: all, requests: rate(stats.requests, past?.requests),
                    failures: rate(stats.failedRequests, past?.failedRequests),
                    processors: used / time,
                    produceTime: stats.durations["produce"]?.quantile(
                        0.99, since: past?.durations["produce"]),
                    syncTime: stats.durations["sync"]?.quantile(
                        0.99, since: past?.durations["sync"])))
        }
        self.servers = servers
        self.topics = topics.map { name, sum in
            var rates = sum.rates
            if sum.batches > 0 { rates.latency = sum.seconds / sum.batches }
            return Topic(name: name, rates: rates)
        }.sorted {
            let (left, right) = ($0.rates.bytes, $1.rates.bytes)
            return left == right ? $0.name < $1.name : left > right
        }
        self.groups = groups.values.sorted {
            $0.age == $1.age ? ($0.name, $0.topic) < ($1.name, $1.topic) : $0.age > $1.age
        }
    }

    // MARK: Text

    /// The report for people.
    ///
    /// - Parameter height: The most lines.
    func text(height: Int, _ style: Style) -> String {
        let all = servers.reduce(into: Rates()) { $0 += $1.rates }
        let busy = topics.filter { $0.rates.bytesIn + $0.rates.bytesOut > 0 }
        // Topics and groups share what the servers leave.
        let room = max(2, height - servers.count - 9)
        let groupCount = min(groups.count, max(room / 2, room - busy.count))
        var text = """
            \(style.bold("in")) \(Self.text(all.recordsIn, all.bytesIn))    \
            \(style.bold("out")) \(Self.text(all.recordsOut, all.bytesOut))

            \(Listing(servers.map(Self.fields)).table())

            """
        if busy.isEmpty {
            text += "no active topics\n"
        } else {
            text += Listing(busy.prefix(max(1, room - groupCount)).map(Self.fields)).table()
        }
        if groups.isEmpty { return text + "\nno consumer lag\n" }
        return text + "\n" + Listing(groups.prefix(groupCount).map(Self.fields)).table()
    }

    /// The report for programs.
    var json: JSON {
        .object([
            .init("servers", .array(Listing(servers.map(Self.fields)).objects)),
            .init("topics", .array(Listing(topics.map(Self.fields)).objects)),
            .init("groups", .array(Listing(groups.map(Self.fields)).objects)),
        ])
    }

    private static func text(_ records: Double, _ bytes: Double) -> String {
        "\(HumanText.count(records)) records/s, \(HumanText.bytes(bytes))/s"
    }

    private static func fields(of server: Server) -> [Listing.Field] {
        [
            .text("server", server.stats.name), .rate("records_in", server.rates.recordsIn),
            .rate("records_out", server.rates.recordsOut), .rate("requests", server.requests),
            .rate("errors", server.failures), .time("produce_p99", server.produceTime),
            .time("sync_p99", server.syncTime), .count("connections", server.stats.connections),
            .share("cpu", server.processors),
            .bytes("memory", Int64(clamping: server.stats.memoryBytes)),
            .bytes("disk_free", Int64(clamping: server.stats.diskFreeBytes)),
        ]
    }

    private static func fields(of topic: Topic) -> [Listing.Field] {
        [
            .text("topic", topic.name), .rate("records_in", topic.rates.recordsIn),
            .size("bytes_in", topic.rates.bytesIn), .rate("records_out", topic.rates.recordsOut),
            .size("bytes_out", topic.rates.bytesOut), .time("latency", topic.rates.latency),
        ]
    }

    private static func fields(of group: Group) -> [Listing.Field] {
        [
            .text("group", group.name), .text("topic", group.topic),
            .rate("lag", Double(group.records)), .time("behind", group.age.seconds),
        ]
    }
}

extension TopReport.Rates {
    static func += (left: inout Self, right: Self) {
        left.recordsIn += right.recordsIn
        left.bytesIn += right.bytesIn
        left.recordsOut += right.recordsOut
        left.bytesOut += right.bytesOut
    }
}

extension Listing.Field {
    /// A count a second.
    fileprivate static func rate(_ name: String, _ value: Double) -> Self {
        Self(name: name, json: .decimal(value), text: HumanText.count(value), isNumber: true)
    }

    /// Bytes a second.
    fileprivate static func size(_ name: String, _ value: Double) -> Self {
        Self(name: name, json: .decimal(value), text: HumanText.bytes(value), isNumber: true)
    }

    /// Seconds, in JSON as milliseconds.
    fileprivate static func time(_ name: String, _ value: Double?) -> Self {
        Self(
            name: name, json: value.map { .decimal($0 * 1000) } ?? .null,
            text: value.map { HumanText.duration(.seconds($0)) } ?? "-", isNumber: true)
    }

    /// A share, in a table as a percentage.
    fileprivate static func share(_ name: String, _ value: Double) -> Self {
        Self(
            name: name, json: .decimal(value), text: "\(Int((value * 100).rounded())) %",
            isNumber: true)
    }
}
