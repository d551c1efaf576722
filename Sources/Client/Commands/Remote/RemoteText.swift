// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient
internal import LogAPI

/// Formats the state of a cluster's bucket.
enum RemoteText {
    /// The most topics that `cordwood cluster status` names.
    private static let topicsMax = 10

    // MARK: Points

    static func line(of point: Cordwood_V1_RestorePoint) -> String {
        "newest restore point: \(point.number), \(HumanText.span(point.ageMs)) old, "
            + (point.oldestTimeMs > 0
                ? "loss window \(HumanText.span(point.lossWindowMs))"
                : "lacks partitions whose first upload is unfinished")
    }

    static func json(of point: Cordwood_V1_RestorePoint) -> JSON {
        .object([
            .init("number", .number(Int64(clamping: point.number))),
            .init("time", .string(HumanText.time(point.timeMs))),
            .init("oldest_time", .string(HumanText.time(point.oldestTimeMs))),
            .init("age_ms", .number(point.ageMs)),
            .init("loss_window_ms", .number(point.lossWindowMs)),
        ])
    }

    static func text(of clusters: [Cordwood_V1_StoredCluster]) -> String {
        clusters.map { stored in
            let heirs = stored.heirs.isEmpty ? "" : "; heirs: \(HumanText.list(stored.heirs))"
            let name = stored.name.isEmpty ? "" : "; name: \(stored.name)"
            let claim =
                stored.claimedBy.isEmpty ? "" : "; adopted or released by \(stored.claimedBy)"
            let rows = stored.points.map { point -> [Listing.Field] in
                [
                    .count("point", Int(clamping: point.number)),
                    .text("time", HumanText.time(point.timeMs)),
                    .text("age", HumanText.span(point.ageMs)),
                    .text(
                        "complete_until",
                        point.oldestTimeMs > 0 ? HumanText.time(point.oldestTimeMs) : "incomplete"),
                ]
            }
            return "cluster \(Listing.printable(stored.cluster))"
                + (stored.current ? " (this cluster)" : "")
                + ": \(HumanText.noun(Int(stored.pointCount), "restore point"))"
                + Listing.printable(name + heirs + claim) + "\n"
                + Listing(rows).table()
        }.joined(separator: "\n")
    }

    static func json(of stored: Cordwood_V1_StoredCluster) -> JSON {
        .object([
            .init("cluster", .string(stored.cluster)), .init("current", .bool(stored.current)),
            .init("point_count", .number(Int(stored.pointCount))),
            .init("points", .array(stored.points.map(json))),
            .init("heirs", .texts(stored.heirs)),
            .init("name", .text(stored.name.isEmpty ? nil : stored.name)),
            .init("claimed_by", .text(stored.claimedBy.isEmpty ? nil : stored.claimedBy)),
        ])
    }

    // MARK: Status

    /// The lines of `cordwood cluster status`.
    static func summary(of status: Cordwood_V1_RemoteStatus) -> String {
        HumanText.lines([
            newestPoint(of: status), note(on: status.topicsNotUploaded, atMost: topicsMax),
        ])
    }

    static func text(of status: Cordwood_V1_RemoteStatus) -> String {
        let ownership = status.ownsAncestors ? "adopted" : "not adopted"
        let facts = HumanText.lines([
            "cluster: \(status.cluster)", newestPoint(of: status),
            "restore points kept: \(status.pointCount)",
            dispute(of: status),
            status.heldPoints == 0
                ? nil
                : "nothing is deleted for "
                    + HumanText.noun(Int(clamping: status.heldPoints), "more restore point"),
            status.released.isEmpty
                ? nil : "released, and still kept: \(HumanText.list(status.released))",
            status.ancestors.isEmpty
                ? nil : "restored from: \(HumanText.list(status.ancestors)) (\(ownership))",
            status.hasRestore
                ? "restoring point \(status.restore.point) of cluster \(status.restore.cluster): "
                    + progress(of: status.restore) : nil,
            note(on: status.topicsNotUploaded, atMost: .max),
        ])
        return facts + "\n" + servers(of: status).table()
    }

    static func json(of status: Cordwood_V1_RemoteStatus) -> JSON {
        let restore = JSON.object([
            .init("cluster", .string(status.restore.cluster)),
            .init("point", .number(Int64(clamping: status.restore.point))),
            .init("built_partitions", .number(Int(status.restore.builtPartitions))),
            .init("partitions", .number(Int(status.restore.partitions))),
            .init(
                "obstacle",
                status.restore.obstacle.isEmpty ? .null : .string(status.restore.obstacle)),
        ])
        return .object([
            .init("cluster", .string(status.cluster)),
            .init("newest_point", status.hasNewestPoint ? json(of: status.newestPoint) : .null),
            .init("point_count", .number(Int(status.pointCount))),
            .init("disputed", .bool(status.disputed)),
            .init("ancestors", .texts(status.ancestors)),
            .init("owns_ancestors", .bool(status.ownsAncestors)),
            .init("taken_by", .text(status.takenBy.isEmpty ? nil : status.takenBy)),
            .init("held_points", .number(Int64(clamping: status.heldPoints))),
            .init("released", .texts(status.released)),
            .init("restore", status.hasRestore ? restore : .null),
            .init("servers", .array(servers(of: status).objects)),
            .init("topics_not_uploaded", .texts(status.topicsNotUploaded)),
        ])
    }

    static func progress(of restore: Cordwood_V1_RestoreProgress) -> String {
        "\(restore.builtPartitions) of \(HumanText.noun(Int(restore.partitions), "partition")) built"
            + (restore.obstacle.isEmpty ? "" : "; halted: \(Listing.printable(restore.obstacle))")
    }

    private static func dispute(of status: Cordwood_V1_RemoteStatus) -> String? {
        guard status.disputed else { return nil }
        let cause =
            status.takenBy.isEmpty
            ? "another cluster has written a restore point"
            : "cluster \(status.takenBy) has adopted or released this one"
        return "disputed: \(cause), and uploads have stopped"
    }

    private static func newestPoint(of status: Cordwood_V1_RemoteStatus) -> String {
        status.hasNewestPoint ? line(of: status.newestPoint) : "newest restore point: none"
    }

    private static func note(on topics: [String], atMost count: Int) -> String? {
        guard !topics.isEmpty else { return nil }
        let more = topics.count > count ? " and \(topics.count - count) more" : ""
        return "note: not uploaded to the bucket (see remote.storage.enable): "
            + HumanText.list(Array(topics.prefix(count))) + more
    }

    private static func servers(of status: Cordwood_V1_RemoteStatus) -> Listing {
        Listing(
            status.servers.map { server in
                [
                    .count("server", Int(server.server)),
                    .bytes("backlog_bytes", Int64(clamping: server.backlogBytes)),
                    Listing.Field(
                        name: "failures", json: .texts(server.failures),
                        text: server.failures.isEmpty
                            ? "-" : server.failures.joined(separator: "; "), isNumber: false),
                ]
            })
    }

    // MARK: Partitions

    /// The columns of a partition, in a topic of which some partition has an archive.
    static func fields(of tiers: Cordwood_V1_PartitionTiers?) -> [Listing.Field] {
        let found = tiers ?? .init()
        let fields: [Listing.Field] = [
            .count("local_start", Int(found.localStartOffset)),
            .count("tiered_end", Int(found.tieredEndOffset)),
            .count("uploaded_end", Int(found.uploadedEndOffset)),
            .bytes("remote_bytes", found.remoteBytes),
        ]
        guard tiers == nil else { return fields }
        return fields.map { Listing.Field(name: $0.name, json: .null, text: "-", isNumber: true) }
    }
}
