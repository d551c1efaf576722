// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Replication

/// Finds the Raft groups that would lose their in-sync majority if this server stopped.
struct ShutdownCheck {
    private let view: ClusterView
    /// The shutdown phase of each other server that has responded.
    private let phases: [UInt32: ShutdownPhase]
    /// The servers that have sent a status report.
    private var reportingServers: Set<UInt32> = []
    /// The servers that have answered the request for a status report by saying that their disk or
    /// one of their threads hangs.
    private var hangs: [UInt32: Hang] = [:]
    /// For each Raft group, the leader that has reported the highest term, and that leader's
    /// report.
    private var leaders: [RaftGroupID: (server: UInt32, report: ServerReport.Leadership)] = [:]
    /// For each Raft group, the servers that report a failed or damaged replica.
    private var failures: [RaftGroupID: Set<UInt32>] = [:]

    /// Creates the check from the servers' shutdown phases and status reports.
    ///
    /// A server that has not sent its shutdown phase counts as unavailable.
    init(
        _ view: ClusterView, phases: [UInt32: ShutdownPhase],
        reports: [UInt32: Result<ServerReport, Fault>]
    ) {
        self.view = view
        self.phases = phases
        for (server, result) in reports.sorted(by: { $0.key < $1.key }) {
            switch result {
            case .success(let report): add(report, of: server)
            case .failure(let fault): hangs[server] = Hang(refusal: fault)
            }
        }
    }

    private mutating func add(_ report: ServerReport, of server: UInt32) {
        reportingServers.insert(server)
        for led in report.leaderships {
            let group = RaftGroupID(topic: led.topic, partition: Int(led.partition))
            if led.term >= leaders[group]?.report.term ?? 0 { leaders[group] = (server, led) }
        }
        for failure in report.failures {
            let group = RaftGroupID(topic: failure.topic, partition: Int(failure.partition))
            failures[group, default: []].insert(server)
        }
    }

    /// Whether the cluster seems to have a controller.
    ///
    /// Either a server reports that it is the controller, or the last known controller is running
    /// but has sent no status report.
    var hasController: Bool {
        if leaders[.metadata] != nil { return true }
        guard let known = view.controller else { return false }
        return isRunning(known) && !reportingServers.contains(known)
    }

    /// The reason why some Raft group still needs this server; `nil` if no group does.
    var reasonToWait: String? {
        if let need = reason(toWaitFor: .metadata, planned: view.controllers) {
            return "the metadata log \(need)"
        }
        for topic in view.state.topics {
            for (number, placement) in topic.placements.enumerated() {
                let group = RaftGroupID(topic: topic.id, partition: number)
                if let need = reason(toWaitFor: group, planned: placement.wanted.voters) {
                    return "\(topic.name)-\(number) \(need)"
                }
            }
        }
        return nil
    }

    /// The reason why one Raft group still needs this server; `nil` if it does not.
    private func reason(toWaitFor group: RaftGroupID, planned: [UInt32]) -> String? {
        var voters = Set(planned)
        var inSync: Set<UInt32> = []
        if let leader = leaders[group] {
            let followers = leader.report.followers.filter(\.isVoter)
            voters = Set(followers.map(\.server) + [leader.server])
            inSync = Set(followers.filter(\.isInSync).map(\.server) + [leader.server])
            // The leader of an idle group does not notice that a follower's disk hangs.
            inSync.subtract(hangs.keys)
        }
        guard voters.contains(view.localServer) else { return nil }
        // If a third voter is planned, wait for it: with three voters, the group keeps its majority
        // without this server.
        if voters.count < 3, planned.count >= 3 { voters.formUnion(planned) }
        let working = voters.filter {
            inSync.contains($0) || isRunning($0) && failures[group]?.contains($0) != true
        }
        // Ignore groups that are too small or already broken: waiting does not help them, and a
        // restart may repair them.
        guard voters.count >= 3, working.contains(view.localServer),
            2 * working.count > voters.count
        else {
            return nil
        }
        // Only a leader knows which replicas are in sync.
        guard leaders[group] != nil else { return "has no reachable leader" }
        let others = voters.subtracting([view.localServer]).sorted()
        let reasons = others.compactMap {
            unavailabilityReason(of: $0, isInSync: inSync.contains($0))
        }
        guard 2 * (others.count - reasons.count) <= voters.count else { return nil }
        return "would lose its majority: " + reasons.joined(separator: ", ")
    }

    /// The reason why a Raft group cannot rely on the voter on another server; `nil` if it can.
    private func unavailabilityReason(of server: UInt32, isInSync: Bool) -> String? {
        if let hang = hangs[server] { return "server \(server) has a hung \(hang.cause.rawValue)" }
        let reason: String? =
            switch phases[server] {
            case nil: isRunning(server) ? "is not responding" : "is down"
            case .checking, .leaving: "is stopping"
            case .serving, .waiting: isInSync ? nil : "is not in sync"
            }
        return reason.map { "server \(server) \($0)" }
    }

    /// Whether a server can be reached and is not hung.
    private func isRunning(_ server: UInt32) -> Bool {
        (view.isConnected(server) || view.isReachableIndirectly(server)) && hangs[server] == nil
    }
}
