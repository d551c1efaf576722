// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import HostCore
internal import Logging
internal import PartitionRuntime
internal import Synchronization
internal import Threading

/// Watches the threads that can block, from a task that cannot, and sets the ``SharedHangState``.
///
///     threads, probe ──readings──▶ HangDetector ──hang──▶ survey of the others ──▶ HangState
///
/// It also tells the ``ServerReporter`` while the probes show a slow disk.
struct HangWatch: Sendable {
    private static let interval = Duration.milliseconds(500)

    private let state: SharedHangState
    private let disk: DiskContext
    private let probe: DiskProbe
    private let reporter: ServerReporter
    private let logger: Logger

    /// Starts a watch, which ends after the returned task is cancelled and before the disk is closed.
    static func start(
        _ state: SharedHangState, disk: DiskContext, reporter: ServerReporter, logger: Logger
    ) -> Task<Void, Never> {
        let watch = HangWatch(
            state: state, disk: disk, probe: DiskProbe(disk), reporter: reporter, logger: logger)
        // Unstructured: the broker is opened on a thread, and awaits the task when it closes.
        return Task { await watch.run() }
    }

    private func run() async {
        var detector = HangDetector()
        var slowDisk = SlowDiskDetector()
        // The sleep fails when the task is cancelled.
        while (try? await Task.sleep(for: Self.interval)) != nil {
            let syncTime = probe.duration
            let isSlow = slowDisk.look(at: syncTime, after: Self.interval)
            setSlowSyncTime(isSlow ? syncTime : nil)
            // A look counts as one interval however late it is: the threads may not have run either.
            let finding = detector.look(
                at: disk.threads.readings, after: Self.interval, syncTime: syncTime)
            guard let hang = finding.map(hang) else {
                enter(.working)
                continue
            }
            // Before the survey, which asks this server too.
            if state.value == .working { enter(.hung(hang)) }
            enter(HangState(hang, by: await reporter.survey()))
        }
        // Only a closed pool refuses the job.
        try? await disk.readers.run { probe.stop() }
    }

    private func setSlowSyncTime(_ new: Duration?) {
        let old = reporter.slowSyncTime.withLock { exchange(&$0, with: new) }
        if let new, old == nil {
            let milliseconds = Int(new / .milliseconds(1))
            logger.warning(
                "the disk is slow",
                metadata: [
                    "error": "a sync in \(disk.directory.path) takes \(milliseconds) ms",
                    "hint": "\(SlowDiskDetector.remedy)",
                ])
        } else if new == nil, old != nil {
            logger.notice("the disk is no longer slow")
        }
    }

    private func hang(of finding: HangDetector.Finding) -> Hang {
        let duration = "\(finding.duration.components.seconds) s"
        guard finding.isCallingDisk else {
            return Hang(
                .thread, detail: "a \(finding.thread) thread has made no progress for \(duration)")
        }
        return Hang(
            .disk,
            detail: "a file operation of a \(finding.thread) thread in \(disk.directory.path) "
                + "has not returned for \(duration)")
    }

    private func enter(_ new: HangState) {
        let old = state.exchange(new)
        guard let hang = new.hang else {
            if old != .working { logger.notice("the server is no longer hung") }
            return
        }
        if hang.cause != old.hang?.cause {
            logger.error(
                hang.cause == .disk ? "the disk is hung" : "a thread is hung",
                metadata: ["error": "\(hang.detail)", "hint": "\(hang.cause.remedy)"])
        }
        guard new.isStandingAside != old.isStandingAside else { return }
        logger.warning(
            new.isStandingAside
                ? "standing aside: other servers take over the partitions and the clients"
                : "no longer standing aside: too few other servers work")
    }
}
