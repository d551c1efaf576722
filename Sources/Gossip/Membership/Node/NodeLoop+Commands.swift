// SPDX-License-Identifier: Apache-2.0

internal import CoreMetrics
internal import NIOCore
internal import NIOPosix
internal import SerfCore
internal import SwimCore

extension NodeLoop {
    /// Passes a command to the core.
    ///
    /// - Returns: The ID of the command; `nil` if it has already ended.
    @discardableResult
    func command(_ command: Serf.Command, waiter: CommandWaiter) -> CommandID? {
        guard !isClosed else {
            waiter.end(.failure(MembershipError(.closed, "the node was closed")))
            return nil
        }
        lastCommand += 1
        let id = CommandID(rawValue: lastCommand)
        commands[id] = waiter
        receive(.command(id, command))
        return commands[id] == nil ? nil : id
    }

    /// Looks up the seeds' names and joins their addresses.
    func join(
        _ seeds: [HostAndPort], replayEvents: Bool,
        end: @escaping (Result<CommandOutcome, MembershipError>) -> Void
    ) {
        let port = seedPort
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) {
            ResolvedSeed.resolve(seeds, defaultPort: port)
        }.assumeIsolated().whenComplete { result in
            // The pool fails only after its shutdown, when the process is ending.
            let resolved = (try? result.get()) ?? []
            do throws(MembershipError) {
                let endpoints = try self.endpoints(of: resolved)
                guard !endpoints.isEmpty else {
                    let names = seeds.map(\.host).joined(separator: ", ")
                    throw MembershipError(
                        .unknownHost, "no address to join at \(names) other than this node's own")
                }
                self.command(
                    .join(endpoints, replayEvents: replayEvents), waiter: CommandWaiter(end: end))
            } catch {
                end(.failure(error))
            }
        }
    }

    /// Leaves the cluster and then closes; a second call waits for the first leave.
    func leave(end: @escaping (Result<CommandOutcome, MembershipError>) -> Void) {
        guard core.phase == .running else {
            // Report success when the leave in progress has finished.
            closed.futureResult.assumeIsolated().whenComplete { _ in end(.success(.done)) }
            return
        }
        rejoin.scheduled?.cancel()
        command(.leave, waiter: CommandWaiter(end: end))
    }

    /// Returns the current statistics of the node.
    func statistics() -> NodeStatistics {
        NodeStatistics(
            healthScore: core.health, members: memberCounts, queueDepths: queueDepths,
            isEncrypted: seal.isEncrypting, sockets: counts, gossip: core.counters)
    }

    var memberCounts: [MemberStatus: Int] {
        Dictionary(
            uniqueKeysWithValues: MemberStatus.allCases.map { ($0, core.memberCount(of: $0)) })
    }

    private var queueDepths: [GossipQueueName: Int] {
        let depths = core.queueDepths
        return [
            .memberlist: depths.swim, .intents: depths.intents, .queries: depths.queries,
            .events: depths.events,
        ]
    }

    /// Updates all gauges and counters.
    func report() {
        metrics.record(members: memberCounts)
        metrics.record(queues: queueDepths)
        metrics.healthScore.record(core.health)
        metrics.report(sockets: counts, gossip: core.counters)
    }
}
