// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// During a majority recovery, finds unopened log files on the remaining servers.
///
/// The recovery chooses among the open replicas, but the unopened files may have newer records.
///
/// When a server lists its replicas for the recovery, it includes only the open ones. The search
/// therefore asks the server about each assigned replica that is missing from the list. Such a
/// replica is assumed to have records, unless the server confirms that it has no files.
///
/// The search also covers the old files of a replica that is being rebuilt. A rebuild moves these
/// files aside and begins a new Raft term. The old files are ignored if the newest open replica has
/// an entry of that term, because that replica then has all their committed entries.
final class UnopenedLogSearch {
    /// A server's unopened log directory.
    ///
    /// Its Raft group is not restored while the directory may have files.
    struct FoundLog: Equatable {
        var server: UInt32
        var log: UnopenedLog
        /// Whether the server has confirmed that the files exist.
        ///
        /// The value is `false` for a server on an earlier release, which cannot be asked.
        var isConfirmed = true
    }

    /// The maximum number of unopened logs that an error message lists.
    private static let listedLogsMax = 5

    private let context: ControlContext

    init(_ context: ControlContext) { self.context = context }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(UnopenedLogsCall.self) { [context] call, _, completion in
            let logs = call.logs.filter { $0.mayHaveFiles(in: context.directory) }
            completion(.success(UnopenedLogsCall(logs: logs)))
        }
    }

    /// Searches servers for the files of Raft groups that cannot elect a leader.
    func search(
        _ groups: [RaftGroupID], on servers: [UInt32],
        besides openReplicas: MajorityRecovery.ReplicasByGroup,
        then completion: @escaping Completion<[FoundLog]>
    ) {
        let candidates = groups.flatMap { self.candidateLogs(of: $0, openReplicas[$0] ?? []) }
        var findings: [FoundLog] = []
        Steps { [self] next in
            forEach(servers, then: next) { [self] server, done in
                let logs = candidates.filter { $0.server == server }.map(\.log)
                search(server, for: logs) { result in done(result.map { findings += $0 }) }
            }
        }
        .map { _ in findings }
        .run(then: completion)
    }

    /// Asks one server which of the directories have files.
    private func search(
        _ server: UInt32, for logs: [UnopenedLog], then completion: @escaping Completion<[FoundLog]>
    ) {
        guard !logs.isEmpty else { return completion(.success([])) }
        context.call(server, UnopenedLogsCall(logs: logs)) { result in
            switch result {
            case .success(let response):
                completion(.success(response.logs.map { FoundLog(server: server, log: $0) }))
            case .failure(let fault) where fault.code == .invalidArgument:
                // Earlier releases do not know the call.
                let unknown = logs.filter { !$0.isFromBeforeRebuild }
                completion(
                    .success(unknown.map { FoundLog(server: server, log: $0, isConfirmed: false) }))
            case .failure(let fault): completion(.failure(fault))
            }
        }
    }

    /// The directories of a Raft group that would prevent its restore if they had files.
    private func candidateLogs(of group: RaftGroupID, _ open: [SurvivingReplica]) -> [FoundLog] {
        let outlook = Survivors.outlook(of: open.map(\.survivor))
        guard outlook != .election else { return [] }
        let source = open.first { outlook == .restoration($0.survivor.id) }
        return assignments(of: group).flatMap { assigned -> [FoundLog] in
            func candidate(isFromBeforeRebuild: Bool) -> FoundLog {
                let log = UnopenedLog(
                    group: group, assignment: assigned.assignment,
                    isFromBeforeRebuild: isFromBeforeRebuild)
                return FoundLog(server: assigned.server, log: log)
            }
            guard let replica = open.first(where: { $0.survivor.id.server == assigned.server })
            else {
                return [
                    candidate(isFromBeforeRebuild: false), candidate(isFromBeforeRebuild: true),
                ]
            }
            guard let source, !replica.survivor.votes,
                source.survivor.lastTerm < replica.survivor.term
            else { return [] }
            return [candidate(isFromBeforeRebuild: true)]
        }
    }

    /// The servers with a replica of a Raft group, each with the replica's assignment number.
    private func assignments(of group: RaftGroupID) -> [(server: UInt32, assignment: UInt32?)] {
        let state = context.state
        guard group != .metadata else { return state.servers.map { ($0.number, nil) } }
        return state.placement(of: group)?.replicas.map { ($0.server, $0.assignment) } ?? []
    }

    /// Fails the recovery if any unopened logs were found.
    ///
    /// The error names the servers, the partitions and the remedy.
    func requireNone(_ findings: [FoundLog]) throws(Fault) {
        guard let first = findings.first else { return }
        let state = context.state
        var parts = findings.prefix(Self.listedLogsMax).map { finding -> String in
            let group = finding.log.group
            let name = state.topic(id: group.topic).map { "\($0.name)-\(group.partition)" }
            let server = state.server(finding.server).map { " (\($0.name))" } ?? ""
            return "\(name ?? "the metadata log") in \(finding.log.name) on server "
                + "\(finding.server)\(server)"
        }
        if findings.count > parts.count { parts.append("\(findings.count - parts.count) more") }
        throw Fault(
            .storageFailed,
            "files that are not open may have the newest records: " + parts.joined(separator: ", "),
            hint: Self.remedy(for: first) + " Then repeat the command.")
    }

    /// The hint that tells an operator how to deal with an unopened log.
    private static func remedy(for finding: FoundLog) -> String {
        guard finding.log.group != .metadata else {
            return finding.log.isFromBeforeRebuild
                ? "Restart that server; if the directory remains, move it out of the data directory."
                : "Restart that server."
        }
        let repair =
            finding.log.isFromBeforeRebuild
            ? "To keep their records, see \"Recover from lost disks\" in the cluster guide."
            : "The server's log has the cause; remove it, or stop the server and run "
                + "`cordwood debug repair`."
        let discard = "move that directory out of the data directory."
        return "\(repair) To give the records up, "
            + (finding.isConfirmed ? discard : "upgrade the server, and \(discard)")
    }
}
