// SPDX-License-Identifier: Apache-2.0

internal import NIOCore

/// The numbers of a server's threads: as configured, or else by the cores that it may use.
struct ThreadCounts: Equatable {
    let eventLoops: Int
    let shards: Int

    init(_ settings: Settings, coreCount: Int = System.coreCount) {
        let half = coreCount / 2
        eventLoops = settings.listen.threads > 0 ? settings.listen.threads : min(max(2, half), 16)
        shards = settings.disk.shardCount > 0 ? settings.disk.shardCount : min(max(1, half), 8)
    }
}
