// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Faults
internal import HostCore
internal import Replication

/// Decides whether this server may write to its bucket, and keeps its troubles with that.
///
/// It may once it has read the cluster's identity there, and while no other cluster uses the folder.
final class BucketWatch {
    /// The kinds of work that can fail.
    enum Work: CaseIterable {
        case identity, point, sweep, audit, restore
    }

    /// Milliseconds between two attempts to write or read the identity.
    private static let pause: Int64 = 3000

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let gate: FeatureGate
    private var verifiedToken: UInt64?
    private var nextAttempt = Int64.min
    private var failures: [Work: String] = [:]
    private var permit = ArchivePermit()

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ gate: FeatureGate
    ) {
        (self.context, self.proposals, self.metadata, self.gate) = (
            context, proposals, metadata, gate
        )
    }

    private var remote: RemoteState { context.state.remote }

    /// Whether the bucket is the cluster's.
    var isVerified: Bool { verifiedToken != nil && verifiedToken == remote.token }

    /// Throws unless the bucket is the cluster's.
    func requireVerified() throws(Fault) {
        guard context.settings.remote != nil else { throw .noBucket }
        try gate.require(
            ClusterState.objectStorageLevel, for: "object storage", else: .invalidArgument)
        guard !isVerified else { return }
        throw Fault(
            .unreachable, failures[.identity] ?? "the server has not reached its bucket yet")
    }

    /// Notes the outcome of some work; `nil` for a success.
    func note(_ failure: String?, of work: Work) {
        guard failure != failures[work] else { return }
        if let failure {
            context.log(.error, "cannot use the bucket", ["work": "\(work)", "reason": failure])
        } else {
            context.log(.notice, "the bucket is in use again", ["work": "\(work)"])
        }
        failures[work] = failure
        follow()
    }

    /// Notes an outcome; the loss of a controller says nothing about the bucket.
    func note<Value>(_ result: Result<Value, Fault>, of work: Work) {
        guard case .failure(let fault) = result else { return note(nil, of: work) }
        let isOwn = [.storageFailed, .dataLoss, .diskFull, .unsupportedFormat].contains(fault.code)
        if isOwn { note(fault.message, of: work) }
    }

    /// Tells the replicas what they may do, if that has changed.
    func follow() {
        var next = ArchivePermit()
        if isVerified, !remote.isDisputed { next.cluster = context.clusterID }
        next.failures = Work.allCases.compactMap { failures[$0] }
        if context.settings.remote == nil, remote.token != nil {
            next.failures = [
                "the cluster has a bucket, but remote.bucket is not set on this server"
            ]
        }
        guard next != permit else { return }
        permit = next
        context.command(.permitArchiving(next))
    }

    func keepUp() {
        if !metadata.isControlling { (failures[.point], failures[.sweep]) = (nil, nil) }
        follow()
        let now = context.now.milliseconds
        guard context.settings.remote != nil, !isVerified, now >= nextAttempt else { return }
        let finish: Completion<Void> = { [self] result in
            nextAttempt = context.now.milliseconds + Self.pause
            note(result, of: .identity)
            follow()
        }
        if let token = remote.token {
            nextAttempt = .max
            verify(token, then: finish)
        } else if metadata.isControlling, gate.level >= ClusterState.objectStorageLevel {
            nextAttempt = .max
            found(then: finish)
        }
    }

    private func verify(_ token: UInt64, then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        context.inBucket { bucket throws(BucketError) in
            try ClusterFolder(of: cluster, in: bucket).checkIdentity(token: token)
        } then: { [self] result in
            if case .success = result { verifiedToken = token }
            completion(result)
        }
    }

    /// Makes this server's bucket the cluster's.
    private func found(then completion: @escaping Completion<Void>) {
        let (cluster, token) = (context.clusterID, context.random.next())
        let written = step(of: completion) { [self] (_: Void) throws(Fault) in
            try gate.mark(ClusterState.objectStorageLevel)
            proposals.submit(
                { _ in [ClusterEvent(.found(token: token))] },
                then: step(of: completion) { [self] _ in
                    verify(remote.token ?? token, then: completion)
                })
        }
        context.inBucket(
            { bucket throws(BucketError) in
                try ClusterFolder(of: cluster, in: bucket).writeIdentity(token: token)
            }, then: written)
    }

    /// Continues if the cluster's folder has its identity, and no point of another cluster.
    ///
    /// Such a point is from a copy of this cluster, or from before this one was rolled back. The marker
    /// keeps that cluster from deleting the objects of this one.
    func checkFolder(then completion: @escaping Completion<Void>) {
        guard let token = remote.token else { return completion(.failure(.noBucket)) }
        let cluster = context.clusterID
        let listed = step(of: completion) { [self] (points: [PointName]) in
            // A state from before the listing may lack a point of the next controller.
            proposals.catchUp(
                then: step(of: completion) { [self] in
                    guard points.contains(where: remote.isForeign) else {
                        return completion(.success(()))
                    }
                    dispute(then: completion)
                })
        }
        context.inBucket(
            { bucket throws(BucketError) in
                let folder = ClusterFolder(of: cluster, in: bucket)
                try folder.checkIdentity(token: token)
                return try folder.points()
            }, then: listed)
    }

    private func dispute(then completion: @escaping Completion<Void>) {
        let (cluster, number) = (context.clusterID, remote.lastNumber)
        context.log(
            .error, "the bucket has a restore point of a copy of this cluster; uploads stop")
        let marked = step(of: completion) { [self] (_: Void) in
            proposals.submit(
                { $0.remote.lastNumber == number ? [ClusterEvent(.dispute)] : [] },
                then: step(of: completion) { _ throws(Fault) in throw .disputed })
        }
        context.inBucket(
            { bucket throws(BucketError) in
                try ClusterFolder(of: cluster, in: bucket).add(heir: cluster)
            }, then: marked)
    }
}

extension Fault {
    static let disputed = Fault(
        .invalidArgument, "the bucket has a restore point that this cluster has not written")
}
