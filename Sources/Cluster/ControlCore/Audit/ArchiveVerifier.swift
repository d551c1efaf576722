// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
package import ClusterCore
package import Completions
package import Faults
internal import Records

/// Verifies all archives for an operator, in a series of requests that each do a limited amount of
/// work.
package final class ArchiveVerifier {
    /// The position at which a verification resumes.
    package struct Cursor: Sendable, Equatable {
        let log: LogID
        /// The offset from which the log's objects are read.
        let offset: Int64

        package var text: String { "\(log.text)@\(offset)" }
    }

    /// The result of one verification request.
    package struct Report: Sendable {
        /// The number of archived logs that this request has finished verifying.
        package var logCount = 0
        /// The number of objects in the logs that this request has finished verifying.
        package var objectCount = 0
        /// The number of bytes that this request has read and verified.
        package var readSize: UInt64 = 0
        /// The lost objects of each affected log, with the log's display name.
        package var losses: [(log: String, loss: ArchiveLoss)] = []
        /// The logs that were not checked, since they have no leader.
        package var leaderless: [String] = []
        /// A description of each retained restore point that is missing or damaged.
        package var pointFlaws: [String] = []
        /// The position at which the next request resumes; `nil` once the verification is complete.
        package var next: Cursor?
    }

    /// The limit on the bytes that one verification request reads.
    ///
    /// A request that reaches the limit still finishes its current object.
    private static let readSizeMax: UInt64 = 256 << 20

    private let context: ControlContext
    private let monitor: BucketMonitor
    private let checks: ArchiveChecks

    init(_ context: ControlContext, _ monitor: BucketMonitor, _ checks: ArchiveChecks) {
        self.context = context
        self.monitor = monitor
        self.checks = checks
    }

    /// Verifies the archives of as many logs as fit into one request, beginning at `cursor`.
    ///
    /// Lost objects are recorded in the metadata log.
    ///
    /// The last request of a verification of all logs also checks the restore points.
    ///
    /// - Parameters:
    ///   - topics: The names of the topics to verify; empty for all logs.
    ///   - isDeep: Whether all bytes are read and checked.
    package func verify(
        _ topics: [String], from cursor: Cursor?, isDeep: Bool,
        then completion: @escaping Completion<Report>
    ) throws(Fault) {
        try monitor.requireVerified()
        var wanted: Set<TopicID> = []
        for name in topics {
            wanted.insert(
                try context.view.topic(name, hasPeers: context.settings.layout.hasPeers).id)
        }
        let rest = checks.allLogs.filter {
            $0 >= cursor?.log ?? $0 && (wanted.isEmpty || wanted.contains($0.topic))
        }
        let logs = Array(rest.prefix(isDeep ? 1 : ArchiveChecks.logsMax))
        let start = Offset(logs.first == cursor?.log ? cursor?.offset ?? 0 : 0)
        let nextLog = rest.dropFirst(logs.count).first
        Steps { [checks] next in
            checks.check(
                logs, reading: isDeep ? .init(from: start, sizeMax: Self.readSizeMax) : nil,
                then: next)
        }
        .then { [self] verdicts, next in
            var report = self.report(of: verdicts)
            report.next = report.next ?? nextLog.map { Cursor(log: $0, offset: 0) }
            guard report.next == nil, topics.isEmpty else { return next(.success(report)) }
            checkRestorePoints(isDeep: isDeep, for: report, then: next)
        }
        .run(then: completion)
    }

    /// Combines the results of the checked logs into a report for the operator.
    private func report(of verdicts: [ArchiveChecks.Verdict]) -> Report {
        var report = Report()
        for verdict in verdicts {
            report.readSize += verdict.readSize
            if let offset = verdict.unverifiedStart {
                report.next = Cursor(log: verdict.log, offset: offset.rawValue)
            } else if verdict.objectCount > 0 {
                report.logCount += 1
                report.objectCount += verdict.objectCount
            }
            let name = context.state.name(of: verdict.log) ?? verdict.log.text
            switch verdict.finding {
            case .intact: break
            case .noLeader: report.leaderless.append(name)
            case .lost(let loss): report.losses.append((name, loss))
            }
        }
        return report
    }

    /// Reads retained restore points, and adds those that are missing or damaged to the report.
    ///
    /// A deep verification reads all retained restore points. Any other verification reads only the
    /// newest one, and those that are absent from the bucket's listing.
    private func checkRestorePoints(
        isDeep: Bool, for earlier: Report, then completion: @escaping Completion<Report>
    ) {
        let cluster = context.clusterID
        let names = context.state.remote.points.map(\.name)
        context.withBucket { bucket throws(BucketError) in
            let listed = Set(try ClusterFolder(of: cluster, in: bucket).points())
            var flaws: [(point: PointName, reason: String)] = []
            for name in names where isDeep || name == names.last || !listed.contains(name) {
                do throws(BucketError) {
                    _ = try RestorePoint(name, of: cluster, in: bucket)
                } catch  where error.isLoss {
                    flaws.append((name, error.description))
                }
            }
            return flaws
        }
        .map { [context] flaws in
            // Ignore restore points that have expired during the check.
            let kept = Set(context.state.remote.points.map(\.name))
            var report = earlier
            report.pointFlaws = flaws.filter { kept.contains($0.point) }.map(\.reason)
            return report
        }
        .run(then: completion)
    }
}

extension ArchiveVerifier.Cursor {
    /// Parses a cursor's ``text``; returns `nil` for an empty string.
    package init?(text: String) throws(Fault) {
        guard !text.isEmpty else { return nil }
        let parts = text.split(separator: "@")
        guard parts.count == 2, let log = LogID(text: parts[0]), let offset = Int64(parts[1]),
            offset >= 0
        else { throw Fault(.invalidArgument, "the cursor is not one of a previous response") }
        self.init(log: log, offset: offset)
    }
}
