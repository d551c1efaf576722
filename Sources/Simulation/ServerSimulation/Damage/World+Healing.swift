// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Disk
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk

extension World {
    /// Whether a machine's server runs with its place in the cluster, and all its logs are sound.
    func isHealed(_ machine: Machine) -> Bool {
        guard let process = machine.process, process.isReady else { return false }
        return history.state.movingCount == 0 && deadServers.isEmpty && flaws(of: process).isEmpty
    }

    /// Whether another machine has an unfinished rebuild, even if its server is down.
    func isRebuilding(beside machine: Machine) -> Bool {
        // A call on the disk itself could set off a planned crash.
        machines.contains {
            $0 !== machine && $0.isWanted && !$0.disk.copy(seed: 0).asideFolders.isEmpty
        }
    }

    /// Describes what is wrong with the logs of a server.
    func flaws(of process: ServerProcess) -> [String] {
        let commits = process.machine.damage?.commits ?? [:]
        return process.shards.failures.map { "\($0)" } + process.machine.disk.asideFolders
            + process.shards.replicas.flatMap { replica in
                let isStopped = replica.raft.hasFailed || replica.raft.hasLostEntries
                let isBehind = replica.raft.commit < commits[replica.group] ?? .zero
                return isStopped || isBehind ? [replica.name] : replica.damagedStores
            }
    }
}

extension SimulatedFileSystem {
    fileprivate var asideFolders: [String] {
        ["/data", "/data/partitions"].flatMap { (try? list($0)) ?? [] }.filter(
            DataDirectory.isDamagedLogFolder)
    }
}

extension Replica {
    /// The stores in which a scrub finds damage.
    var damagedStores: [String] {
        do throws(LogError) {
            return try log.snapshot.scrubAll(from: nil, bytesMax: .max).damages.map(\.path)
        } catch {
            return log.storePaths
        }
    }
}
