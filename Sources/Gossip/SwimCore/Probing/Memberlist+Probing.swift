// SPDX-License-Identifier: Apache-2.0

internal import SerfWire

/// The failure detector, which probes one node after the other (SWIM 3.1).
extension Memberlist {
    /// Starts the next probe, once per probe interval.
    ///
    /// With a bad health score a probe can exceed the interval; the next one then waits.
    mutating func probeIsDue(
        delegate: inout some MemberlistDelegate, into effects: inout [SwimEffect]
    ) {
        guard probe == nil else {
            owesProbe = true
            return
        }
        owesProbe = false
        guard let node = nextToProbe() else { return }
        begin(probing: node, delegate: &delegate, into: &effects)
    }

    private mutating func nextToProbe() -> SwimNode? {
        for _ in 0...table.count {
            if table.cursor >= table.count { beginRound() }
            let node = table.records[table.cursor].node
            table.cursor += 1
            if node.name != name, !node.isGone { return node }
        }
        return nil
    }

    /// Starts a new round, and removes nodes that have been gone for long.
    private mutating func beginRound() {
        let (own, now, timeout) = (name, now, settings.gossipToTheDead)
        table.beginRound(using: &random) { record in
            record.node.isGone && record.node.name != own
                && now.duration(since: record.node.changed) > timeout
        }
    }

    private mutating func begin(
        probing node: SwimNode, delegate: inout some MemberlistDelegate,
        into effects: inout [SwimEffect]
    ) {
        sequence &+= 1
        let timer = timers.set(.probeTimeout, at: now + settings.probeTimeout)
        probe = Probe(
            node: node, sequence: sequence, sent: now,
            deadline: now + settings.probeInterval * (healthScore + 1), timer: timer)
        effects.append(.observe(.probeSent(node: node.name)))
        let ping = SwimMessage.ping(
            Ping(sequence: sequence, node: node.name, source: ownSource))
        guard node.state == .suspect else {
            sendWithGossip(ping, to: node.endpoint, delegate: &delegate, into: &effects)
            return
        }
        // The node must learn of the suspicion to refute it (Lifeguard IV-C).
        let suspect = SwimMessage.suspect(
            Suspect(incarnation: node.incarnation, node: node.name, from: name))
        send(
            [ping.encoded(), suspect.encoded()], to: node.endpoint, crc: checksums(node),
            into: &effects)
    }

    /// Probes indirectly after the probe timeout: through helpers, and over a stream.
    mutating func askOthers(
        delegate: inout some MemberlistDelegate, into effects: inout [SwimEffect]
    ) {
        guard var current = probe, !current.isIndirect else {
            preconditionFailure("a probe timeout without its probe")
        }
        current.isIndirect = true
        // If this node itself was delayed, extend the deadline: answers may be unread.
        let late = now.duration(since: current.sent + settings.probeTimeout)
        current.deadline = current.deadline + max(.zero, late)
        current.timer = timers.set(.probeEnd, at: current.deadline)
        let node = current.node
        let (own, target) = (name, node.name)
        let helpers = table.sample(settings.indirectChecks, using: &random) { other in
            other.state == .alive && other.name != own && other.name != target
        }
        current.nacksExpected = helpers.reduce(0) { $0 + ($1.canNack ? 1 : 0) }
        if node.canBePingedByStream {
            current.stream = openStream(
                to: node.endpoint,
                request: .ping(
                    Ping(sequence: current.sequence, node: node.name, source: ownSource)),
                timeout: current.deadline.duration(since: now), for: .probe, into: &effects)
        }
        probe = current
        for helper in helpers {
            let request = IndirectPing(
                sequence: current.sequence, target: node.endpoint, node: node.name,
                wantsNack: helper.canNack, source: ownSource)
            sendWithGossip(
                .indirectPing(request), to: helper.endpoint, delegate: &delegate, into: &effects)
        }
    }

    /// Processes an ack, to a probe or to a ping on behalf of another node.
    ///
    /// An ack with an unknown sequence number costs two lookups.
    mutating func receive(
        _ ack: Ack, delegate: inout some MemberlistDelegate, into effects: inout [SwimEffect]
    ) {
        if let relay = relays.removeValue(forKey: ack.sequence) {
            timers.cancel(relay.timer)
            let answer = SwimMessage.ack(Ack(sequence: relay.sequence, payload: []))
            sendWithGossip(answer, to: relay.requester, delegate: &delegate, into: &effects)
            return
        }
        guard let probe, probe.sequence == ack.sequence else { return }
        if !probe.isIndirect {
            // The round trip of a helper's ack would not measure the path to the node.
            delegate.acknowledged(
                probe.node, roundTrip: now.duration(since: probe.sent), payload: ack.payload)
        }
        changeHealth(by: -1, into: &effects)
        closeProbe(delegate: &delegate, into: &effects)
    }

    /// Counts a nack: the helper is reachable, but got no answer from the node.
    mutating func receive(_ nack: Nack) {
        guard let current = probe, current.isIndirect, current.sequence == nack.sequence,
            current.nacks < current.nacksExpected
        else { return }
        probe?.nacks += 1
    }

    /// Records the node's answer on the stream.
    ///
    /// The probe continues until its deadline, because an ack may still arrive in a packet.
    mutating func probeStreamAnswered(_ answer: SwimMessage) {
        probe?.stream = nil
        guard case .ack(let ack) = answer, ack.sequence == probe?.sequence else { return }
        probe?.isAnsweredByStream = true
    }

    /// Ends a probe at its deadline, without an ack in a packet.
    mutating func endProbe(
        delegate: inout some MemberlistDelegate, into effects: inout [SwimEffect]
    ) {
        guard let probe, probe.isIndirect else {
            preconditionFailure("the end of a probe that has not begun")
        }
        if probe.isAnsweredByStream {
            effects.append(.observe(.probeByStream(node: probe.node.name)))
            changeHealth(by: -1, into: &effects)
        } else {
            effects.append(.observe(.probeFailed(node: probe.node.name)))
            // Missing nacks suggest that this node itself is slow or cut off (Lifeguard IV-A).
            let missing = probe.nacksExpected - probe.nacks
            changeHealth(by: probe.nacksExpected > 0 ? missing : 1, into: &effects)
            let suspect = Suspect(
                incarnation: probe.node.incarnation, node: probe.node.name, from: name)
            apply(suspect: suspect, delegate: &delegate, into: &effects)
        }
        closeProbe(delegate: &delegate, into: &effects)
    }

    private mutating func closeProbe(
        delegate: inout some MemberlistDelegate, into effects: inout [SwimEffect]
    ) {
        guard let ended = probe else { return }
        timers.cancel(ended.timer)
        if let stream = ended.stream {
            exchanges[stream] = nil
            effects.append(.close(stream))
        }
        probe = nil
        if owesProbe { probeIsDue(delegate: &delegate, into: &effects) }
    }

    /// The address for answers to this node's pings.
    private var ownSource: Source { Source(endpoint: localNode.endpoint, node: name) }
}
