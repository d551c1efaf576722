// SPDX-License-Identifier: Apache-2.0

internal import HostCore
internal import Replication

/// Reads the journal of votes, which the log thread can write anew from its memory.
struct JournalCheckJob: BackgroundJob {
    var damage: HardStateError?

    var kind: JobKind { .journal }

    mutating func run(on disk: DiskContext) {
        do throws(HardStateError) {
            try HardStateJournal.checkVotes(in: disk.directory.path, on: disk.directory.fileSystem)
        } catch {
            if case .promiseLost = error { damage = error }
        }
    }

    func apply(to thread: inout LogThread) {
        // Another volume may lie where the data directory was.
        guard let damage, !thread.loop.isClosed, !thread.disk.isRetired, thread.disk.isInPlace()
        else {
            return
        }
        thread.disk.observe(.journalRewritten(damage))
        thread.node.rewriteJournal()
    }
}
