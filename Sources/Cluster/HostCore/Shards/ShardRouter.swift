// SPDX-License-Identifier: Apache-2.0

package import Replication

/// Divides a server's Raft groups, and the commands for them, among its log shards.
///
/// The first shard has the metadata log. The number of shards may change whenever the server
/// restarts.
package struct ShardRouter: Sendable {
    /// The numbers of shards that can be configured.
    package static let counts = 1...8

    /// The number of log shards.
    package let count: Int

    package init(count: Int) {
        precondition(Self.counts.contains(count), "a server with \(count) log shards")
        self.count = count
    }

    /// The shard of a Raft group; a topic's partitions are assigned to the shards round-robin.
    package func shard(of group: RaftGroupID) -> Int {
        Int((group.low &+ UInt64(group.partition)) % UInt64(count))
    }

    /// Groups items by shard, keeping their order; omits the shards without items.
    package func split<Item>(
        _ items: [Item], by group: (Item) -> RaftGroupID
    ) -> [(shard: Int, items: [Item])] {
        var parts = (0..<count).map { (shard: $0, items: [Item]()) }
        for item in items { parts[shard(of: group(item))].items.append(item) }
        return parts.filter { !$0.items.isEmpty }
    }

    package func split(_ folders: [ReplicaFolder]) -> [(shard: Int, items: [ReplicaFolder])] {
        split(folders) { RaftGroupID(topic: $0.topic, partition: $0.partition) }
    }

    package func split(_ command: HostCommand) -> [(shard: Int, command: HostCommand)] {
        switch command {
        case .setTarget(_, let group), .checkFiles(let group): [(shard(of: group), command)]
        case .runCompaction(let pass): [(shard(of: pass.group), command)]
        case .confirmTargets(let targets):
            split(targets, by: \.group).map { ($0, .confirmTargets($1)) }
        case .applyRetention(let expired):
            split(expired, by: \.group).map { ($0, .applyRetention($1)) }
        case .stopForRebuild(let permits):
            split(permits, by: \.group).map { ($0, .stopForRebuild($1)) }
        case .stopStalled(let groups): split(groups, by: \.self).map { ($0, .stopStalled($1)) }
        case .rebuild(let groups): split(groups, by: \.self).map { ($0, .rebuild($1)) }
        case .setLeaderPolicy, .refuseServers, .peerFound, .peerLost, .setCopyRate,
            .permitArchiving, .setArchiveLosses:
            (0..<count).map { ($0, command) }
        }
    }

    /// Splits a request into at least one part; a ``ResponseMerger`` merges the responses.
    package func split(_ request: HostRequest) -> [(shard: Int, request: HostRequest)] {
        switch request {
        case .transfer(let group, _): [(shard(of: group), request)]
        case .findDurableEvents: [(shard(of: .metadata), request)]
        case .restore(let orders):
            (0..<count).map { owner in
                (owner, .restore(orders.filter { shard(of: $0.group) == owner }))
            }
        case .permitStops(let groups, let server):
            (0..<count).map { owner in
                (owner, .permitStops(groups.filter { shard(of: $0) == owner }, on: server))
            }
        case .archive(let groups, let round):
            (0..<count).map { owner in
                (owner, .archive(groups.filter { shard(of: $0) == owner }, round: round))
            }
        case .listArchives(let groups):
            (0..<count).map { owner in
                (owner, .listArchives(groups.filter { shard(of: $0) == owner }))
            }
        case .mirror(let steps):
            steps.isEmpty ? [(0, request)] : split(steps, by: \.group).map { ($0, .mirror($1)) }
        case .flush, .listReplicas, .listLeaderships, .handOver: (0..<count).map { ($0, request) }
        }
    }
}
