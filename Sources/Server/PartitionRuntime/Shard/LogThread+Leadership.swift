// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import RaftCore
internal import Replication

/// The callers of a replica that wait until its leadership is confirmed.
struct LeadershipConfirmations {
    private var callers: [ReadID: [LeadershipCallback]] = [:]
    private var lastID: UInt64 = 0

    /// Keeps callers until the read with the returned id is over.
    mutating func begin(for callers: [LeadershipCallback]) -> ReadID {
        lastID += 1
        self.callers[ReadID(lastID)] = callers
        return ReadID(lastID)
    }

    /// Removes and returns the callers of a read.
    mutating func end(_ id: ReadID) -> [LeadershipCallback] {
        callers.removeValue(forKey: id) ?? []
    }

    /// Removes and returns all callers.
    mutating func endAll() -> [LeadershipCallback] {
        defer { callers = [:] }
        return callers.values.flatMap(\.self)
    }
}

extension LogThread {
    /// Has a partition's group confirm its leader, for all callers that wait by now.
    mutating func confirmLeadership(of partition: Partition) {
        let callers = partition.takeUnconfirmed()
        guard let log = log(of: partition) else {
            let fault = absence(of: partition)
            for callback in callers { callback(.failure(fault)) }
            return
        }
        node.perform(.read(log.confirmations.begin(for: callers)), of: partition.group)
    }

    /// Notes which replicas of a partition keep up with its leader, for consumers that read from one
    /// nearby.
    func noteReaders(of log: PartitionReplica) {
        let raft = log.replica.raft
        log.partition.setFollowers(log.followerWatch.followers(of: raft))
        log.partition.setLagging(log.followerWatch.lags(raft, at: node.now.milliseconds))
    }
}
