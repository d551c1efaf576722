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
/// Writing is allowed while the bucket has the cluster's identity object, and no other cluster
/// writes to this cluster's folder in the bucket or has claimed that folder.
final class BucketMonitor {
    /// The kinds of bucket operations whose failures are tracked separately.
    enum Work: CaseIterable {
        case identity, point, sweep, audit, restore, upkeep
    }

    /// The parts of the cluster state whose change triggers a check of the bucket and a new restore
    /// point.
    private struct FolderStatus: Equatable {
        var token: UInt64?
        var isDisputed: Bool
        var origin: Ownership.Origin?
    }

    /// The longest time between two checks of the bucket, in milliseconds.
    private static let checkInterval: Int64 = 60_000
    /// The longest time from a failed check of the bucket to the next check, in milliseconds.
    private static let retryPause: Int64 = 3000

    let identity: BucketIdentity
    private let context: ControlContext
    private let metadata: MetadataLog
    private let gate: FeatureGate
    private let inspector: FolderInspector
    private let maintenance: FolderMaintenance
    /// The bucket's identity token at the last inspection that found no other cluster using this
    /// cluster's folder.
    private var inspectedToken: UInt64?
    private var lastStatus: FolderStatus?
    private var isChecking = false
    /// When the bucket is checked next, in milliseconds of the monotonic clock.
    private var nextCheck: Int64
    /// Whether a new restore point is due ahead of schedule.
    private var isPointRequested = false
    /// The current error message of each kind of operation that is failing.
    private var failures: [Work: String] = [:]
    /// The last decision sent to this server's replicas on whether they may upload.
    private var permit = ArchivePermit()

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ gate: FeatureGate
    ) {
        self.context = context
        self.metadata = metadata
        self.gate = gate
        let log = OwnershipProposals(proposals: proposals, gate: gate)
        identity = BucketIdentity(context, log)
        inspector = FolderInspector(context: context, log: log)
        maintenance = FolderMaintenance(context, log)
        nextCheck = context.now.milliseconds
    }

    private var remote: RemoteState { context.state.remote }

    /// Whether the configured bucket has the cluster's identity object.
    var isVerified: Bool { identity.isFound }

    /// Whether the last check reached the bucket and found the cluster's identity object.
    var isInUse: Bool { isVerified && failures[.identity] == nil }

    private var isInspected: Bool { inspectedToken != nil && inspectedToken == remote.token }

    /// Throws unless the configured bucket has the cluster's identity object.
    func requireVerified() throws(Fault) {
        guard context.settings.remote != nil else { throw .noBucket }
        try gate.require(
            ClusterState.objectStorageLevel, for: "object storage", else: .invalidArgument)
        guard !isVerified else { return }
        throw Fault(
            .unreachable, failures[.identity] ?? "the server has not reached its bucket yet")
    }

    /// Returns whether a new restore point is due because the retained restore points may have
    /// become unusable, and clears that request.
    func takePointRequest() -> Bool { exchange(&isPointRequested, with: false) }

    /// Checks that the replicas are allowed to upload only after an inspection has found no other
    /// cluster using this cluster's folder in the bucket.
    func checkInvariants() {
        guard permit.cluster != nil else { return }
        precondition(!remote.isDisputed, "uploads are permitted although the folder is disputed")
        precondition(isInspected, "uploads are permitted although the folder was not inspected")
    }

    // MARK: Failures

    /// Records the outcome of an operation; `failure` is `nil` for a success.
    func recordOutcome(_ failure: String?, of work: Work) {
        guard failure != failures[work] else { return }
        if let failure {
            context.log(.error, "cannot use the bucket", ["work": "\(work)", "reason": failure])
        } else {
            context.log(.notice, "the bucket is in use again", ["work": "\(work)"])
        }
        failures[work] = failure
        follow()
    }

    /// Records the result of an operation, but ignores errors that the bucket did not cause, such
    /// as the loss of the controller.
    func recordOutcome<Value>(_ result: Result<Value, Fault>, of work: Work) {
        guard case .failure(let fault) = result else { return recordOutcome(nil, of: work) }
        let isOwn = [.storageFailed, .dataLoss, .diskFull, .unsupportedFormat].contains(fault.code)
        if isOwn { recordOutcome(fault.message, of: work) }
    }

    /// Decides again whether this server's replicas may upload, and tells them if the decision or
    /// the list of failures has changed.
    func follow() {
        let present = FolderStatus(
            token: remote.token, isDisputed: remote.isDisputed, origin: remote.ownership.origin)
        if let last = exchange(&lastStatus, with: present), last != present {
            nextCheck = context.now.milliseconds
            isPointRequested = isPointRequested || last.token != nil
            if present.token == nil { failures = [:] }
        }
        var next = ArchivePermit()
        if isVerified, isInspected, !remote.isDisputed { next.cluster = context.clusterID }
        for failure in Work.allCases.compactMap({ failures[$0] })
        where !next.failures.contains(failure) {
            next.failures.append(failure)
        }
        next.knowsArchiveNotes = gate.level >= ClusterState.lastCopyLevel
        next.isAbandoned = next.knowsArchiveNotes && remote.token == nil
        if context.settings.remote == nil, remote.token != nil {
            next.failures = [
                "the cluster has a bucket, but remote.bucket is not set on this server; set it, or "
                    + "give the bucket up with cordwood remote abandon"
            ]
        }
        guard next != permit else { return }
        permit = next
        context.command(.permitArchiving(next))
    }

    // MARK: Checking the bucket

    func tick() {
        if !metadata.isControlling {
            for work in [Work.point, .sweep, .upkeep] { failures[work] = nil }
        }
        follow()
        identity.record()
        let now = context.now.milliseconds
        guard let settings = context.settings.remote, !isChecking, now >= nextCheck else { return }
        let mayFound = metadata.isControlling && gate.level >= ClusterState.objectStorageLevel
        guard remote.token != nil || mayFound else { return }
        // Ticks are not exactly a second apart, so schedule the check a little early.
        isChecking = true
        nextCheck = now + min(Self.checkInterval, settings.interval) * 9 / 10
        Steps(identity.establish)
            .then { [self] _, next in inspectIfDue(then: next) }
            .run { [self] result in
                isChecking = false
                if case .failure(let fault) = result, fault != .disputed {
                    nextCheck = min(nextCheck, context.now.milliseconds + Self.retryPause)
                }
                recordOutcome(result, of: .identity)
                follow()
            }
    }

    /// Checks whether another cluster uses this cluster's folder in the bucket, if such a check is
    /// due.
    ///
    /// The check normally runs before each restore point. It is also due before this server's first
    /// upload, and on the controller while a restore or a dispute over the folder suspends restore
    /// points.
    private func inspectIfDue(then completion: @escaping Completion<Void>) {
        recordOutcome(nil, of: .identity)
        let lacksRounds = remote.isDisputed || remote.restoration != nil
        let isDue = lacksRounds && metadata.isControlling || !isInspected && !remote.isDisputed
        isDue ? inspect(then: completion) : completion(.success(()))
    }

    /// Succeeds if the bucket has the cluster's identity object, and no other cluster writes to
    /// this cluster's folder or has claimed it.
    func checkFolder(then completion: @escaping Completion<Void>) {
        identity.verify { [self] result in
            guard case .failure = result else { return inspect(then: completion) }
            if !isVerified { nextCheck = context.now.milliseconds }
            follow()
            completion(result)
        }
    }

    /// Fails if another cluster uses this cluster's folder in the bucket; otherwise allows uploads
    /// and, on the controller, starts the folder maintenance.
    private func inspect(then completion: @escaping Completion<Void>) {
        let token = remote.token
        Steps(inspector.inspect)
            .map { [self] points in
                inspectedToken = token
                follow()
                if metadata.isControlling {
                    maintenance.run(after: points) { self.recordOutcome($0, of: .upkeep) }
                }
            }
            .run(then: completion)
    }
}

extension Fault {
    static let disputed = Fault(
        .invalidArgument, "another cluster uses or claims this one's folder")
}
