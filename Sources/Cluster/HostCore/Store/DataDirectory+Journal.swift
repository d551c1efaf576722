// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Disk
package import Faults
internal import RaftCore
package import Records
package import Replication

// The journal of votes, and what its loss means.

extension DataDirectory {
    /// Opens the journal of terms and votes.
    ///
    /// The damaged journal of a server without others is set aside. That is safe: no other server relies
    /// on a vote, and the logs hold the latest terms. Any other server does not start without its votes,
    /// since it might vote twice.
    ///
    /// - Parameter setAside: Gets the damage, and the new path of the damaged journal.
    package func openJournal(
        now: Timestamp, sizeMax: UInt64 = HardStateJournal.sizeMax,
        setAside: (HardStateError, String) -> Void
    ) throws(Fault) -> HardStateJournal {
        let membership = try readMembership()
        do throws(HardStateError) {
            if membership?.mayHaveVoted == true {
                try HardStateJournal.checkVotes(in: path, on: fileSystem)
            }
            return try HardStateJournal(directory: path, on: fileSystem, sizeMax: sizeMax)
        } catch {
            switch error {
            case .file(let error): throw Self.unusable(error)
            case .unsupportedFormat: throw Fault(.unsupportedFormat, "\(error)")
            case .promiseLost:
                guard membership.map({ isOnlyMember($0, now: now) }) ?? true else {
                    throw Fault(
                        .dataDirectoryUnusable,
                        "the vote journal is damaged or missing, and other servers may rely on a "
                            + "vote: \(error)")
                }
                try setJournalAside { setAside(error, $0) }
            }
        }
        do throws(HardStateError) {
            return try HardStateJournal(directory: path, on: fileSystem, sizeMax: sizeMax)
        } catch {
            throw Fault(.dataDirectoryUnusable, "\(error)")
        }
    }

    private var journalPath: String { path + "/" + HardStateJournal.name }

    private func setJournalAside(_ report: (String) -> Void) throws(Fault) {
        do throws(FileError) {
            guard try fileSystem.status(of: journalPath) != nil else { return }
            report(journalPath + ".damaged")
            try fileSystem.rename(journalPath, to: journalPath + ".damaged")
            try fileSystem.syncDirectory(path)
        } catch {
            throw Self.unusable(error)
        }
    }

    /// Whether the metadata log is sound and has never had another member.
    private func isOnlyMember(_ membership: StoreMembership, now: Timestamp) -> Bool {
        let identity = NodeIdentity(store: storeID, membership: membership)
        let spec = ReplicaSpec.metadata(of: identity, segmentSize: 1 << 20, hasPeers: true)
        // A log that cannot be opened proves nothing.
        guard let replica = try? spec.open(in: self, record: nil, now: now, seed: storeID.seed)
        else { return false }
        return replica.log.lastIndex > .zero && replica.log.termHistory.configurations.isEmpty
            && replica.isAlone
    }

    /// Whether the journal is damaged, or cut or missing although the store's server may have voted.
    var hasLostVotes: Bool {
        do throws(HardStateError) {
            // The start has reported a membership that cannot be read.
            if (try? readMembership())?.mayHaveVoted == true {
                try HardStateJournal.checkVotes(in: path, on: fileSystem)
            } else {
                _ = try HardStateJournal.records(in: path, on: fileSystem)
            }
            return false
        } catch {
            return if case .promiseLost = error { true } else { false }
        }
    }
}

extension StoreMembership {
    /// Whether a start has come far enough to have a journal.
    fileprivate var mayHaveVoted: Bool { lineage != StartLineage() }
}

extension StoreID {
    fileprivate var seed: UInt64 { UInt64(truncatingIfNeeded: rawValue >> 64) }
}
