// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient

/// Formats groups, their members and their offsets as rows.
enum GroupRows {
    static func fields(of group: ConsumerGroup) -> [Listing.Field] {
        [
            .text("group", group.name), .text("state", group.state.rawValue),
            .count("members", group.memberCount),
            .text("protocol_type", group.protocolType.isEmpty ? nil : group.protocolType),
            .text("coordinator", group.coordinator.nodeID),
            .hidden("coordinator_address", .string(group.coordinator.address)),
            .text("type", group.type),
        ]
    }

    static func fields(of member: GroupMember) -> [Listing.Field] {
        var details: [Listing.Field] = [
            partitions("target_assignment", member.targetAssignment),
            number("epoch", member.epoch.map(Int64.init)), .text("type", member.type),
        ]
        // The table of a classic group or a share group does not need these columns.
        if member.epoch == nil || member.type == "share" {
            details = details.map { .hidden($0.name, $0.json) }
        }
        return [
            .text("member", member.id), .text("instance", member.instanceID),
            .text("client", member.clientID), .text("host", member.clientHost),
            partitions("assignment", member.assignment),
        ] + details
    }

    /// Sorted partitions by topic, such as `a:0,2 b:1`; a dash for none.
    static func text(of partitions: [GroupPartition]) -> String {
        var topics: [(name: String, numbers: [String])] = []
        for entry in partitions {
            if topics.last?.name != entry.topic { topics.append((entry.topic, [])) }
            topics[topics.count - 1].numbers.append("\(entry.partition)")
        }
        if topics.isEmpty { return "-" }
        return topics.map { "\($0.name):\($0.numbers.joined(separator: ","))" }
            .joined(separator: " ")
    }

    private static func partitions(_ name: String, _ list: [GroupPartition]?) -> Listing.Field {
        let objects = list?.map { entry in
            JSON.object([
                .init("topic", .string(entry.topic)), .init("partition", .number(entry.partition)),
            ])
        }
        return Listing.Field(
            name: name, json: objects.map(JSON.array) ?? .null, text: text(of: list ?? []),
            isNumber: false)
    }

    static func fields(of offset: GroupOffset) -> [Listing.Field] {
        var fields: [Listing.Field] = [
            .text("topic", offset.topic), .count("partition", offset.partition),
            number("committed", offset.committedOffset?.rawValue),
            .hidden("start", number(offset.logStartOffset?.rawValue)),
            number("end", offset.highWatermark?.rawValue),
            number("lag_records", offset.lag.map(Int64.init)),
            seconds("lag_seconds", offset.lagTime), .text("member", offset.memberID),
            .hidden("metadata", .string(offset.metadata)),
            .hidden("commit_time", .text(offset.commitTime?.text)),
        ]
        guard let share = offset.share else { return fields }
        // JSON keeps these fields, so that scripts can read all types of group alike.
        for index in fields.indices where ["committed", "member"].contains(fields[index].name) {
            fields[index].text = nil
        }
        fields.insert(number("start_offset", offset.committedOffset?.rawValue), at: 2)
        return fields + [
            number("in_flight", share.inFlight), number("rejected", share.rejected),
            number("exhausted", share.exhausted), number("dead_letters", share.deadLetters),
            number("pending_dead_letters", share.pendingDeadLetters),
        ]
    }

    /// The totals of a group in a list; dashes or nulls for those that are unknown.
    static func fields(of totals: GroupTotals?, withShares: Bool) -> [Listing.Field] {
        let lag = totals.flatMap { $0.lag.unknownCount == 0 ? $0.lag : nil }
        let shares = [
            number("in_flight", totals?.inFlight), number("dead_letters", totals?.deadLetters),
        ]
        return [number("lag_records", lag.map { Int64($0.records) })] + (withShares ? shares : [])
            + [seconds("lag_seconds", lag?.time)]
    }

    static func fields(of reset: OffsetReset) -> [Listing.Field] {
        [
            .text("topic", reset.topic), .count("partition", reset.partition),
            number("before", reset.before?.rawValue), number("after", reset.after.rawValue),
        ]
    }

    /// A number; a dash or null if it is unknown.
    static func number(_ name: String, _ value: Int64?) -> Listing.Field {
        Listing.Field(
            name: name, json: number(value), text: value.map { "\($0)" } ?? "-", isNumber: true)
    }

    /// A duration in seconds, with one decimal below 100 s; a dash or null if it is unknown.
    static func seconds(_ name: String, _ value: Duration?) -> Listing.Field {
        let text = value.map { value in
            let tenths = Int64((value.seconds * 10).rounded())
            return tenths < 1000 ? "\(tenths / 10).\(tenths % 10)" : "\((tenths + 5) / 10)"
        }
        return Listing.Field(
            name: name, json: value.map { .decimal($0.seconds) } ?? .null, text: text ?? "-",
            isNumber: true)
    }

    private static func number(_ value: Int64?) -> JSON { value.map(JSON.number) ?? .null }
}

/// The figures of a group that a list shows.
struct GroupTotals {
    let lag: GroupLag
    /// The counts of a share group; `nil` for other groups.
    let inFlight: Int64?
    let deadLetters: Int64?

    init(_ description: GroupDescription) {
        let shares = description.group.isShare ? description.offsets.compactMap(\.share) : nil
        lag = GroupLag(description)
        inFlight = shares?.map(\.inFlight).reduce(0, &+)
        deadLetters = shares?.map(\.deadLetters).reduce(0, &+)
    }
}

/// The lag of a group over all its partitions.
struct GroupLag: Equatable {
    let group: String
    let state: String
    let partitionCount: Int
    /// The number of records left to consume.
    private(set) var records = 0
    /// The age of the oldest of these records; `nil` if it is unknown for every partition.
    private(set) var time: Duration?
    /// Partitions with an unknown lag: without a leader, or deleted.
    private(set) var unknownCount = 0

    init(_ description: GroupDescription) {
        group = description.group.name
        state = description.group.state.rawValue
        partitionCount = description.offsets.count
        for offset in description.offsets {
            if let lag = offset.lag {
                records += lag
            } else {
                unknownCount += 1
            }
            if let lagTime = offset.lagTime { time = max(time ?? .zero, lagTime) }
        }
        if description.offsets.isEmpty { time = .zero }
    }

    var fields: [Listing.Field] {
        [
            .text("group", group), .text("state", state), .count("partitions", partitionCount),
            .count("lag_records", records), GroupRows.seconds("lag_seconds", time),
            .exceptionalCount("unknown_partitions", unknownCount),
        ]
    }

    /// The lag as a sentence.
    var text: String {
        var text = "total: \(HumanText.noun(records, "record"))"
        // Without records left to consume, the group is not behind.
        if let time, records > 0 { text += ", the oldest \(HumanText.duration(time)) old" }
        if unknownCount > 0 {
            text += "; lag unknown for \(HumanText.noun(unknownCount, "partition"))"
        }
        return text
    }
}
