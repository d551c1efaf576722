// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Disk
internal import HostCore
internal import Synchronization
internal import Threading

/// A watched thread that writes and syncs a byte now and then, so that an idle server notices a hung disk.
///
/// The byte goes to the lock file, which always exists and whose content means nothing.
///
/// Any thread may call.
package final class DiskProbe: Sendable {
    /// The pause between two probes, in milliseconds.
    private static let pause = 2000

    private let disk: DiskContext
    private let stops = BlockingQueue<Void>()
    private let thread = Mutex<DedicatedThread?>(nil)
    private let lastDuration = Mutex(Duration.zero)

    /// Starts the thread, which runs until ``stop()``.
    package init(_ disk: DiskContext) {
        self.disk = disk
        let started = DedicatedThread { self.run() }
        thread.withLock { $0 = started }
    }

    /// The time that the last completed probe took.
    package var duration: Duration { lastDuration.withLock { $0 } }

    /// Blocks until the thread has ended.
    package func stop() {
        stops.push(())
        thread.withLock { $0 }?.join()
    }

    private func run() {
        disk.threads.addCurrent(as: .sole("probe"))
        // The path of a lost directory may lead into another one.
        while stops.takeAll(waiting: Self.pause).isEmpty, !disk.isLost {
            let duration = ContinuousClock().measure(probe)
            lastDuration.withLock { $0 = duration }
        }
    }

    private func probe() {
        let path = DataDirectory.lockPath(in: disk.directory.path)
        do throws(FileError) {
            let file = try disk.directory.fileSystem.open(path, .readWrite)
            try file.write([0], at: 0)
            try file.sync()
        } catch {
            // A disk that returns an error is not hung. The logs and the guardian report errors.
        }
    }
}
