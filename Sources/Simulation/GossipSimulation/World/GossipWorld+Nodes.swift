// SPDX-License-Identifier: Apache-2.0

internal import SerfCore
internal import SerfWire
internal import SimulationCore
internal import SwimCore

// Starts, stops and commands of nodes, and network faults.
extension GossipWorld {
    mutating func start(_ node: Int) throws(Violation) {
        guard !nodes[node].isUp, !nodes[node].isOut else { return }
        nodes[node].processEpoch += 1
        if nodes[node].hasStarted { marks.insert(.restarted) }
        nodes[node].hasStarted = true
        nodes[node].hasJoined = false
        let processEpoch = nodes[node].processEpoch
        note {
            "\(nodes[node].name) starts its life \(processEpoch) with \(tell(nodes[node].tags))"
        }
        do throws(SerfError) {
            nodes[node].core = try Serf(
                settings: settings, name: nodes[node].name, endpoint: nodes[node].endpoint,
                tags: nodes[node].tags, keyring: nodes[node].keyring, seed: chanceOfNodes.next(),
                at: moment)
        } catch {
            throw Violation("\(nodes[node].name) cannot be made: \(error)")
        }
        watch.started(nodes[node], now)
        try act(node, .start)
        try joinSeeds(node, processEpoch)
    }

    /// Ends a process without notice to the others.
    mutating func stop(_ node: Int) {
        guard nodes[node].isUp else { return }
        note { "\(nodes[node].name) ends" }
        nodes[node].stop()
        watch.stopped(node, now)
    }

    /// Contacts the seeds, which the shell repeats until one has replied.
    mutating func joinSeeds(_ node: Int, _ processEpoch: Int) throws(Violation) {
        guard nodes[node].processEpoch == processEpoch, nodes[node].isUp, !nodes[node].hasJoined
        else { return }
        let seeds = nodes[node].seeds.filter { $0 != node }
        guard !seeds.isEmpty else { return }
        guard nodes[node].isAwake, !watch.deliveries.isJoining(node) else {
            return queue.plan(.join(node: node, processEpoch: processEpoch), at: now + joinRetry)
        }
        try join(node, seeds, replays: replaysEvents, for: .join)
    }

    mutating func join(
        _ node: Int, _ others: [Int], replays: Bool, for purpose: IssuedCommand.Purpose
    ) throws(Violation) {
        watch.deliveries.joinBegins(node)
        try command(
            .join(others.map { nodes[$0].endpoint }, replayEvents: replays), for: purpose, node)
    }

    /// Passes a command to a node that is awake.
    ///
    /// - Returns: The command's number.
    @discardableResult
    mutating func command(
        _ command: Serf.Command, for purpose: IssuedCommand.Purpose, _ node: Int
    ) throws(Violation) -> UInt64 {
        lastCommand += 1
        let id = lastCommand
        commands[id] = IssuedCommand(
            node: node, processEpoch: nodes[node].processEpoch, purpose: purpose)
        if purpose != .respond { note { "\(nodes[node].name) is told: \(tell(command))" } }
        try act(node, .command(CommandID(rawValue: id), command))
        return id
    }

    mutating func ended(
        _ id: CommandID, _ result: Result<CommandOutcome, SerfError>, _ node: Int
    ) throws(Violation) {
        guard let issued = commands.removeValue(forKey: id.rawValue), issued.node == node,
            issued.processEpoch == nodes[node].processEpoch
        else { throw Violation("\(nodes[node].name) ends command \(id.rawValue) a second time") }
        if issued.purpose != .respond {
            note { "\(nodes[node].name) is done with \(issued.purpose): \(tell(result))" }
        }
        switch issued.purpose {
        case .join, .rejoin: joinEnded(issued, result, node)
        case .query(let number):
            try watch.queries.ended(number, id.rawValue, result, at: nodes[node].name)
        case .key(let number): watch.keyReports.append((number, result))
        case .event:
            if case .failure(let error) = result, error != .notRunning(.leaving) {
                throw Violation("\(nodes[node].name) does not send an event: \(error)")
            }
        case .leave, .forceLeave, .tags, .respond: break
        }
    }

