// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Decides whether this server may write to its bucket, and tracks the failures of bucket
/// operations.
///
/// Writing has two conditions. The bucket must contain the cluster's identity object, which proves
/// that it is the right bucket. And no other cluster may have written to or claimed this cluster's
/// folder (key prefix) in the bucket.
final class BucketMonitor {
    /// The kinds of bucket operations whose failures are tracked separately.
    ///
    /// `point` is the creation of restore points, and `upkeep` is the work of
    /// `BucketFolderMaintenance`.
    enum OperationKind: CaseIterable {
        case identity, point, sweep, audit, restore, upkeep
    }

    /// The parts of the cluster state that describe the bucket and this cluster's folder in it.
    ///
    /// When they change, the bucket is checked again, and a new restore point may be requested.
    private struct FolderStatus: Equatable {
        /// The random number that identifies the cluster's bucket; `nil` without a bucket.
        var token: UInt64?
        /// Whether another cluster has written to or claimed this cluster's folder.
        var isDisputed: Bool
        /// The restore point from which this cluster was restored, if any.
        var origin: Ownership.Origin?
    }

    /// The longest time between two checks of the bucket, in milliseconds.
    private static let checkInterval: Int64 = 60_000
    /// The longest time from a failed check of the bucket to the next check, in milliseconds.
    private static let retryDelay: Int64 = 3000

