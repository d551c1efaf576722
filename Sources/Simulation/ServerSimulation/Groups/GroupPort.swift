// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import SimulationCore

/// A server's handler of members' requests: checks the feature level and resolves patterns.
final class GroupPort {
    /// The only pattern that members use; it matches all topics with producers.
    static let pattern = "t.*"

    private unowned let process: ServerProcess
    private var isEnabled = false

    init(_ process: ServerProcess) { self.process = process }

    /// The topics that clients of this server see.
    var topics: [GroupTopic] {
        (process.control.node?.view.state.topics ?? [])
            .filter { $0.id != GroupsTopic.id && process.control.catalog.contains($0.id) }
            .map { GroupTopic(id: $0.id.number, name: $0.name, partitionCount: $0.partitionCount) }
    }

    /// Answers a request; `nil` if the client should try again.
    func handle(_ request: GroupRequest, then reply: @escaping (GroupResponse?) -> Void) {
        guard case .consumerHeartbeat(let heartbeat) = request else { return pass(request, reply) }
        guard !isEnabled else { return handle(heartbeat, reply) }
        process.control.request("enable groups") { node, done throws(Fault) in
            done(
                .success(
                    try node.groups.enableProtocol(
                        "the protocol", level: ClusterState.consumerGroupsLevel))
            )
        } reply: { [self] (result: Result<Void, Fault>) in
            if case .success = result { isEnabled = true }
            reply(nil)
        }
    }

    private func handle(_ heartbeat: ConsumerHeartbeat, _ reply: @escaping (GroupResponse?) -> Void)
    {
        var heartbeat = heartbeat
        heartbeat.sessionTimeout = MemberSession.sessionTimeout
        heartbeat.heartbeatInterval = MemberSession.heartbeatInterval
        for topic in topics { heartbeat.metadataVersion.mix(UInt64(truncatingIfNeeded: topic.id)) }
        let names = topics.map(\.name).filter(TopicOperator.names.contains)
        pass(.consumerHeartbeat(heartbeat)) { [self] response in
            guard case .consumerHeartbeat(let answer)? = response,
                let pattern = answer.patternToResolve
            else { return reply(response) }
            heartbeat.resolution = .init(pattern: pattern, topics: names)
            process.after(process.wakeTime()) { [self] in pass(.consumerHeartbeat(heartbeat), reply)
            }
        }
    }

    private func pass(_ request: GroupRequest, _ reply: @escaping (GroupResponse?) -> Void) {
        let log = CoordinatorHost.log(of: MemberSession.group, hasPeers: process.hasPeers)
        process.coordinators.request(request, of: log) { [process] response, _ in
            if let response { process.trace("answers \(request) with \(response)") }
            reply(response)
        }
    }
}
