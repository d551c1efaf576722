// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore

/// Writes and checks the identity object, which proves that a bucket belongs to this cluster.
///
/// The object's key contains a random number, the token. If the object is missing, there are two
/// cases.
///
/// If this server has seen the object at the same bucket location before, the bucket was emptied.
/// The server then writes a new object with a new token. Once the new token is committed, each
/// server stops uploading until it finds the new object in the bucket that it is configured with.
/// So the cluster never uses two buckets.
///
/// If this server has not seen the object at this location, the settings may be wrong, and an
/// operator must decide.
final class BucketIdentity {
    /// Whether the bucket had the identity object with a given token when it was checked.
    private enum CheckResult: Equatable {
        case found(token: UInt64)
        case missing(token: UInt64)
    }

    private let context: ControlContext
    /// Commits changes of the bucket to the metadata log.
    private let ownership: OwnershipProposals
    /// The result of the last check; `nil` before the first check.
    private var lastCheck: CheckResult?
    /// The number of checks that have found the identity object missing.
    private(set) var absenceCount = 0
    /// The bucket location at which this server last found the identity object, and that object's
    /// token.
    private var lastFound: BucketIdentityFile.TokenLocation?
    /// The content of the local `cluster.bucket` file, which remembers `lastFound` across restarts.
    private var savedFile: BucketIdentityFile?

    init(_ context: ControlContext, _ ownership: OwnershipProposals) {
        self.context = context
        self.ownership = ownership
        // Ignore a failed read. The server then treats an emptied bucket like wrong settings, and
        // waits for an operator, which is safe.
        savedFile = try? BucketIdentityFile.read(
            in: context.directory.path, on: context.directory.fileSystem)
        lastFound = savedFile?.lastFound
    }

    /// The random number in the key of the cluster's identity object; `nil` without a bucket.
    private var token: UInt64? { context.state.remote.token }

    /// Whether the configured bucket has the cluster's current identity object.
    var isFound: Bool { token.map { lastCheck == .found(token: $0) } ?? false }

    /// Saves the bucket's token, and where this server last saw it, in the local `cluster.bucket`
    /// file.
    func saveLocalFile() {
        guard token != nil || savedFile != nil else { return }
        let present = BucketIdentityFile(
            of: context.clusterID, context.state.remote, lastFound: lastFound)
        // Ignore a failed write: the next call tries again. If the disk has failed, other code that
        // writes to it reports the failure.
        guard present != savedFile, (try? present.write(in: context.directory)) != nil else {
            return
        }
        savedFile = present
    }

    /// Checks that the bucket has the identity object, and writes the object if the bucket is new
    /// or was emptied.
    func verifyOrCreate(then completion: @escaping Completion<Void>) {
        guard let token else { return createFirstIdentity(then: completion) }
        verify { [self] result in
            guard case .failure(let absence) = result, lastCheck == .missing(token: token),
                ownership.isSupported,
                lastFound == configuredLocation(of: token)
            else { return completion(result) }
            replaceToken(token) { [self] in
                guard case .success = $0 else { return completion(.failure(absence)) }
                context.log(.error, "the bucket had lost this cluster's identity; it has a new one")
                completion($0)
            }
        }
    }

    /// Fails unless the bucket has the cluster's identity object.
    func verify(then completion: @escaping Completion<Void>) {
        guard let token else { return completion(.failure(.noBucket)) }
        let cluster = context.clusterID
        context.withBucket { bucket throws(BucketError) -> BucketError? in
            do throws(BucketError) {
                try ClusterFolder(of: cluster, in: bucket).checkIdentity(token: token)
                return nil
            } catch  where error.reason == .bucket {
                return error
            }
        }
        .then { [self] absence, next throws(Fault) in
            guard token == self.token else { return verify(then: next) }
            if let absence {
                lastCheck = .missing(token: token)
                absenceCount += 1
                throw Fault(absence)
            }
            lastCheck = .found(token: token)
            lastFound = configuredLocation(of: token)
            saveLocalFile()
            next(.success(()))
        }
        .run(then: completion)
    }

    /// Writes an identity object with a new random token to the configured bucket.
    ///
    /// The method then commits that the new token replaces the token `old`.
    func replaceToken(_ old: UInt64, then completion: @escaping Completion<Void>) {
        let new = context.random.next()
        // Delay the deletion of unreferenced objects, because the bucket may only seem to be empty.
        // If a storage gateway has hidden the old objects temporarily, they reappear later.
        let hold = UInt32(clamping: context.settings.bucket?.retainedCount ?? 0)
        Steps { [self] next in writeIdentityObject(new, then: next) }
            .then { [ownership] _, next in
                ownership.commit(.renew(old: old, new: new, hold: hold), then: next)
            }
            .then { [self] _, next in verifyCommittedToken(proposed: new, then: next) }
            .run(then: completion)
    }

    /// Writes the identity object of the cluster's first bucket, and commits its token.
    private func createFirstIdentity(then completion: @escaping Completion<Void>) {
        let token = context.random.next()
        Steps { [self] next in writeIdentityObject(token, then: next) }
            .then { [ownership] _, next throws(Fault) in
                try ownership.gate.recordLevel(ClusterState.objectStorageLevel)
                ownership.proposals.propose(then: next) { _ in [ClusterEvent(.found(token: token))]
                }
            }
            .then { [self] _, next in verifyCommittedToken(proposed: token, then: next) }
            .run(then: completion)
    }

    /// Checks that the bucket has the identity object for the committed token.
    ///
    /// That token differs from `proposed` if another server's proposal has won.
    private func verifyCommittedToken(proposed: UInt64, then completion: @escaping Completion<Void>)
    {
        if token == proposed { lastFound = configuredLocation(of: proposed) }
        verify(then: completion)
    }

    /// Writes an identity object to the bucket, and reads it back.
    private func writeIdentityObject(_ token: UInt64, then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        context.withBucket { bucket throws(BucketError) in
            let folder = ClusterFolder(of: cluster, in: bucket)
            try folder.writeIdentity(token: token)
            try folder.checkIdentity(token: token)
        }
        .run(then: completion)
    }

    /// Pairs an identity token with the bucket location that is configured on this server.
    private func configuredLocation(of token: UInt64) -> BucketIdentityFile.TokenLocation {
        .init(token: token, location: context.settings.bucket?.location ?? "")
    }
}
