// SPDX-License-Identifier: Apache-2.0

internal import Meters
internal import Records
internal import Traces

/// The spans of traced batches that were committed together.
///
///     request ─┬─ queue      until the log thread takes the batch
///              ├─ append     until the batch is written
///              ├─ sync       until this server's disk has it
///              └─ replicate  until the disks of enough other servers have it, meanwhile
struct AppendSpans {
    /// The most links of a span.
    private static let linksMax = 128

    private let topic: String
    private let partition: Int
    /// The servers that have acknowledged the batches; empty if no other had to.
    private let followers: [UInt32]
    private(set) var records: [SpanRecord] = []
    /// The last sync, and its first span.
    private var sync: (end: Moment, index: Int)?

    init(topic: String, partition: Int, followers: [UInt32]) {
        self.topic = topic
        self.partition = partition
        self.followers = followers
    }

    /// Adds the spans of a batch for a request that has produced it.
    mutating func add(_ appended: Appended, _ times: AppendWatch.Times, for request: TraceContext) {
        let start = times.start
        let arrived = start.arrived.sinceEpoch
        let attributes: [SpanRecord.Attribute] = [
            ("messaging.destination.name", .text(topic)),
            ("messaging.destination.partition.id", .text("\(partition)")),
            ("messaging.batch.message_count", .number(Int64(appended.recordCount))),
            ("messaging.cordwood.message.offset", .number(appended.baseOffset.rawValue)),
        ]
        func span(
            _ name: String, _ from: Moment, _ to: Moment, _ more: [SpanRecord.Attribute] = []
        ) -> SpanRecord {
            SpanRecord(
                name, request.child(), parent: request.span,
                start: arrived + (from - start.arrived),
                duration: to - from, attributes: attributes + more)
        }
        records.append(span("queue", start.arrived, start.taken))
        records.append(span("append", start.taken, start.written))
        if let synced = times.synced {
            // One sync serves many requests: the span of the first one links to the others.
            if let sync, synced - sync.end == 0 {
                if records[sync.index].links.count < Self.linksMax {
                    records[sync.index].links.append(request)
                }
            } else {
                sync = (synced, records.count)
            }
            records.append(span("sync", start.written, synced))
        }
        if !followers.isEmpty {
            let servers = SpanRecord.Value.list(followers.map { .number(Int64($0)) })
            records.append(
                span("replicate", start.written, times.committed, [("cordwood.servers", servers)]))
        }
    }
}
