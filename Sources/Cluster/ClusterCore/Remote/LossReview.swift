// SPDX-License-Identifier: Apache-2.0

/// The problems for the missing and damaged objects that the metadata log has recorded.
///
/// It advises a deletion only of records that are on no disk. So each replica must have responded,
/// unless its server is being removed.
struct LossReview {
    /// The most logs that get a problem of their own.
    private static let namedMax = 10
    private static let putBack =
        "Put the object back from a version or a copy of the bucket, or make it readable again"

    let cluster: ClusterState

    var problems: [ClusterProblem] {
        let losses = cluster.remote.losses.filter { cluster.name(of: $0.log) != nil }
        let ordered =
            losses.filter { $0.unreadable != nil } + losses.filter { $0.unreadable == nil }
        var problems = ordered.prefix(Self.namedMax).map(problem)
        if losses.count > problems.count {
            problems.append(
                Self.problem(
                    "\(ClusterSurvey.partitions(losses.count - problems.count)) more",
                    remedy: "`cordwood remote verify` lists all of them."))
        }
        return problems
    }

    private func problem(_ loss: ArchiveLoss) -> ClusterProblem {
        Self.problem(
            "\(cluster.name(of: loss.log) ?? ""): \(loss.consequence): \(loss.reason)",
            remedy: remedy(for: loss), servers: loss.keeper.map { [$0.server] } ?? [])
    }

    private func remedy(for loss: ArchiveLoss) -> String {
        guard let end = loss.unreadable?.upperBound, loss.keeper == nil else {
            return "Wait for the upload, and find out what has deleted or changed the object, such "
                + "as a lifecycle rule."
        }
        guard !loss.silentServers.isEmpty else {
            return "\(Self.putBack). Otherwise \(givingUp(loss, before: end))"
        }
        // The removal of a server waits for this loss, so the advice must go on from there.
        let isRemoving = loss.silentServers.allSatisfy { cluster.server($0)?.mode == .draining }
        return "\(Self.putBack), or start \(ClusterSurvey.list(loss.silentServers)), whose disk "
            + "may have the records. If that disk is lost for good, "
            + (isRemoving ? givingUp(loss, before: end) : "remove the server.")
    }

    /// The advice to save the readable records before an offset, and to delete the others.
    private func givingUp(_ loss: ArchiveLoss, before end: Int64) -> String {
        let topic = cluster.topic(id: loss.log.topic)?.name ?? ""
        return "export the readable records before offset \(end) with "
            + "`cordwood consume \(topic) -p \(loss.log.partition) --to \(end) -o jsonl`, which "
            + "stops at each lost object and continues behind it with --from. Then give up all "
            + "records before that offset: "
            + "cordwood topic trim \(topic) -p \(loss.log.partition) --before \(end)"
    }

    static func problem(_ text: String, remedy: String, servers: [UInt32] = []) -> ClusterProblem {
        ClusterProblem(
            "bucket-object-lost", like: .replicasFailed,
            "an object in the bucket is missing or damaged; \(text)", remedy: remedy,
            servers: servers)
    }
}

extension ArchiveLoss {
    /// The effect on the log's records, for people.
    package var consequence: String {
        guard let unreadable else { return "its records are being uploaded again from the disks" }
        return
            "offsets from \(unreadable.lowerBound) and before \(unreadable.upperBound) cannot be read"
    }
}

extension ClusterState {
    /// The name of a log for people; `nil` if its topic is deleted.
    package func name(of log: LogID) -> String? {
        if let topic = topic(id: log.topic) { return "\(topic.name)-\(log.partition)" }
        return log == .standaloneGroups ? "the log of consumer groups" : nil
    }
}
