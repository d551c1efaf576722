// SPDX-License-Identifier: Apache-2.0

package import AccessCore
package import ClusterCore
package import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// The requests of operators, which any server takes.
package final class MirrorCommands {
    /// The result of an import that an operator has asked for.
    package struct Synced: Sendable {
        package struct Offset: Sendable {
            package var group: String
            package var topic: String
            package var partition: Int
            package var offset: Int64
            /// `false` if the group keeps its own position here: it has a member or an offset of its own.
            package var isImported: Bool
        }

        package var offsets: [Offset]
        /// The groups that still have members at the source, whose further progress is missing.
        package var activeGroups: [String]
    }

    /// The access rules of a source.
    package struct Rules: Sendable {
        package var rules: [AccessRule] = []
        /// Those that this cluster cannot have, each with its reason.
        package var refused: [String] = []
    }

    private let context: MirrorContext

    init(_ context: MirrorContext) { self.context = context }

    /// Continues once this server has all changes that were acknowledged before the request.
    private func caughtUp<Value>(
        _ completion: @escaping Completion<Value>, _ next: @escaping () throws(Fault) -> Void
    ) {
        context.catchUp(then: step(of: completion) { _ throws(Fault) in try next() })
    }

    /// Adds a mirror, or replaces its patterns, once every server has connected to its source.
    package func add(
        _ name: String, topics: [String], groups: [String], isDryRun: Bool,
        then completion: @escaping Completion<MirrorPlan>
    ) {
        let probed = step(of: completion) { [context] (clusterID: String) throws(Fault) in
            let mirror = Mirror(name: name, clusterID: clusterID, topics: topics, groups: groups)
            try context.state.check(adding: mirror)
            let planned = step(of: completion) { (plan: MirrorPlan) in
                guard !isDryRun else { return completion(.success(plan)) }
                let added = step(of: completion) { (_: Void) in
                    // The status tells of topics that are not created by then.
                    context.callController(RefreshCall(mirror: name, readsTopics: true)) { _ in
                        context.catchUp { _ in completion(.success(plan)) }
                    }
                }
                context.host.control(
                    { node, done throws(Fault) in try node.mirrors.add(mirror, then: done) },
                    then: added)
            }
            MirrorPlanner.plan(mirror, in: context, then: planned)
        }
        caughtUp(completion) { [self] () throws(Fault) in
            try Mirror(name: name, clusterID: "", topics: topics, groups: groups).check()
            context.host.control(
                { node, done throws(Fault) in done(.success(try node.mirrors.checkLevel())) },
                then: step(of: completion) { [self] _ in probe(name, then: probed) })
        }
    }

    /// Has all servers connect to a source, and continues with its cluster id.
    private func probe(_ name: String, then completion: @escaping Completion<String>) {
        let servers = context.servers
        gather(servers) { [context] server, done in
            context.call(server, ProbeCall(source: name)) { result in
                done(
                    result.mapError { fault in
                        // A client would repeat the request after a temporary fault.
                        Fault(
                            .invalidSetting,
                            "server \(server) cannot connect to the source: \(fault.message)",
                            hint:
                                "All servers have to run, and to reach the source with mirror.sources.\(name.shortened).*."
                        )
                    })
            }
        } then: { results in
            step(of: completion) { (responses: [ProbeCall.Response]) throws(Fault) in
                guard
                    let other = responses.firstIndex(where: {
                        $0.clusterID != responses[0].clusterID
                    })
                else {
                    return completion(.success(responses[0].clusterID))
                }
                throw Fault(
                    .invalidSetting,
                    "servers \(servers[0]) and \(servers[other]) reach different clusters as this source"
                )
            }(values(of: results))
        }
    }

    /// Reports on one mirror, or on all.
    package func status(of name: String?, then completion: @escaping Completion<[MirrorStatus]>) {
        ClusterReport.read(of: [], in: context) { [context] report in
            completion(
                Result { () throws(Fault) in
                    let mirrors =
                        if let name { [try context.state.mirror(name)] } else {
                            context.state.mirrors
                        }
                    return mirrors.map {
                        MirrorStatus(of: $0, topics: context.topics(of: $0.name), report)
                    }
                })
        }
    }

    package func pause(_ name: String, then completion: @escaping Completion<Void>) {
        caughtUp(completion) { [self] () throws(Fault) in
            commit([.setPaused(try context.state.mirror(name).name, true)], then: completion)
        }
    }

    /// Continues a mirror; with `accepts`, also its partitions that are stale or overtaken.
    package func resume(_ name: String, accepts: Bool, then completion: @escaping Completion<Void>)
    {
        caughtUp(completion) { [self] () throws(Fault) in
            var actions = [
                MirrorChange.Action.setPaused(try context.state.mirror(name).name, false)
            ]
            var refusal: Fault?
            for topic in context.topics(of: name) where accepts && topic.mirror?.phase == .copying {
                let stops = (topic.mirror?.stops ?? []).filter { $0.holds && $0.kind != .diverged }
                if stops.contains(where: \.isAcceptable) {
                    actions.append(.accept(topic.id, time: context.wall.rawValue))
                }
                guard let open = stops.first(where: \.hasOpenTransaction) else { continue }
                refusal =
                    refusal
                    ?? Fault(
                        .invalidArgument,
                        "\(topic.name)-\(open.partition ?? 0) cannot continue: the marker of an open transaction may be lost",
                        hint: "Delete the topic to copy it again, or promote it with --force.")
            }
            commit(actions) { [refusal] result in
                completion(result.flatMap { refusal.map { .failure($0) } ?? .success(()) })
            }
        }
    }

    /// Removes a mirror whose topics are all promoted.
    package func remove(_ name: String, then completion: @escaping Completion<Void>) {
        caughtUp(completion) { [self] () throws(Fault) in
            try context.state.check(removing: name)
            commit([.remove(name)], then: completion)
        }
    }

    /// Finds the topics that ``abandon(_:deleting:then:)`` would delete.
    package func topics(
        abandoning name: String, then completion: @escaping Completion<[ClusterState.Topic]>
    ) {
        caughtUp(completion) { [context] () throws(Fault) in
            completion(.success(try context.state.topics(abandoning: name)))
        }
    }

    /// Removes a mirror and deletes the topics that it still copies, or changes nothing.
    ///
    /// - Parameter ids: The topics that may be deleted; any other one prevents the removal.
    package func abandon(
        _ name: String, deleting ids: [TopicID], then completion: @escaping Completion<Void>
    ) {
        guard !ids.isEmpty else { return remove(name, then: completion) }
        context.host.control(
            { node, done throws(Fault) in try node.mirrors.abandon(name, deleting: ids, then: done)
            },
            then: awaitingEffect(completion))
    }

    private func commit(
        _ actions: [MirrorChange.Action], then completion: @escaping Completion<Void>
    ) {
        context.commit(actions, then: awaitingEffect(completion))
    }

    /// The callback of a change, which continues once the change acts on the servers.
    private func awaitingEffect(_ completion: @escaping Completion<Void>) -> Completion<Void> {
        step(of: completion) { [context] _ in
            context.host.control({ $0.proposals.awaitEffect(then: $1) }, then: completion)
        }
    }

    /// Imports the offsets of groups now.
    ///
    /// - Parameter groups: Patterns; none for those of the mirror.
    package func sync(
        _ name: String, groups: [String], then completion: @escaping Completion<Synced>
    ) {
        caughtUp(completion) { [context] () throws(Fault) in
            try Mirror.check(patterns: groups)
            let (mirror, source) = (try context.state.mirror(name), context.source(name))
            let (patterns, topics) = (
                groups.isEmpty ? mirror.groups : groups, context.topics(of: name).filter(\.isMirror)
            )
            let checked = step(of: completion) {
                (active: [(group: SourceGroups.Group, topic: String)]) in
                context.callController(
                    RefreshCall(mirror: name, readsTopics: false, groups: patterns)
                ) { result in
                    completion(
                        result.map {
                            Synced(
                                offsets: Self.offsets(in: $0.groups, of: topics),
                                activeGroups: active.map(\.group.id))
                        })
                }
            }
            let located = step(of: completion) { (layout: SourceLayout) in
                SourceGroups(source: source, layout: layout).consumers(
                    of: Set(topics.map(\.name)), matching: patterns, then: checked)
            }
            source.layout(of: topics.map(\.name), clusterID: mirror.clusterID, then: located)
        }
    }

    private static func offsets(in groups: [GroupOffsets], of topics: [ClusterState.Topic])
        -> [Synced.Offset]
    {
        let names = Dictionary(topics.map { ($0.id, $0.name) }) { first, _ in first }
        return groups.flatMap { group in
            group.entries.map {
                Synced.Offset(
                    group: group.group, topic: names[$0.topic] ?? "", partition: Int($0.partition),
                    offset: $0.offset.rawValue, isImported: $0.error == nil)
            }
        }.sorted { ($0.group, $0.topic, $0.partition) < ($1.group, $1.topic, $1.partition) }
    }

    /// Promotes the topics that match patterns, and continues with their last status as mirrors.
    ///
    /// - Parameters:
    ///   - isForced: Whether the source is not asked.
    ///   - gap: The offsets that each partition leaves out; only when forced.
    ///   - isDryRun: Whether only the status is read.
    package func promote(
        _ patterns: [String], isForced: Bool, gap: Int64, isDryRun: Bool,
        then completion: @escaping Completion<[MirrorStatus.Topic]>
    ) {
        let begin = { [context] () throws(Fault) in
            let topics = try Self.topics(matching: patterns, in: context.state)
            guard (0...MirroredTopic.gapMax).contains(gap), isForced || gap == 0 else {
                throw Fault(
                    .invalidArgument, "a gap needs a forced promotion, and has up to 2^42 offsets")
            }
            ClusterReport.read(of: topics.map(\.id), in: context) { report in
                let last = topics.map { MirrorStatus.Topic($0, isPaused: false, report) }
                guard !isDryRun else { return completion(.success(last)) }
                Promotion(of: topics.map(\.id), isForced: isForced, gap: gap, context).run {
                    completion($0.map { last })
                }
            }
        }
        caughtUp(completion, begin)
    }

    private static func topics(matching patterns: [String], in state: ClusterState) throws(Fault)
        -> [ClusterState.Topic]
    {
        try Mirror.check(patterns: patterns)
        let topics = state.topics.filter {
            $0.mirror != nil && Mirror.matches($0.name, anyOf: patterns)
        }
        let unmatched = patterns.first { pattern in
            !topics.contains { Mirror.matches($0.name, anyOf: [pattern]) }
        }
        guard unmatched == nil, !topics.isEmpty else {
            throw Fault(
                .topicNotFound, "no topic of a mirror matches \(TopicName.quoted(unmatched ?? ""))",
                hint: "cordwood mirror status lists them.")
        }
        return topics
    }

    /// Reads the access rules of a source, which need not have a mirror.
    package func rules(of name: String, then completion: @escaping Completion<Rules>) {
        var request = DescribeAclsRequest()
        // 1 is any.
        (
            request.resourceTypeFilter, request.patternTypeFilter, request.operation,
            request.permissionType
        ) = (1, 1, 1, 1)
        (request.resourceNameFilter, request.principalFilter, request.hostFilter) = (nil, nil, nil)
        let read = step(of: completion) { (response: DescribeAclsResponse) throws(Fault) in
            guard response.errorCode == .none else {
                throw Fault(source: response.errorCode, about: "its cluster", needing: "Describe")
            }
            var found = Rules()
            for resource in response.resources {
                for acl in resource.acls {
                    do throws(Fault) {
                        found.rules.append(
                            try AccessRule(
                                resourceType: resource.resourceType, name: resource.resourceName,
                                patternType: resource.patternType, principal: acl.principal,
                                host: acl.host,
                                operation: acl.operation, permissionType: acl.permissionType))
                    } catch {
                        found.refused.append(
                            "\(TopicName.quoted(acl.principal)) on \(TopicName.quoted(resource.resourceName)): \(error.message)"
                        )
                    }
                }
            }
            found.rules.sort()
            completion(.success(found))
        }
        context.source(name).send(SourceRequest(request, .describeAcls, 1...3, to: nil), then: read)
    }
}
