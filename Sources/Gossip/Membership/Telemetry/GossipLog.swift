// SPDX-License-Identifier: Apache-2.0

internal import Logging
internal import NIOCore
internal import SerfCore
internal import SerfWire
internal import SwimCore

/// The log lines of a node, which contain neither keys nor payloads.
///
/// Lines that peers can cause are limited in rate; the metrics count all occurrences.
///
/// Owner: the node's event loop.
struct GossipLog {
    let logger: Logger
    private var refusals = LineLimit()
    private var malformed = LineLimit()

    init(logger: Logger) { self.logger = logger }

    // MARK: Events

    func log(_ event: SerfEvent) {
        switch event {
        case .joined(let members): log("member joined", members)
        case .left(let members): log("member left", members)
        case .failed(let members): log("member failed", members)
        case .updated(let members): log("member updated", members)
        case .reaped(let members): log("member reaped", members)
        case .user(let event):
            logger.debug("user event", metadata: ["name": "\(event.name)"])
        case .query(let query):
            logger.debug("query", metadata: ["name": "\(query.name)", "from": "\(query.from)"])
        }
    }

    private func log(_ what: Logger.Message, _ members: [Member]) {
        for member in members {
            logger.info(
                what, metadata: ["member": "\(member.name)", "address": "\(member.endpoint)"])
        }
    }

    // MARK: Observations

    mutating func log(_ observation: SwimObservation) {
        switch observation {
        case .probeSent, .overloaded: break
        case .probeFailed(let node):
            logger.debug("probe failed", metadata: ["member": "\(node)"])
        case .probeByStream(let node):
            warn(
                "member responds over TCP only; UDP packets to or from it are being lost",
                ["member": "\(node)"])
        case .suspected(let node, let from), .suspicionConfirmed(let node, let from):
            logger.debug(
                "member suspected", metadata: ["member": "\(node)", "from": "\(from)"])
        case .refuted(let incarnation):
            warn(
                "refuted a claim that this node is dead",
                ["incarnation": "\(incarnation)"])
        case .healthChanged(let score):
            logger.debug("health score changed", metadata: ["score": "\(score)"])
        case .malformed(let from, let error):
            debug("cannot decode a gossip message", ["from": "\(from)", "reason": "\(error)"])
        case .refused(let node, let reason):
            warn("member rejected", ["member": "\(node)", "reason": "\(reason)"])
        case .conflict(let node, let known, let other):
            warn(
                "node name conflict",
                ["member": "\(node)", "known": "\(known)", "other": "\(other)"])
        case .queueOverflow(let count):
            warn("gossip message dropped: the queue is full", ["count": "\(count)"])
        case .pushPullFailed(let failure):
            logger.debug(
                "exchange with a member failed",
                metadata: ["address": "\(failure.endpoint)", "reason": "\(failure.reason)"])
        }
    }

    mutating func log(_ observation: SerfObservation) {
        switch observation {
        case .malformed(let error): debug("cannot decode a gossip message", ["reason": "\(error)"])
        case .misplaced(let type): debug("unexpected gossip message type", ["type": "\(type)"])
        case .intentDropped(let node):
            debug("intent dropped: the buffer is full", ["member": "\(node)"])
        case .eventDropped(let name): warn("event dropped", ["name": "\(name)"])
        case .queryDropped(let name): warn("query dropped", ["name": "\(name)"])
        case .unknownQuery(let name): debug("unknown internal query", ["name": "\(name)"])
        case .expressionRefused(let expression):
            debug("invalid query filter", ["expression": "\(expression)"])
        case .queueOverflow(let queue, let dropped):
            warn(
                "gossip message dropped: the queue is full",
                ["queue": "\(queue)", "count": "\(dropped)"])
        case .leaveRefuted:
            warn("refuted a claim that this node is leaving", [:])
        case .reconnecting(let node):
            logger.debug("reconnecting to a failed member", metadata: ["member": "\(node)"])
        case .nameConflict(let node, let known, let other):
            warn(
                "node name conflict",
                ["member": "\(node)", "known": "\(known)", "other": "\(other)"])
        case .conflictResolved(let agreeing, let answers):
            logger.warning(
                "queried members to resolve a name conflict",
                metadata: ["agreeing": "\(agreeing)", "answers": "\(answers)"])
        case .relayed(let to):
            logger.trace("response relayed", metadata: ["to": "\(to)"])
        case .keyQuery(let name, let isSuccess, let message):
            logger.info(
                "keyring request handled",
                metadata: [
                    "query": "\(name)", "done": "\(isSuccess)", "message": "\(message)",
                ])
        case .coordinateRefused(let node):
            debug("invalid network coordinate", ["member": "\(node)"])
        }
    }

    /// Logs a packet or stream that was not accepted or not sent; the metrics count it.
    mutating func dropped(_ reason: DropReason, peer: Endpoint?) {
        debug(
            "dropped",
            ["reason": "\(reason.rawValue)", "peer": "\(peer.map(String.init(describing:)) ?? "")"])
    }

    // MARK: Limits

    private mutating func warn(_ message: Logger.Message, _ metadata: Logger.Metadata) {
        guard let withheld = refusals.admit(at: .now()) else { return }
        logger.warning(message, metadata: Self.adding(withheld, to: metadata))
    }

    private mutating func debug(
        _ message: Logger.Message, _ metadata: @autoclosure () -> Logger.Metadata
    ) {
        guard logger.logLevel <= .debug, let withheld = malformed.admit(at: .now()) else { return }
        logger.debug(message, metadata: Self.adding(withheld, to: metadata()))
    }

    private static func adding(_ withheld: Int, to metadata: Logger.Metadata) -> Logger.Metadata {
        withheld == 0
            ? metadata : metadata.merging(["withheld_before": "\(withheld)"]) { first, _ in first }
    }
}
