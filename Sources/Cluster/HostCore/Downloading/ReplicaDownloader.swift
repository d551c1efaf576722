// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
package import Replication

/// Downloads the evicted records of a host's replicas from the bucket, one segment at a time.
///
/// The shard's thread calls ``nextStep(isChangingFiles:)`` in each iteration of its event loop, and
/// ``end(_:_:)`` when the step has run.
package final class ReplicaDownloader {
    private struct ActiveDownload {
        let replica: Replica
        let download: Download
        var isRunning = false
    }

    private struct Failure {
        var text: String
        var time: Int64
    }

    /// The most download failures that the server's report lists.
    private static let failuresMax = 3

    private let node: ReplicaNode
    /// The archiver, which knows the bucket, whether the server may use it, and whether the disk is
    /// low on space.
    private let archiver: ReplicaArchiver
    private let repairs: ReplicaRepairs
    private var current: ActiveDownload?
    /// The Raft groups whose replicas needed a download at the last tick, served from the end of
    /// the array.
    private var due: [RaftGroupID] = []
    private var failures: [RaftGroupID: Failure] = [:]
    private var events: [(RaftGroupID, DownloadEvent)] = []

    init(_ node: ReplicaNode, archiver: ReplicaArchiver, repairs: ReplicaRepairs) {
        self.node = node
        self.archiver = archiver
        self.repairs = repairs
    }

    /// The reasons why records are not being downloaded.
    var failureReasons: [String] {
        if archiver.evictor.isShortOfSpace, !due.isEmpty || current != nil {
            return [
                "downloads wait because the free disk space is below disk.low; the records stay "
                    + "in the bucket until there is room"
            ]
        }
        return Array(Set(failures.values.map(\.text)).sorted().prefix(Self.failuresMax))
    }

    /// Removes and returns the events since the last call.
    package func takeEvents() -> [(RaftGroupID, DownloadEvent)] {
        guard !events.isEmpty else { return [] }
        defer { events = [] }
        return events
    }

    /// Takes the next step for each log whose tiered storage is being turned off.
    ///
    /// Then finds the downloads that are due.
    func tick() {
        let replicas = node.sortedReplicas.filter {
            $0.log.archiveEnding != .none
                || $0.log.settings.archive.mode.endsArchive && $0.log.hasObjects
        }
        for replica in replicas {
            node.tickArchiveEnding(of: replica, mayAsk: archiver.permit.supportsArchiveDeletion)
            if archiver.permit.isAbandoned { node.endAbandonedArchive(of: replica) }
        }
        due = replicas.filter(needsDownload).map(\.group).reversed()
        failures = failures.filter { node.replica(of: $0.key).map(needsDownload) ?? false }
    }

    private func needsDownload(_ replica: Replica) -> Bool {
        replica.log.archiveEnding == .downloading && replica.log.hasEvictedRecords
    }

    /// Returns the download step to run now, if any.
    ///
    /// - Parameter isChangingFiles: Whether a background job changes the files of a Raft group's
    ///   replica.
    package func nextStep(isChangingFiles: (RaftGroupID) -> Bool) -> DownloadStep? {
        if let current, !current.isRunning {
            installOrDiscard(current, mayInstall: !isChangingFiles(current.replica.group))
        }
        guard !archiver.evictor.isShortOfSpace else { return nil }
        while current == nil, let group = due.popLast() { beginDownload(of: group) }
        guard let next = current, !next.isRunning, !next.download.isFinished else { return nil }
        current?.isRunning = true
        return DownloadStep(group: next.replica.group, download: next.download)
    }

    /// Handles the result of a download step.
    package func end(_ step: DownloadStep, _ failure: Download.Failure?) {
        guard let replica = current?.replica, current?.download === step.download else {
            preconditionFailure("this download is not running")
        }
        current?.isRunning = false
        guard let failure else { return }
        discardDownload()
        if node.replica(of: step.group) === replica { recordFailure(failure, of: replica) }
    }

    /// Starts the download of a replica's next evicted segment, unless the last download failed
    /// recently.
    private func beginDownload(of group: RaftGroupID) {
        guard let replica = node.replica(of: group), needsDownload(replica),
            failures[group].map({ node.now.milliseconds - $0.time >= archiver.retryDelay }) ?? true
        else { return }
        guard !archiver.permit.isAbandoned else {
            return recordFailure(
                .bucket(BucketError(.missingObject, "the bucket is given up")), of: replica)
        }
        guard let bucket = archiver.bucket else { return }
        do throws(LogError) {
            guard let segment = try replica.log.beginDownload() else { return }
            current = ActiveDownload(
                replica: replica, download: Download(segment, of: LogID(group), from: bucket))
        } catch {
            recordFailure(.local(error), of: replica)
        }
    }

    /// Installs a finished download, or discards a download that is no longer needed.
    private func installOrDiscard(_ current: ActiveDownload, mayInstall: Bool) {
        let replica = current.replica
        let group = current.replica.group
        guard node.replica(of: group) === replica, needsDownload(replica) else {
            return discardDownload()
        }
        guard current.download.isFinished, mayInstall else { return }
        do throws(LogError) {
            switch try node.install(current.download.segment, in: replica) {
            case .waiting: break
            case .obsolete: discardDownload()
            case .installed:
                self.current = nil
                failures[group] = nil
                if needsDownload(replica) {
                    due.append(group)
                } else {
                    events.append((group, .finished))
                }
            }
        } catch {
            discardDownload()
            recordFailure(.local(error), of: replica)
        }
    }

    /// Abandons the current download, and discards the data that it has written.
    private func discardDownload() {
        guard let replica = current.take()?.replica else { return }
        // The files of a replica that was removed are not touched again.
        if node.replica(of: replica.group) === replica { replica.log.discardDownload() }
    }

    private func recordFailure(_ failure: Download.Failure, of replica: Replica) {
        let reason =
            switch failure {
            case .local(let error): error.description
            case .bucket(let error): error.description
            }
        let text = "the download of the offsets before \(replica.log.localStart) waits: \(reason)"
        if failures[replica.group]?.text != text { events.append((replica.group, .failed(text))) }
        failures[replica.group] = Failure(text: text, time: node.now.milliseconds)
        if case .bucket(let error) = failure, error.isLoss { recoverLostRecords(of: replica, text) }
    }

    /// Starts to recover the records of a lost object from another replica, if any replica has
    /// them.
    private func recoverLostRecords(of replica: Replica, _ reason: String) {
        let group = replica.group
        let start = replica.log.localStart
        if replica.log.retainedArchive != nil, !replica.hasRefusedArchiveEnd {
            // Report the lost object. The control plane records the loss, and tells a replica to
            // upload the records again.
            let offsets = start.advanced(by: -1)..<start.advanced(by: 1)
            archiver.reportLoss(SuspectArchive(group, offsets: offsets))
        } else if replica.lacksLeadersRecords {
            repairs.scheduleRebuild(group, because: reason)
        } else if let voter = replica.voterWithOlderRecords {
            // Transfer the leadership to the voter that has the missing records. This replica can
            // be rebuilt only as a follower, from its leader's log.
            node.perform(.transfer(to: voter), of: group)
        }
    }
}
