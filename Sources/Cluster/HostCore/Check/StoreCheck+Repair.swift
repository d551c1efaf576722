// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import CommitLog
internal import Disk
package import Faults
internal import RaftCore
internal import Records
internal import Replication

// An offline repair makes a data directory usable again by accepting its data loss. It keeps each
// replaced file as `NAME.damaged`, and can be run again after a crash.
extension StoreCheck {
    /// The lost or damaged files that an offline repair cannot recreate.
    ///
    /// Only the other servers can repair these files, after this server has started.
    package var lossesBeyondRepair: [Loss] { losses.filter { !isRepairable($0.name) } }

    /// The paths of the replica folders whose topics are missing from the metadata log.
    ///
    /// A starting server ignores these folders.
    package var orphanPaths: [String] { orphans.map { path + "/partitions/" + $0.name } }

    /// Whether an offline repair can recreate the file or folder with this name.
    private func isRepairable(_ name: String) -> Bool {
        switch name {
        case TopicDeletionCount.fileName, TopicDefaultsFile.fileName, DataDirectory.groupsName: true
        case StoreIDFile.fileName, HardStateJournal.name: isAlone
        default: false
        }
    }

    /// Recreates the lost files other than logs; ``StoredLog/repair(on:)`` recreates `groups/`.
    ///
    /// - Parameter newID: A random id, used for the bits of the store id that cannot be recovered.
    /// - Returns: The paths of the new files.
    package func repair(newID: StoreID) throws(Fault) -> [String] {
        let lost = losses.map(\.name).filter { isRepairable($0) && $0 != DataDirectory.groupsName }
        let idFile = lost.contains(StoreIDFile.fileName) ? restoredIDFile(newID: newID) : idFile
        for name in lost {
            do throws(FileError) {
                if names.contains(name) {
                    try files.rename(
                        path + "/" + name, to: path + "/" + name + DamagedLogFolder.suffix)
                }
                if name == StoreIDFile.fileName, let idFile {
                    try LineFile(name, in: path, on: files).write(idFile.lines)
                } else if name == TopicDeletionCount.fileName {
                    try LineFile(name, in: path, on: files).write(restoredDeletions.lines)
                } else if name == TopicDefaultsFile.fileName {
                    try LineFile(name, in: path, on: files).write(TopicDefaultsFile(nil).lines)
                } else {
                    let incarnation =
                        idFile?.id.incarnation(assignment: 1) ?? recordedIncarnation ?? 0
                    try HardStateJournal.create(
                        in: path, on: files, with: restoredRecords(incarnation))
                }
            } catch {
                throw Fault(error)
            }
        }
        return lost.map { path + "/" + $0 }
    }

    /// The content for a new `store.id` file.
    ///
    /// If the old feature level is lost, the new file states the highest level that this release
    /// knows.
    private func restoredIDFile(newID: StoreID) -> StoreIDFile {
        var id = idFile?.id ?? newID
        if let incarnation = recordedIncarnation {
            id.rawValue = (id.rawValue >> 64) << 64 | UInt128(incarnation)
        }
        return StoreIDFile(
            id: metadata.state.clusterID ?? id,
            featureLevel: idFile?.featureLevel ?? ClusterState.knownLevel)
    }

    /// The content for a new `deletions` file.
    ///
    /// The true count and term are lost, so the new file has upper bounds. The bounds assume that
    /// every metadata event deleted a topic.
    private var restoredDeletions: TopicDeletionCount {
        var deletions = TopicDeletionCount()
        let term = records.map(\.state.term).reduce(metadata.electedTerm, max).rawValue
        deletions.count = min(UInt64(metadata.end), ClusterState.termFloorMax)
        deletions.termFloor = min(term + deletions.count + 1, ClusterState.termFloorMax)
        return deletions
    }

    /// The records for a new journal of Raft votes.
    ///
    /// All intact records are kept. Records for the metadata log and for orphaned replica folders
    /// are added, so that the new journal does not look older than the logs.
    private func restoredRecords(_ incarnation: UInt64) -> [HardStateRecord] {
        var latest =
            record(of: .metadata)
            ?? HardStateRecord(group: .metadata, incarnation: incarnation, state: HardState())
        if latest.state.term < metadata.electedTerm {
            latest.state = HardState(term: metadata.electedTerm, vote: nil)
        }
        // Order matters: a Raft group's last record overrides its earlier records.
        return orphans.map {
            HardStateRecord(group: $0.group, incarnation: incarnation, state: HardState())
        }
            + records + [latest]
    }
}
