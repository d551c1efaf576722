// SPDX-License-Identifier: Apache-2.0

internal import SerfWire
internal import SwimCore

extension Serf {
    /// Executes or starts a command.
    mutating func perform(
        _ command: Command, _ id: CommandID, at now: Moment, into swim: inout [SwimEffect]
    ) {
        do {
            let outcome = try begin(command, id, at: now, into: &swim)
            if let outcome { layer.effects.append(.ended(id, .success(outcome))) }
        } catch {
            layer.effects.append(.ended(id, .failure(error)))
        }
    }

    /// - Returns: The outcome; `nil` if the command is still in progress.
    private mutating func begin(
        _ command: Command, _ id: CommandID, at now: Moment, into swim: inout [SwimEffect]
    ) throws(SerfError) -> CommandOutcome? {
        // Other members still wait for answers while this node leaves.
        if case .respond(let token, let payload) = command, layer.phase == .leaving {
            try layer.respond(payload, to: token)
            return .done
        }
        guard layer.phase == .running else { throw .notRunning(layer.phase) }
        switch command {
        case .join(let endpoints, let replaysEvents):
            return try join(
                endpoints, replaysEvents: replaysEvents, id, at: now, into: &swim)
        case .leave:
            leave(for: id, at: now)
            return nil
        case .forceLeave(let name, let prune):
            return try forceLeave(name, prune: prune, id, at: now)
        case .setTags(let tags):
            return try setTags(tags, id, at: now)
        case .send(let name, let payload, let mayCoalesce):
            try layer.send(name, payload, mayCoalesce: mayCoalesce)
            return .done
        case .query(let request):
            let isPing = request.name == InternalQuery.ping.rawValue && request.payload.isEmpty
            guard isPing || !request.name.hasPrefix(InternalQuery.prefix) else {
                throw .reservedName(request.name)
            }
            try layer.ask(request, for: .command(id))
            return nil
        case .respond(let token, let payload):
            try layer.respond(payload, to: token)
            return .done
        case .key(let command):
            try layer.ask(command, for: id)
            return nil
        }
    }

    // MARK: Joining

    private mutating func join(
        _ endpoints: [Endpoint], replaysEvents: Bool, _ id: CommandID, at now: Moment,
        into swim: inout [SwimEffect]
    ) throws(SerfError) -> CommandOutcome? {
        let limit = layer.settings.swim.exchangesMax
        guard endpoints.count <= limit else { throw .tooMany(limit: limit) }
        try checkRoom()
        guard !endpoints.isEmpty else { return .joined(count: 0, failures: []) }
        var join = CommandTable.Join(command: id, replaysEvents: replaysEvents, streams: [])
        for endpoint in endpoints {
            join.streams.append(
                memberlist.pushPull(
                    with: endpoint, isJoin: true, at: now, delegate: &layer, into: &swim))
        }
        underWay.joins.append(join)
        return nil
    }

    /// Assigns the outcomes of push/pulls to their joins.
    mutating func settleJoins() {
        for outcome in memberlist.takePushPullOutcomes() {
            let index = underWay.joins.firstIndex { $0.streams.contains(outcome.stream) }
            // A push/pull without a join retries a failed member; no command waits for it.
            guard let index else { continue }
            settle(outcome, of: index)
        }
    }

    private mutating func settle(_ outcome: PushPullOutcome, of index: Int) {
        underWay.joins[index].streams.removeAll { $0 == outcome.stream }
        if let failure = outcome.failure {
            underWay.joins[index].failures.append(failure)
        } else {
            underWay.joins[index].count += 1
            // Announce after each push/pull, not once at the end: the next address may take seconds
            // to fail, or may belong to members with a newer clock.
            if layer.phase == .running { layer.announceJoin() }
        }
        guard underWay.joins[index].streams.isEmpty else { return }
        let join = underWay.joins.remove(at: index)
        layer.effects.append(
            .ended(
                join.command,
                join.count > 0
                    ? .success(.joined(count: join.count, failures: join.failures))
                    : .failure(.joinFailed(join.failures))))
    }

    // MARK: Broadcasts

    private mutating func forceLeave(
        _ name: String, prune: Bool, _ id: CommandID, at now: Moment
    ) throws(SerfError) -> CommandOutcome? {
        guard name != layer.name else { throw .ownName }
        guard layer.members[name] != nil else { throw .unknownMember(name) }
        try checkRoom()
        let number = layer.announceLeave(of: name, prune: prune)
        return wait(for: .intent(number), id, at: now)
    }

    private mutating func setTags(
        _ tags: [String: String], _ id: CommandID, at now: Moment
    ) throws(SerfError) -> CommandOutcome? {
        let meta = try Self.encoded(tags)
        try checkRoom()
        let broadcast = memberlist.update(meta: meta, at: now, delegate: &layer)
        return wait(for: .swim(broadcast), id, at: now)
    }

    private mutating func wait(
        for news: CommandTable.News, _ id: CommandID, at now: Moment
    ) -> CommandOutcome? {
        guard memberlist.hasCompany else { return .done }
        underWay.tellings.append(
            CommandTable.Telling(
                command: id, news: news, deadline: now + layer.settings.broadcastTimeout))
        return nil
    }

    private func checkRoom() throws(SerfError) {
        let limit = layer.settings.openCountMax
        guard underWay.count < limit else { throw .tooMany(limit: limit) }
    }

    /// Ends the commands whose broadcast was sent or timed out.
    mutating func settleTellings(
        sentIntents: [BroadcastID], sent: [BroadcastID], at now: Moment
    ) {
        guard !underWay.tellings.isEmpty else { return }
        var waiting: [CommandTable.Telling] = []
        for telling in underWay.tellings {
            let isTold =
                switch telling.news {
                case .intent(let number): sentIntents.contains(number)
                case .swim(let id): sent.contains(id)
                }
            // The members that had to receive the broadcast may be gone.
            if isTold || !memberlist.hasCompany {
                layer.effects.append(.ended(telling.command, .success(.done)))
            } else if telling.deadline <= now {
                layer.effects.append(.ended(telling.command, .failure(.broadcastTimedOut)))
            } else {
                waiting.append(telling)
            }
        }
        underWay.tellings = waiting
    }
}
