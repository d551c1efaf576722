// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults
internal import LogAPI

/// Formats the plan and the outcome of a restore.
struct RestoreText {
    /// The outcomes, named as in JSON.
    enum State: String {
        case preview, restored
        case alreadyRestored = "already-restored"
        /// The cluster has stopped accepting the caller's credentials.
        case lockedOut = "credentials-replaced"
    }

    var cluster: String
    var state = State.alreadyRestored
    /// `nil` if the cluster was restored before.
    var plan: Cordwood_V1_RestoreClusterResponse?

    /// The topics that return, and the losses.
    var content: String {
        guard let plan else { return "" }
        let point = plan.point
        let head =
            "restore point \(point.number) of cluster \(cluster): "
            + "\(HumanText.time(point.timeMs)), \(HumanText.span(point.ageMs)) old"
        let topics = plan.topics.map { topic in
            let name = "\(topic.name) (\(HumanText.noun(Int(topic.partitions), "partition")))"
            let offsets = HumanText.noun(Int(topic.offsets), "offset")
            let lost = plan.missing.filter { $0.partition.isPartition(of: topic.name) }
                .reduce(0) { $0 &+ $1.offsets }
            guard lost == 0 else { return "\(name): incomplete, \(lost) of \(offsets) are missing" }
            return topic.hasTimeMs
                ? "\(name): returns with \(offsets), "
                    + (topic.timeMs > 0
                        ? "complete until \(HumanText.time(topic.timeMs))"
                        : "but its first upload was unfinished")
                : topic.offsets > 0
                    ? "\(name): returns with \(offsets) from before its uploads were stopped"
                    : "\(name): returns empty, because it was not uploaded"
        }
        return HumanText.lines(
            [head] + topics + plan.missing.map { "missing: " + Self.line(of: $0) } + [
                plan.deletedTopics.isEmpty
                    ? nil
                    : "empty topics of this cluster that are deleted: "
                        + HumanText.list(plan.deletedTopics),
                plan.lacksDefaults
                    ? "unknown: the topic defaults; topics keep all records until you set their "
                        + "cleanup.policy and retention" : nil,
                "lost: records and other changes after the point; their offsets are given again",
                "replaced: the users, access rules and schemas of this cluster",
            ])
    }

    private static func line(of missing: Cordwood_V1_MissingRecords) -> String {
        "\(missing.partition), offsets from \(missing.startOffset) and before \(missing.endOffset): "
            + Listing.printable(missing.reason)
    }

    func requireNoLoss() throws(Fault) {
        guard let missing = plan?.missing.first else { return }
        throw Fault(
            .dataLoss, "the restore point lacks records of \(Self.line(of: missing))",
            hint: "Put the objects back, restore another --point, or add --skip-missing.")
    }

    /// The last lines of the command.
    var conclusion: String {
        let number = plan?.point.number ?? 0
        return switch state {
        case .preview where plan?.missing.isEmpty == false:
            "\nNothing was changed. Put the objects back, or choose another --point. To restore this "
                + "point without the missing records:\n"
                + "  cordwood cluster restore \(cluster) --point \(number) --skip-missing --yes\n"
        case .preview:
            "\nNothing was changed. To restore this point:\n"
                + "  cordwood cluster restore \(cluster) --point \(number) --yes\n"
        case .alreadyRestored:
            "this cluster was already restored from cluster \(cluster)\n"
                + "Nothing was changed. Another point can only be restored into a new cluster.\n"
        case .restored:
            """
            restored point \(number) of cluster \(cluster)
            Replicas are being added; to wait for them: cordwood cluster status --wait
            The old cluster's objects stay. After a drill, stop this cluster, and release it at the \
            original: cordwood remote release --help

            """
        case .lockedOut:
            """
            The cluster no longer accepts these credentials, as expected at the end of the restore, \
            which replaces users and access rules.
            To confirm it, use credentials of the restored cluster: cordwood remote status

            """
        }
    }

    var json: JSON {
        let topics = (plan?.topics ?? []).map { topic in
            JSON.object([
                .init("name", .string(topic.name)),
                .init("partitions", .number(Int(topic.partitions))),
                .init("offsets", .number(topic.offsets)),
                .init("time", topic.hasTimeMs ? .string(HumanText.time(topic.timeMs)) : .null),
            ])
        }
        let missing = (plan?.missing ?? []).map { records in
            JSON.object([
                .init("partition", .string(records.partition)),
                .init("start_offset", .number(records.startOffset)),
                .init("end_offset", .number(records.endOffset)),
                .init("offsets", .number(records.offsets)),
                .init("reason", .string(records.reason)),
            ])
        }
        return .object([
            .init("cluster", .string(cluster)), .init("state", .string(state.rawValue)),
            .init("point", plan.map { RemoteText.json(of: $0.point) } ?? .null),
            .init("topics", .array(topics)), .init("missing", .array(missing)),
            .init("deleted_topics", .array((plan?.deletedTopics ?? []).map(JSON.string))),
        ])
    }
}

extension String {
    /// Whether this is the name of one of a topic's partitions.
    fileprivate func isPartition(of topic: String) -> Bool {
        hasPrefix(topic + "-") && UInt32(dropFirst(topic.count + 1)) != nil
    }
}
