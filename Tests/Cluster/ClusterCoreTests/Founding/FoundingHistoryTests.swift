// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Testing

/// Servers with the same seeds that start, crash and lose disks in any order, and see each other
/// through gossip that may be late.
private struct FoundingHistory {
    private struct Disk {
        var store: StoreID
        var promise: StoreID?
        var cluster: StoreID?
    }

    private let seeds: [String]
    private var disks: [Disk] = []
    /// All that each server has ever published, oldest first.
    private var published: [[Founding.Sighting]]
    /// How much of that each server has seen of each other.
    private var seen: [[Int]]
    private var storeCount = 0
    private var generator: SplitMix64
    /// The clusters that were founded, each with the stores that had promised to join it.
    private(set) var founded: [(cluster: StoreID, stores: Set<StoreID>)] = []

    init(count: Int, seed: UInt64) {
        seeds = (0..<count).map { "seed-\($0)" }
        published = Array(repeating: [], count: count)
        seen = Array(repeating: Array(repeating: 0, count: count), count: count)
        generator = SplitMix64(seed: seed)
        for _ in 0..<count { disks.append(newDisk()) }
    }

    private mutating func newDisk() -> Disk {
        storeCount += 1
        return Disk(store: StoreID(rawValue: UInt128(storeCount)))
    }

    mutating func draw(_ range: Range<Int>) -> Int { Int.random(in: range, using: &generator) }

    var clusters: [StoreID?] { disks.map(\.cluster) }

    mutating func wipe(_ server: Int) { disks[server] = newDisk() }

    /// Publishes what a server's disk says, as each start does.
    mutating func publish(_ server: Int) {
        let disk = disks[server]
        let sighting =
            if let cluster = disk.cluster {
                Founding.Sighting(
                    isAlive: true, membership: .init(cluster: cluster, store: disk.store))
            } else {
                Founding.Sighting(isAlive: true, notice: founding(server).notice)
            }
        published[server].append(sighting)
    }

    private func founding(_ server: Int) -> Founding {
        Founding(
            seeds: seeds, list: "l", position: server, store: disks[server].store,
            promise: disks[server].promise)
    }

    /// Lets a new server take its next step.
    ///
    /// - Parameter isLate: Whether gossip may show it old news.
    mutating func step(_ server: Int, isLate: Bool) {
        guard disks[server].cluster == nil else { return }
        var others: [Founding.Sighting] = []
        for other in seeds.indices where other != server {
            let newest = published[other].count
            seen[server][other] = isLate ? draw(seen[server][other]..<(newest + 1)) : newest
            let count = seen[server][other]
            if count > 0 { others.append(published[other][count - 1]) }
        }
        switch founding(server).step(others) {
        case .found:
            let promised = others.compactMap(\.notice?.store)
            founded.append((disks[server].store, Set(promised + [disks[server].store])))
            disks[server].cluster = disks[server].store
        case .promise(let store): disks[server].promise = store
        case .join(let clusters): disks[server].cluster = clusters[0]
        case .wait: return
        }
        // A crash comes between the disk and the news of it.
        if !isLate || draw(0..<4) > 0 { publish(server) }
    }
}

@Suite("Histories of servers with the same seeds")
struct FoundingHistoryTests {
    @Test("end with one cluster that has all servers", arguments: 1...5)
    func oneCluster(count: Int) {
        for seed in 0..<400 {
            var history = FoundingHistory(count: count, seed: UInt64(seed))
            for _ in 0..<history.draw(0..<40) {
                let server = history.draw(0..<count)
                if history.draw(0..<3) == 0 { history.publish(server) }
                history.step(server, isLate: true)
            }
            for _ in 0..<4 {
                for server in 0..<count { history.publish(server) }
                for server in 0..<count { history.step(server, isLate: false) }
            }
            #expect(history.founded.count == 1, "seed \(seed)")
            #expect(history.clusters.allSatisfy { $0 == history.founded[0].cluster })
        }
    }

    @Test("have no second cluster while any disk is left from the first one", arguments: 2...5)
    func lostDisks(count: Int) {
        var foundings = 0
        for seed in 0..<2000 {
            var history = FoundingHistory(count: count, seed: UInt64(seed))
            for _ in 0..<60 {
                let server = history.draw(0..<count)
                if history.draw(0..<12) == 0 { history.wipe(server) }
                if history.draw(0..<3) == 0 { history.publish(server) }
                history.step(server, isLate: true)
            }
            foundings += history.founded.count
            for (first, second) in zip(history.founded, history.founded.dropFirst()) {
                #expect(first.stores.isDisjoint(with: second.stores), "seed \(seed)")
            }
        }
        #expect(foundings > 100)
    }
}
