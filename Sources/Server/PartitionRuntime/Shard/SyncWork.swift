// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Meters
internal import Replication
internal import Synchronization
internal import Threading

/// Runs a sync round on several threads, then notifies the log thread.
final class SyncWork: Sendable {
    private let round: SyncRound
    private let began = Moment.now
    private let progress: Mutex<Progress>

    private struct Progress {
        var next = 0
        var remaining: Int
        var results: [Result<Void, FileError>]
    }

    init(_ round: SyncRound) {
        self.round = round
        let count = round.parts.count
        // Each result is replaced before the last part ends.
        progress = Mutex(
            Progress(remaining: count, results: Array(repeating: .success(()), count: count)))
    }

    /// Runs the parts in parallel.
    ///
    /// Each file is always synced by itself: only its own sync reports whether its pages were lost.
    func run(
        on pool: JobPool, fileSystem: any FileSystem, directory: String,
        thenTelling queue: BlockingQueue<LogThread.Command>
    ) {
        guard round.isWide else { return runEach(on: pool, telling: queue) }
        pool.submit {
            do throws(FileError) {
                try fileSystem.syncAll(at: directory)
            } catch {
                // The files' own syncs report which of them failed.
            }
            self.runEach(on: pool, telling: queue)
        }
    }

    private func runEach(on pool: JobPool, telling queue: BlockingQueue<LogThread.Command>) {
        for _ in 0..<min(round.parts.count, DiskContext.syncerCount) {
            pool.submit { self.work(telling: queue) }
        }
    }

    private func work(telling queue: BlockingQueue<LogThread.Command>) {
        while true {
            let number = progress.withLock { progress -> Int? in
                guard progress.next < round.parts.count else { return nil }
                defer { progress.next += 1 }
                return progress.next
            }
            guard let number else { return }
            let result = round.parts[number].run()
            let results = progress.withLock { progress -> [Result<Void, FileError>]? in
                progress.results[number] = result
                progress.remaining -= 1
                return progress.remaining == 0 ? progress.results : nil
            }
            if let results { queue.push(.synced(round, results, began: began)) }
        }
    }
}
