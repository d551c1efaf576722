// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import Buckets
internal import Bytes
package import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
package import Replication

/// Uploads the logs that a shard leads to the bucket, and replaces objects that the bucket has
/// lost.
///
/// The log that has waited longest is uploaded first. The shard's thread calls ``nextSteps()`` in
/// each iteration of its event loop, and ``end(_:_:)`` when a step has run.
package final class ReplicaArchiver {
    /// An upload whose step is running.
    private struct RunningUpload {
        let replica: Replica
        /// The id of the controller's attempt to create a restore point, if such an attempt waits
        /// for the upload.
        let round: UInt64?
        /// The log's lost objects, as the metadata log had recorded them when the upload began.
        let loss: ArchiveLoss?
    }

    private struct Failure {
        var text: String
        var time: Int64
    }

    /// The most concurrent uploads on a server; its thread pool enforces the limit across shards.
    package static let uploadsMax = 4
    /// The delay between two uploads of lost records by a follower, as a multiple of
    /// ``retryDelay``.
    private static let retryDelaysPerFollowerRepair: Int64 = 12
    /// The most upload failures that the server's report lists.
    private static let failuresMax = 3

    /// Milliseconds before a failed upload is retried.
    package var retryDelay: Int64 = 5000 { didSet { evictor.retryDelay = retryDelay } }
    /// The number of segment objects that one page of an archive manifest lists.
    package var rowsPerPage = Upload.rowsPerPage
    package let evictor: ReplicaEvictor
    /// The control plane's decision on whether this server may upload and evict.
    var permit = ArchivePermit() { didSet { evictor.bucket = ownsBucket ? bucket : nil } }
    /// The objects in the bucket that are known to be missing or damaged.
    var losses = KnownArchiveLosses() { didSet { applyLosses(after: oldValue) } }
    /// The uploads that the controller waits for while it creates a restore point.
    let restorePointUploads: RestorePointUploads
    let lastCopyGuard: LastCopyGuard

    private let node: ReplicaNode
    private let repairs: ReplicaRepairs
    private(set) var bucket: (any Bucket)?
    private var random = SplitMix64(seed: 0)
    private var running: [RaftGroupID: RunningUpload] = [:]
    private var failures: [RaftGroupID: Failure] = [:]
    /// The Raft groups whose archives are checked for lost objects before their next upload.
    private var groupsToInspect: Set<RaftGroupID> = []
    /// For each log with lost objects, the term in which its leader on this shard finished
    /// uploading the lost records again.
    private var repairTerms: [RaftGroupID: Term] = [:]
    /// For each log with lost objects, the time at which a follower on this shard last uploaded the
    /// lost records.
    private var followerRepairTimes: [RaftGroupID: Int64] = [:]
    /// The archives with suspected losses that have yet to be reported to the control plane.
    private var suspects: [SuspectArchive] = []
    /// The Raft groups whose logs had an upload due at the last tick, sorted by rising urgency.
    private var due: [RaftGroupID] = []
    /// The Raft groups that are committing the log entry that records a finished upload.
    ///
    /// Another upload may be due after that commit.
    private var committing: [RaftGroupID] = []
    /// The upload steps that the next call of ``nextSteps()`` returns.
    private var steps: [UploadStep] = []
    private var events: [(RaftGroupID, ArchiveEvent)] = []

    init(_ node: ReplicaNode, repairs: ReplicaRepairs) {
        self.node = node
        self.repairs = repairs
        restorePointUploads = RestorePointUploads(node)
        lastCopyGuard = LastCopyGuard(node)
        evictor = ReplicaEvictor(node, repairs: repairs)
    }

    /// Sets the bucket, and seeds the random part of the names of uploaded objects.
    ///
    /// The seed must be different each time the server starts.
    package func configure(_ bucket: any Bucket, seed: UInt64) {
        self.bucket = bucket
        random = SplitMix64(seed: seed)
        lastCopyGuard.isActive = true
    }

    /// Whether this server may write to the bucket.
    ///
    /// The bucket must have this cluster's identity token, and no copy of the cluster may be using
    /// the bucket.
    package var ownsBucket: Bool { permit.cluster != nil }

    /// The reasons why records are not being uploaded or evicted.
    package var failureReasons: [String] {
        let own = failures.filter {
            node.replica(of: $0.key)?.isReady == true || losses.byGroup[$0.key]?.keeper != nil
        }
        let texts = Set(own.values.map(\.text) + evictor.failureReasons)
        // If the server has no bucket, the control plane already reports a failure. Add a second
        // message if evicted records need the bucket.
        let lacksNeededBucket =
            bucket == nil && !permit.failures.isEmpty
            && node.sortedReplicas.contains(where: \.log.hasEvictedRecords)
        return permit.failures + (lacksNeededBucket ? [BucketReport.bucketNeeded] : [])
            + (losses.isIncomplete ? [BucketReport.checkPending] : [])
            + texts.sorted().prefix(Self.failuresMax)
    }

    /// The bytes of closed segments that the leaders on this host have yet to upload.
    package var backlog: UInt64 {
        node.sortedReplicas.reduce(0) { $0 + ($1.isReady ? $1.log.uploadBacklog : 0) }
    }

    /// Removes and returns the events since the last call.
    package func takeEvents() -> [(RaftGroupID, ArchiveEvent)] {
        guard !events.isEmpty else { return [] }
        defer { events = [] }
        return events
    }

    /// Removes and returns the archives that the control plane should check for lost objects.
    func takeSuspects() -> [SuspectArchive] {
        guard !suspects.isEmpty else { return [] }
        defer { suspects = [] }
        return suspects
    }

    func remove(_ group: RaftGroupID) {
        failures[group] = nil
        repairTerms[group] = nil
        followerRepairTimes[group] = nil
        groupsToInspect.remove(group)
        restorePointUploads.remove(group)
        evictor.remove(group)
        lastCopyGuard.remove(group)
    }

    // MARK: Lost objects

    /// Records that a replica has found a missing or damaged object.
    package func reportLoss(_ archive: SuspectArchive) {
        guard !suspects.contains(archive) else { return }
        suspects.append(archive)
        if node.replica(of: archive.group)?.isReady == true {
            groupsToInspect.insert(archive.group)
        }
    }

    /// Returns the checks of archived objects to run now.
    package func nextChecks() -> [ArchiveCheck] {
        guard let bucket, let cluster = permit.cluster else { return [] }
        return evictor.nextChecks() + lastCopyGuard.nextChecks(in: bucket, of: cluster)
    }

    /// Handles the result of a check of archived objects.
    package func end(_ check: ArchiveCheck, _ error: BucketError?) {
        switch check.subject {
        case .eviction: evictor.end(check, error)
        case .replicaRemoval: lastCopyGuard.end(check, error)
        }
        if error?.isLoss == true { reportLoss(SuspectArchive(check.group)) }
    }

    /// Passes the new list of lost objects to the evictor and the last-copy guard.
    ///
    /// If a log's lost objects have changed, the log's repair starts over.
    private func applyLosses(after earlier: KnownArchiveLosses) {
        evictor.losses = losses
        lastCopyGuard.losses = losses
        repairTerms = repairTerms.filter { losses.byGroup[$0.key] == earlier.byGroup[$0.key] }
        followerRepairTimes = followerRepairTimes.filter {
            losses.byGroup[$0.key] == earlier.byGroup[$0.key]
        }
    }

    /// The offsets that a follower must upload, because it has the last copy of their records.
    private func lostOffsetsToUpload(of replica: Replica) -> Range<Offset>? {
        guard !replica.isReady, let keeper = losses.byGroup[replica.group]?.keeper,
            keeper.server == replica.id.server,
            followerRepairTimes[replica.group].map({
                node.now.milliseconds - $0 >= Self.retryDelaysPerFollowerRepair * retryDelay
            }) ?? true
        else { return nil }
        return Offset(keeper.offsets.lowerBound)..<Offset(keeper.offsets.upperBound)
    }

    /// Whether a leader must look for lost objects in its archive, and upload their records again.
    private func needsRepair(_ replica: Replica) -> Bool {
        let group = replica.group
        let isRecorded = losses.byGroup[group] != nil && repairTerms[group] != replica.raft.term
        guard !replica.log.mayEndArchive else { return false }
        return (isRecorded || groupsToInspect.contains(group)) && replica.log.retainedArchive != nil
    }

    // MARK: Uploads

    /// Finds the evictions and the uploads that are due; called once a second.
    func tick() {
        guard permit.cluster != nil else { return }
        let replicas = node.sortedReplicas.filter {
            $0.log.settings.archive.mode != .off || $0.log.archive != nil
                || restorePointUploads.isRequested(for: $0.group)
                || losses.byGroup[$0.group] != nil
        }
        evictor.tick(replicas)
        let needs = replicas.compactMap { replica in
            uploadNeed(of: replica).map { (need: $0, group: replica.group) }
        }
        due = needs.sorted { ($0.need, $0.group) > ($1.need, $1.group) }.map(\.group)
    }

    /// How urgent the log's next upload is; `nil` if no upload is due.
    ///
    /// An upload that replaces lost objects is the most urgent.
    private func uploadNeed(of replica: Replica) -> UploadNeed? {
        guard running[replica.group] == nil,
            failures[replica.group].map({ node.now.milliseconds - $0.time >= retryDelay }) ?? true
        else { return nil }
        guard replica.isReady else {
            return lostOffsetsToUpload(of: replica).map { _ in .immediate }
        }
        guard !needsRepair(replica) else { return .immediate }
        return replica.log.uploadNeed ?? restorePointUploads.uploadNeed(of: replica)
    }

    /// Returns the upload steps to run now.
    package func nextSteps() -> [UploadStep] {
        let confirmed = restorePointUploads.takeConfirmedGroups()
        if !confirmed.isEmpty { due.insert(contentsOf: confirmed, at: 0) }
        committing.removeAll { group in
            guard node.replica(of: group)?.log.isArchiveSettled ?? true else { return false }
            due.insert(group, at: 0)
            return true
        }
        while running.count < Self.uploadsMax, let group = due.popLast() { beginUpload(of: group) }
        guard !steps.isEmpty else { return [] }
        defer { steps = [] }
        return steps
    }

    /// Plans the upload of a Raft group's log and queues its first step, if an upload is still due.
    private func beginUpload(of group: RaftGroupID) {
        guard let bucket, let cluster = permit.cluster, let replica = node.replica(of: group),
            uploadNeed(of: replica) != nil
        else { return }
        let round = restorePointUploads.round(awaiting: replica)
        let now = node.now.wall
        let plan: UploadPlan?
        var purpose = Upload.Purpose.newEntries
        if let offsets = lostOffsetsToUpload(of: replica) {
            plan = replica.log.planRescue(of: offsets, now: now)
            purpose = .followerRepair
        } else if needsRepair(replica), let state = replica.log.retainedArchive {
            plan = replica.log.planMending(withTail: replica.uploadsForRestorePoints, now: now)
            purpose = .repair(losses.inspection(of: group, state, in: cluster, now: now))
        } else {
            plan = replica.log.planUpload(withTail: round != nil, now: now)
        }
        guard let plan else { return }
        running[group] = RunningUpload(replica: replica, round: round, loss: losses.byGroup[group])
        let upload = Upload(
            plan, for: purpose, of: LogID(group), in: cluster, term: replica.raft.term.rawValue,
            seed: random.next(), rowsPerPage: rowsPerPage)
        steps.append(UploadStep(group: group, upload: upload, bucket: bucket))
    }

    /// Handles the result of an upload step.
    package func end(_ step: UploadStep, _ result: Result<Upload, Upload.Failure>) {
        guard let ended = running.removeValue(forKey: step.group) else {
            preconditionFailure("no upload of this group is running")
        }
        let group = step.group
        let replica = ended.replica
        guard node.replica(of: group) === replica, permit.cluster != nil else { return }
        switch result {
        case .failure(let failure): recordFailure(failure, of: group)
        case .success(let upload): continueUpload(upload, ended, in: step.bucket)
        }
    }

    /// Continues an upload after a successful step.
    ///
    /// It queues the next step, or appends the log entry that records the finished upload.
    private func continueUpload(_ upload: Upload, _ ended: RunningUpload, in bucket: any Bucket) {
        let group = ended.replica.group
        let replica = ended.replica
        guard replica.isReady || upload.isFollowerRepair else {
            return events.append((group, .fenced))
        }
        switch upload.progress {
        case .running:
            running[group] = ended
            steps.append(UploadStep(group: group, upload: upload, bucket: bucket))
        case .unchanged: recordSuccess(of: upload, ended)
        case .done(let state):
            guard node.commit(state, of: upload.plan, to: replica) else {
                return events.append((group, .fenced))
            }
            recordSuccess(of: upload, ended)
            events.append((group, .uploaded))
        }
    }

    private func recordSuccess(of upload: Upload, _ ended: RunningUpload) {
        let group = ended.replica.group
        if let round = ended.round, upload.plan.isWhole {
            restorePointUploads.recordUpload(of: group, for: round)
        }
        if case .repair = upload.purpose, !upload.isPartial {
            groupsToInspect.remove(group)
            if let loss = ended.loss, loss == losses.byGroup[group] {
                repairTerms[group] = ended.replica.raft.term
            }
        }
        if upload.isFollowerRepair {
            followerRepairTimes[group] = node.now.milliseconds
            reportLoss(SuspectArchive(group))
        }
        if failures.removeValue(forKey: group) != nil { events.append((group, .resumed)) }
        if !committing.contains(group) { committing.append(group) }
    }

    private func recordFailure(_ failure: Upload.Failure, of group: RaftGroupID) {
        let text: String
        switch failure {
        case .bucket(let error):
            text = error.description
            if error.isLoss { reportLoss(SuspectArchive(group)) }
        case .local(let error):
            text = error.description
            if case .damaged(let damage) = error {
                repairs.reportDamage(in: group, segmentPath: damage.path)
            }
        }
        if failures[group]?.text != text { events.append((group, .failed(text))) }
        failures[group] = Failure(text: text, time: node.now.milliseconds)
    }
}

extension LogID {
    package init(_ group: RaftGroupID) { self.init(topic: group.topic, partition: group.partition) }

    package var group: RaftGroupID { RaftGroupID(topic: topic, partition: Int(partition)) }
}
