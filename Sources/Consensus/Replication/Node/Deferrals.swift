// SPDX-License-Identifier: Apache-2.0

/// Decides when a node's leaders defer entries for their spare followers, and until when.
///
/// All groups share one ranking of the peers and one deadline. So they prefer the same peers, and
/// their deferred entries reach a peer in one message, which needs one sync there.
struct Deferrals {
    /// The longest delay of an entry, in milliseconds.
    private let delay: Int64
    /// All peers, the most preferred one first.
    private var peers: [UInt64] = []
    /// The time of the latest append to any group.
    private var lastAppend: Int64?
    /// Whether appends follow each other so closely that a batch would have several of them.
    private var isBusy = false
    /// The replicas with deferred entries.
    private var replicas: [Replica] = []
    /// The time at which the deferred entries are sent; `nil` while there are none.
    private(set) var deadline: Int64?

    init(delay: Int64) { self.delay = delay }

    // MARK: The ranking

    /// The ranking for the latest append; empty if its entries are not to be deferred.
    var ranking: [UInt64] { isBusy ? peers : [] }

    mutating func noteAppend(at now: Int64) {
        // The appends of one request have the same time, and share a message anyway.
        guard now != lastAppend else { return }
        isBusy = lastAppend.map { now - $0 <= delay } ?? false
        lastAppend = now
    }

    mutating func add(peer: UInt64) { peers.append(peer) }

    mutating func remove(peer: UInt64) { peers.removeAll { $0 == peer } }

    /// Ranks a peer first.
    mutating func prefer(peer: UInt64) {
        guard let rank = peers.firstIndex(of: peer) else { return }
        peers.remove(at: rank)
        peers.insert(peer, at: 0)
    }

    // MARK: The deadline

    /// Notes a replica that has begun to defer entries.
    mutating func add(_ replica: Replica, at now: Int64) {
        replicas.append(replica)
        if deadline == nil { deadline = now + delay }
    }

    mutating func removeAll(where isRemoved: (Replica) -> Bool) {
        replicas.removeAll(where: isRemoved)
    }

    /// Removes and returns the replicas with deferred entries, once the deadline has come.
    mutating func takeDue(at now: Int64) -> [Replica] {
        guard let due = deadline, due <= now else { return [] }
        deadline = nil
        return exchange(&replicas, with: [])
    }
}