    private mutating func joinEnded(
        _ issued: IssuedCommand, _ result: Result<CommandOutcome, SerfError>, _ node: Int
    ) {
        let ignoresOld: Bool
        if case .rejoin(let ignores) = issued.purpose {
            ignoresOld = ignores
        } else {
            ignoresOld = !replaysEvents
        }
        watch.deliveries.joinEnds(node, ignoresOld: ignoresOld, now)
        if case .success(.joined(let count, _)) = result, count > 0 {
            nodes[node].hasJoined = true
        } else if issued.purpose == .join {
            queue.plan(.join(node: node, processEpoch: issued.processEpoch), at: now + joinRetry)
        }
    }

    // MARK: Frozen processes

    mutating func freeze(_ node: Int, for time: Int64) {
        guard nodes[node].isAwake else { return }
        note { "\(nodes[node].name) is frozen for \(Double(time / 1_000_000) / 1000) s" }
        nodes[node].isFrozen = true
        marks.insert(.frozen)
        queue.plan(.thaw(node: node, processEpoch: nodes[node].processEpoch), at: now + time)
    }

    /// Resumes a frozen process.
    ///
    /// Its clock has advanced meanwhile; the process handles either the clock or its socket buffers
    /// first.
    mutating func thaw(_ node: Int, _ processEpoch: Int) throws(Violation) {
        guard nodes[node].processEpoch == processEpoch, nodes[node].isFrozen else { return }
        note { "\(nodes[node].name) thaws; \(nodes[node].waiting.count) things wait" }
        if nodes[node].waitingPackets > 20 { marks.insert(.thawedLate) }
        nodes[node].isFrozen = false
        let waiting = nodes[node].waiting
        nodes[node].waiting = []
        nodes[node].waitingPackets = 0
        nodes[node].waitingStreams = 0
        watch.thawed(node, now)
        let isClockFirst = chanceOfWorld.happens(percent: 50)
        if isClockFirst { try act(node, .tick) }
        for thing in waiting {
            guard nodes[node].processEpoch == processEpoch, nodes[node].isUp else { return }
            switch thing {
            case .packet(let bytes, let from): try act(node, .packet(bytes, from: from))
            case .request(let stream, let body): try deliverRequest(stream, body)
            case .answer(let stream, let body): try deliverAnswer(stream, body)
            case .streamEnd(let stream, let failure): try deliverEnd(stream, failure)
            }
        }
        guard nodes[node].processEpoch == processEpoch, nodes[node].isUp else { return }
        try act(node, .tick)
    }

    // MARK: The network's faults

    mutating func cut(_ links: [GossipEvent.Link], for time: Int64) {
        for link in links { network.cut(link.from, link.to) }
        marks.insert(.linkCut)
        watch.disturbed(now + time)
        queue.plan(.mend(links, era: era), at: now + time)
    }

    mutating func mend(_ links: [GossipEvent.Link], _ era: Int) {
        guard era == self.era else { return }
        note { "\(links.count) links are whole again" }
        for link in links { network.mend(link.from, link.to) }
        watch.disturbed(now)
    }

    mutating func slow(by factor: Int64, loss: Int, for time: Int64) {
        network.slowness *= factor
        network.addedLoss += loss
        watch.disturbed(now + time)
        queue.plan(.clear(slowness: factor, loss: loss, era: era), at: now + time)
    }

    mutating func clear(_ slowness: Int64, _ loss: Int, _ era: Int) {
        guard era == self.era else { return }
        network.slowness /= slowness
        network.addedLoss -= loss
        watch.disturbed(now)
    }

    /// Breaks all open streams.
    mutating func breakStreams() {
        marks.insert(.streamsBroken)
        for number in streams.indices.suffix(200)
        where !streams[number].isOver
            && streams[number].openerEpoch
                == nodes[streams[number].opener].processEpoch
        {
            queue.plan(.streamEnd(stream: number, .closed), at: now)
        }
    }

    /// Removes all faults and resumes frozen processes.
    mutating func calm(_ fair: GossipNetwork.Weather) throws(Violation) {
        era += 1
        network.calm(fair)
        kept = []
        keptMax = 0
        for node in nodes.indices where nodes[node].isFrozen {
            try thaw(node, nodes[node].processEpoch)
        }
        watch.disturbed(now)
    }
}