    let identity: BucketIdentity
    private let context: ControlContext
    private let metadata: MetadataLog
    /// Tells which features the cluster's feature level allows.
    private let gate: FeatureGate
    private let disputeDetector: FolderDisputeDetector
    private let maintenance: BucketFolderMaintenance
    /// The token (random id) of the bucket in which this server last found that no other cluster
    /// uses this cluster's folder.
    private var checkedToken: UInt64?
    /// The folder's status at the last call of `updateUploadPermit()`, for detecting changes.
    private var lastStatus: FolderStatus?
    /// Whether a periodic check of the bucket is in progress.
    private var isChecking = false
    /// When the bucket is checked next, in milliseconds of the monotonic clock.
    private var nextCheck: Int64
    /// Whether a new restore point is due ahead of schedule.
    private var isPointRequested = false
    /// The current error message of each kind of operation that is failing.
    private var failures: [OperationKind: String] = [:]
    /// The last decision sent to this server's replicas on whether they may upload.
    private var permit = ArchivePermit()

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ gate: FeatureGate
    ) {
        self.context = context
        self.metadata = metadata
        self.gate = gate
        let ownership = OwnershipProposals(proposals: proposals, gate: gate)
        identity = BucketIdentity(context, ownership)
        disputeDetector = FolderDisputeDetector(context: context, ownership: ownership)
        maintenance = BucketFolderMaintenance(context, ownership)
        nextCheck = context.now.milliseconds
    }

    private var remote: RemoteState { context.state.remote }

    /// Whether the configured bucket has the cluster's identity object.
    var isVerified: Bool { identity.isFound }

    /// Whether the last check reached the bucket and found the cluster's identity object.
    var isInUse: Bool { isVerified && failures[.identity] == nil }

    /// Whether this server has checked the current bucket, and found that no other cluster uses
    /// this cluster's folder.
    private var isFolderChecked: Bool { checkedToken != nil && checkedToken == remote.token }

    /// Throws unless the configured bucket has the cluster's identity object.
    func requireVerified() throws(Fault) {
        guard context.settings.bucket != nil else { throw .noBucket }
        try gate.require(
            ClusterState.objectStorageLevel, for: "object storage", else: .invalidArgument)
        guard !isVerified else { return }
        throw Fault(
            .unreachable, failures[.identity] ?? "the server has not reached its bucket yet")
    }

    /// Returns whether a restore point was requested ahead of schedule, and clears the request.
    ///
    /// The request is made when the retained restore points may have become unusable.
    func takeRestorePointRequest() -> Bool { exchange(&isPointRequested, with: false) }

    /// Asserts that replicas may upload only if no other cluster uses this cluster's bucket folder.
    func checkInvariants() {
        guard permit.cluster != nil else { return }
        precondition(!remote.isDisputed, "uploads are permitted although the folder is disputed")
        precondition(isFolderChecked, "uploads are permitted although the folder was not inspected")
    }

    // MARK: Failures

    /// Records the outcome of an operation; `failure` is `nil` for a success.
    func recordOutcome(_ failure: String?, of work: OperationKind) {
        guard failure != failures[work] else { return }
        if let failure {
            context.log(.error, "cannot use the bucket", ["work": "\(work)", "reason": failure])
        } else {
            context.log(.notice, "the bucket is in use again", ["work": "\(work)"])
        }
        failures[work] = failure
        updateUploadPermit()
    }

    /// Whether the last operation of a kind has failed because of the bucket.
    func hasFailed(_ work: OperationKind) -> Bool { failures[work] != nil }

    /// Records the result of an operation, but ignores errors that the bucket did not cause, such
    /// as the loss of the controller.
    func recordOutcome<Value>(_ result: Result<Value, Fault>, of work: OperationKind) {
        guard case .failure(let fault) = result else { return recordOutcome(nil, of: work) }
        let isBucketError = [.storageFailed, .dataLoss, .diskFull, .unsupportedFormat]
            .contains(fault.code)
        if isBucketError { recordOutcome(fault.message, of: work) }
    }

    /// Decides again whether this server's replicas may upload.
    ///
    /// The replicas are told if the decision or the list of bucket failures has changed.
    func updateUploadPermit() {
        let present = FolderStatus(
            token: remote.token, isDisputed: remote.isDisputed, origin: remote.ownership.origin)
        if let last = exchange(&lastStatus, with: present), last != present {
            nextCheck = context.now.milliseconds
            isPointRequested = isPointRequested || last.token != nil
            if present.token == nil { failures = [:] }
        }
        var next = ArchivePermit()
        if isVerified, isFolderChecked, !remote.isDisputed { next.cluster = context.clusterID }
        for failure in OperationKind.allCases.compactMap({ failures[$0] })
        where !next.failures.contains(failure) {
            next.failures.append(failure)
        }
        next.supportsArchiveDeletion = gate.level >= ClusterState.lastCopyLevel
        next.isAbandoned = next.supportsArchiveDeletion && remote.token == nil
        if context.settings.bucket == nil, remote.token != nil {
            next.failures = [
                "the cluster has a bucket, but remote.bucket is not set on this server; set it, or "
                    + "give the bucket up with cordwood remote abandon"
            ]
        }
        guard next != permit else { return }
        permit = next
        context.tellReplicas(.permitArchiving(next))
    }

    // MARK: Checking the bucket

    /// Updates the replicas' permission to upload, and begins a check of the bucket if one is due.
    func tick() {
        if !metadata.isActiveController {
            for work in [OperationKind.point, .sweep, .upkeep] { failures[work] = nil }
        }
        updateUploadPermit()
        identity.saveLocalFile()
        let now = context.now.milliseconds
        guard let settings = context.settings.bucket, !isChecking, now >= nextCheck else { return }
        let mayCreateIdentity =
            metadata.isActiveController && gate.level >= ClusterState.objectStorageLevel
        guard remote.token != nil || mayCreateIdentity else { return }
        isChecking = true
        // Ticks are not exactly a second apart, so schedule the check a little early.
        nextCheck = now + min(Self.checkInterval, settings.interval) * 9 / 10
        Steps(identity.verifyOrCreate)
            .then { [self] _, next in checkForDisputeIfDue(then: next) }
            .run { [self] result in
                isChecking = false
                if case .failure(let fault) = result, fault != .disputed {
                    nextCheck = min(nextCheck, context.now.milliseconds + Self.retryDelay)
                }
                recordOutcome(result, of: .identity)
                updateUploadPermit()
            }
    }

    /// Checks whether another cluster uses this cluster's bucket folder, if that check is due.
    ///
    /// Normally the controller makes that check before each restore point. No restore points are
    /// made while a restore is running or the folder is disputed, so the check is then due here. It
    /// is also due on every server before that server's first upload.
    private func checkForDisputeIfDue(then completion: @escaping Completion<Void>) {
        recordOutcome(nil, of: .identity)
        let arePointsSuspended = remote.isDisputed || remote.restoration != nil
        let isDue =
            arePointsSuspended && metadata.isActiveController
            || !isFolderChecked && !remote.isDisputed
        isDue ? checkForDispute(then: completion) : completion(.success(()))
    }

    /// Checks that the cluster may write to its folder in the bucket.
    ///
    /// Fails if the bucket lacks the cluster's identity object. Also fails if another cluster has
    /// written to the folder or has claimed it.
    func checkFolder(then completion: @escaping Completion<Void>) {
        identity.verify { [self] result in
            guard case .failure = result else { return checkForDispute(then: completion) }
            if !isVerified { nextCheck = context.now.milliseconds }
            updateUploadPermit()
            completion(result)
        }
    }

    /// Allows uploads, or fails if another cluster uses this cluster's folder in the bucket.
    ///
    /// After a success, the controller also starts `BucketFolderMaintenance`.
    private func checkForDispute(then completion: @escaping Completion<Void>) {
        let token = remote.token
        Steps(disputeDetector.listRestorePoints)
            .map { [self] points in
                checkedToken = token
                updateUploadPermit()
                if metadata.isActiveController {
                    maintenance.run(after: points) { self.recordOutcome($0, of: .upkeep) }
                }
            }
            .run(then: completion)
    }
}

extension Fault {
    /// The error for a bucket folder that another cluster has written to or has claimed.
    static let disputed = Fault(
        .invalidArgument, "another cluster uses or claims this one's folder")
}
