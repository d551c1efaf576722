// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore

/// Writes and checks the object by which a cluster recognizes its bucket.
///
/// If the object is gone from the place where this server has seen it, the bucket was emptied, and the
/// server writes another one. Its new token makes all servers stop, and check their own buckets. So the
/// cluster never uses two buckets. In any other place the settings may be wrong, and an operator decides.
final class BucketIdentity {
    private let context: ControlContext
    private let log: OwnershipLog
    /// The token that the last check has found.
    private var foundToken: UInt64?
    /// The token that the last check has found to be missing.
    private var missingToken: UInt64?
    private var sighting: BucketMark.Sighting?
    /// The content of the file in the data directory.
    private var mark: BucketMark?

    init(_ context: ControlContext, _ log: OwnershipLog) {
        (self.context, self.log) = (context, log)
        // Without the file, an emptied bucket is taken for wrong settings, which loses nothing.
        mark = try? BucketMark.read(in: context.directory.path, on: context.directory.fileSystem)
        sighting = mark?.sighting
    }

    private var token: UInt64? { context.state.remote.token }

    /// Whether this server's bucket is the cluster's.
    var isFound: Bool { foundToken != nil && foundToken == token }

    /// Brings the file in the data directory up to date.
    func record() {
        guard token != nil || mark != nil else { return }
        let present = BucketMark(of: context.clusterID, context.state.remote, sighting: sighting)
        // The next call tries again, and the disk's other users report its failure.
        guard present != mark, (try? present.write(in: context.directory)) != nil else { return }
        mark = present
    }

    /// Checks the identity, and writes it if the bucket is new or was emptied.
    func establish(then completion: @escaping Completion<Void>) {
        guard let token else { return found(then: completion) }
        verify { [self] result in
            guard case .failure(let absence) = result, missingToken == token, log.isOpen,
                sighting == sighting(of: token)
            else { return completion(result) }
            renew(token) { [self] in
                guard case .success = $0 else { return completion(.failure(absence)) }
                context.log(.error, "the bucket had lost this cluster's identity; it has a new one")
                completion($0)
            }
        }
    }

    /// Continues if the bucket has the identity.
    func verify(then completion: @escaping Completion<Void>) {
        guard let token else { return completion(.failure(.noBucket)) }
        let cluster = context.clusterID
        let checked = step(of: completion) { [self] (absence: BucketError?) throws(Fault) in
            guard token == self.token else { return verify(then: completion) }
            if let absence {
                (foundToken, missingToken) = (nil, token)
                throw Fault(absence)
            }
            (foundToken, missingToken, sighting) = (token, nil, sighting(of: token))
            record()
            completion(.success(()))
        }
        context.inBucket(
            { bucket throws(BucketError) -> BucketError? in
                do throws(BucketError) {
                    try ClusterFolder(of: cluster, in: bucket).checkIdentity(token: token)
                    return nil
                } catch  where error.reason == .bucket {
                    return error
                }
            }, then: checked)
    }

    /// Makes this server's bucket the cluster's, in place of the one with a token.
    func renew(_ old: UInt64, then completion: @escaping Completion<Void>) {
        let new = context.random.next()
        // The old bucket may come back, if a gateway has only hidden it.
        let hold = UInt32(clamping: context.settings.remote?.count ?? 0)
        let committed = step(of: completion) { [self] (_: Void) in
            if token == new { sighting = sighting(of: new) }
            verify(then: completion)
        }
        write(
            new,
            then: step(of: completion) { [log] in
                log.commit(.renew(old: old, new: new, hold: hold), then: committed)
            })
    }

    /// Makes this server's bucket the first one of the cluster.
    private func found(then completion: @escaping Completion<Void>) {
        let token = context.random.next()
        let committed = step(of: completion) { [self] (_: [ClusterOutcome]) in
            if self.token == token { sighting = sighting(of: token) }
            verify(then: completion)
        }
        write(
            token,
            then: step(of: completion) { [log] () throws(Fault) in
                try log.gate.mark(ClusterState.objectStorageLevel)
                log.proposals.submit({ _ in [ClusterEvent(.found(token: token))] }, then: committed)
            })
    }

    /// Stores an identity, and reads it back.
    private func write(_ token: UInt64, then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        context.inBucket(
            { bucket throws(BucketError) in
                let folder = ClusterFolder(of: cluster, in: bucket)
                try folder.writeIdentity(token: token)
                try folder.checkIdentity(token: token)
            }, then: completion)
    }

    private func sighting(of token: UInt64) -> BucketMark.Sighting {
        .init(token: token, location: context.settings.remote?.location ?? "")
    }
}
