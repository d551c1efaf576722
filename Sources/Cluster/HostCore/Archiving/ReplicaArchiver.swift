// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import Buckets
internal import Bytes
package import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
package import Replication

/// Uploads the logs that a host leads, the longest waiting first, and evicts from all its replicas.
///
/// The owner calls ``nextSteps()`` each turn, and ``end(_:_:)`` when a step has run.
package final class ReplicaArchiver {
    /// An upload whose step is running.
    private struct Running {
        let replica: Replica
        /// The round that waits for the upload.
        let round: UInt64?
    }

    private struct Failure {
        var text: String
        var time: Int64
        /// Whether the manifest is missing or damaged, so that the tail has to be written anew.
        var isLoss = false
    }

    /// The most uploads of a server; its threads enforce that for all shards together.
    package static let uploadsMax = 4
    /// The most segments that are evicted in a second for lack of space.
    private static let evictionsMax = 4
    /// The most failed uploads that a report names.
    private static let failuresMax = 3

    /// Whether the disk is low on space, so that local retention does not count.
    package var isShortOfSpace = false
    /// Milliseconds after a failed upload before the next one.
    package var retryPause: Int64 = 5000
    package var pageCount = Upload.pageCount
    var permit = ArchivePermit()
    let goals: ArchiveGoals

    private let node: ReplicaNode
    private let repairs: ReplicaRepairs
    private var bucket: (any Bucket)?
    private var random = SplitMix64(seed: 0)
    private var running: [GroupID: Running] = [:]
    private var failures: [GroupID: Failure] = [:]
    /// The groups that had an upload due at the last look, the most urgent one last.
    private var due: [GroupID] = []
    /// The groups whose last state is being committed, after which more may be due.
    private var committing: [GroupID] = []
    private var steps: [UploadStep] = []
    private var events: [(GroupID, ArchiveEvent)] = []

    init(_ node: ReplicaNode, repairs: ReplicaRepairs) {
        self.node = node
        self.repairs = repairs
        goals = ArchiveGoals(node)
    }

    /// Sets the bucket, and the seed of the objects' names, which is different for each start.
    package func configure(_ bucket: any Bucket, seed: UInt64) {
        (self.bucket, random) = (bucket, SplitMix64(seed: seed))
    }

    /// Whether the bucket has the cluster's identity, and no copy of the cluster uses it.
    package var ownsBucket: Bool { permit.cluster != nil }

    /// The reasons why records are not being uploaded.
    package var troubles: [String] {
        let own = failures.filter { node.replica(of: $0.key)?.isReady == true }
        return permit.failures + Set(own.values.map(\.text)).sorted().prefix(Self.failuresMax)
    }

    /// The bytes of closed segments that wait for their upload by a leader here.
    package var backlog: UInt64 {
        node.sortedReplicas.reduce(0) { $0 + ($1.isReady ? $1.log.uploadBacklog : 0) }
    }

    /// Removes and returns the events since the last call.
    package func takeEvents() -> [(GroupID, ArchiveEvent)] {
        guard !events.isEmpty else { return [] }
        defer { events = [] }
        return events
    }

    func remove(_ group: GroupID) {
        failures[group] = nil
        goals.remove(group)
    }

    /// Evicts a damaged store whose entries are all archived; returns whether it was one.
    package func evict(store path: String, of group: GroupID) -> Bool {
        guard permit.cluster != nil, let replica = node.replica(of: group) else { return false }
        return node.evict(throughStore: path, of: replica)
    }

    /// Evicts segments, and finds the uploads that are due; called once a second.
    func tend() {
        guard permit.cluster != nil else { return }
        let replicas = node.sortedReplicas.filter {
            $0.log.settings.archive.mode != .off || $0.log.archive != nil || goals.has($0.group)
        }
        for replica in replicas { node.evictExpired(of: replica) }
        for _ in 0..<(isShortOfSpace ? Self.evictionsMax : 0) where !node.evictOldest(of: replicas)
        {
            break
        }
        let needs = replicas.compactMap { replica in
            need(of: replica).map { (time: $0, group: replica.group) }
        }
        due = needs.sorted { ($0.time, $0.group) > ($1.time, $1.group) }.map(\.group)
    }

    /// The time since which a replica has entries to upload; `nil` if it has no upload due.
    private func need(of replica: Replica) -> Timestamp? {
        guard replica.isReady, running[replica.group] == nil,
            failures[replica.group].map({ node.now.milliseconds - $0.time >= retryPause }) ?? true
        else { return nil }
        return replica.log.uploadNeed ?? goals.round(awaiting: replica).map { _ in node.now.wall }
    }

    /// The steps to run now.
    package func nextSteps() -> [UploadStep] {
        let confirmed = goals.takeConfirmed()
        if !confirmed.isEmpty { due.insert(contentsOf: confirmed, at: 0) }
        committing.removeAll { group in
            guard node.replica(of: group)?.log.isArchiveSettled ?? true else { return false }
            due.insert(group, at: 0)
            return true
        }
        while running.count < Self.uploadsMax, let group = due.popLast() { begin(group) }
        guard !steps.isEmpty else { return [] }
        defer { steps = [] }
        return steps
    }

    private func begin(_ group: GroupID) {
        guard let bucket, let cluster = permit.cluster, let replica = node.replica(of: group),
            need(of: replica) != nil
        else { return }
        let round = goals.round(awaiting: replica)
        guard
            let plan = replica.log.planUpload(
                withTail: round != nil, distrustsTail: failures[group]?.isLoss ?? false,
                now: node.now.wall)
        else { return }
        running[group] = Running(replica: replica, round: round)
        let upload = Upload(
            plan, of: LogID(group), in: cluster, term: replica.raft.term.rawValue,
            seed: random.next(), pageCount: pageCount)
        steps.append(UploadStep(group: group, upload: upload, bucket: bucket))
    }

    /// Takes the outcome of a step.
    package func end(_ step: UploadStep, _ result: Result<Upload, Upload.Failure>) {
        guard let ended = running.removeValue(forKey: step.group) else {
            preconditionFailure("no upload of this group is running")
        }
        let (group, replica) = (step.group, ended.replica)
        guard node.replica(of: group) === replica, permit.cluster != nil else { return }
        switch result {
        case .failure(let failure): note(failure, of: group)
        case .success(let upload):
            guard let state = upload.result else {
                guard replica.isReady else { return events.append((group, .fenced)) }
                running[group] = ended
                return steps.append(UploadStep(group: group, upload: upload, bucket: step.bucket))
            }
            guard node.commit(state, of: upload.plan, to: replica) else {
                return events.append((group, .fenced))
            }
            if let round = ended.round, upload.plan.isWhole {
                goals.noteUpload(of: group, for: round)
            }
            if failures.removeValue(forKey: group) != nil { events.append((group, .resumed)) }
            events.append((group, .uploaded))
            if !committing.contains(group) { committing.append(group) }
        }
    }

    private func note(_ failure: Upload.Failure, of group: GroupID) {
        var noted = Failure(text: "", time: node.now.milliseconds)
        switch failure {
        case .remote(let error): (noted.text, noted.isLoss) = (error.description, error.isLoss)
        case .local(let error):
            noted.text = error.description
            if case .damaged(let damage) = error { repairs.suspect(group, store: damage.path) }
        }
        if failures[group]?.text != noted.text { events.append((group, .failed(noted.text))) }
        noted.isLoss = noted.isLoss || failures[group]?.isLoss == true
        failures[group] = noted
    }
}

extension LogID {
    package init(_ group: GroupID) { self.init(topic: group.topic, partition: group.partition) }

    package var group: GroupID { GroupID(topic: topic, partition: Int(partition)) }
}
