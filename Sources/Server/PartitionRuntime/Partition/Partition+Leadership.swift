// SPDX-License-Identifier: Apache-2.0

public import Faults
internal import Synchronization
internal import Threading

/// Called once with the outcome of a confirmation.
typealias LeadershipCallback = @Sendable (Result<Void, Fault>) -> Void

// A server that is cut off from the others leads for another moment, while they may have elected a
// new leader already. Answers that must not be outdated are confirmed first.
extension Partition {
    /// Confirms that this server leads the partition, and has published all records that were
    /// committed before the call.
    ///
    /// Asks a majority of the replicas, once for all calls at the same time. A server that has the
    /// only replica need not ask.
    ///
    /// - Parameter completion: Called once: on the calling thread if there is nobody to ask, else on
    ///   the log thread. Gets ``Faults/ErrorCode/notLeader`` if another server may lead.
    public func confirmLeadership(
        _ completion: @escaping @Sendable (Result<Void, Fault>) -> Void
    ) {
        guard shard.hasPeers else { return completion(.success(())) }
        let isFirst = published.withLock { published -> Bool? in
            guard !published.isSole else { return nil }
            published.unconfirmed.append(completion)
            return published.unconfirmed.count == 1
        }
        guard let isFirst else { return completion(.success(())) }
        guard isFirst else { return }
        if !shard.submit(.confirmLeadership(of: self)) {
            for callback in takeUnconfirmed() { callback(.failure(.stopping)) }
        }
    }

    /// Begins to confirm that this server leads the partition, like ``confirmLeadership(_:)``.
    ///
    /// Callers with several partitions begin all confirmations before they wait for the first.
    public func beginConfirmation() -> LeadershipConfirmation {
        let waiter = Waiter()
        confirmLeadership { waiter.wake($0) }
        return LeadershipConfirmation(partition: self, waiter: waiter)
    }

    /// Removes and returns the callers whose confirmation has not begun.
    func takeUnconfirmed() -> [LeadershipCallback] {
        published.withLock { published in
            defer { published.unconfirmed = [] }
            return published.unconfirmed
        }
    }
}

/// A confirmation of leadership that was begun.
public struct LeadershipConfirmation: Sendable {
    fileprivate let partition: Partition
    fileprivate let waiter: Waiter

    /// Waits for the outcome; called once.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` if another server may lead, or if there is no outcome
    ///   within 10 s.
    public func wait() async throws(Fault) {
        if let outcome = waiter.outcome { return try outcome.get() }
        try await waiter.wait(
            atMost: Partition.leadershipWaitMax,
            orFail: Fault(.notLeader, "\(partition.name) cannot reach its other replicas"))
    }
}

// MARK: - Consumers nearby

extension Partition {
    /// The other servers whose replicas keep up with this one; none unless it leads the partition.
    public var followersInSync: [UInt32] { published.withLock { $0.followers } }

    /// Whether consumers may read from this server although another one leads the partition.
    ///
    /// Not while the replica has no leader or lags behind it.
    public var isFollowingClosely: Bool { published.withLock { $0.isFollowingClosely } }

    func setFollowers(_ servers: [UInt32]) { set(\.followers, to: servers) }

    func setLagging(_ isLagging: Bool) { set(\.isLagging, to: isLagging) }

    func setSole(_ isSole: Bool) { published.withLock { $0.isSole = isSole } }
}
