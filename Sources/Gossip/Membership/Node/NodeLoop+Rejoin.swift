// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import SerfCore
internal import SerfWire
internal import SwimCore

/// The state of the rounds in which the node contacts its seeds.
struct Rejoin {
    /// The pauses between rounds.
    var backoff: Backoff<Duration>
    var scheduled: Scheduled<Void>?
    /// Whether a lookup or a join is in progress.
    var isAsking = false
    /// The position of the next round's first address, if not all fit into one round.
    var next = 0
    /// The rounds since another member was alive.
    var roundCount = 0
    /// Why the last round failed that was logged.
    var loggedReason = ""

    /// The maximum number of seed addresses; further ones are ignored.
    static let addressesMax = 4096

    /// Returns the addresses for a round: all, or the next `countMax` in rotation.
    mutating func round(of endpoints: [Endpoint], countMax: Int) -> [Endpoint] {
        guard endpoints.count > countMax else { return endpoints }
        let first = next % endpoints.count
        next = first + countMax
        return Array((endpoints[first...] + endpoints[..<first]).prefix(countMax))
    }
}

/// A seed with the result of its name lookup.
struct ResolvedSeed: Sendable {
    var text: String
    var port: UInt16
    /// Empty if the lookup found no address.
    var addresses: [IPAddress]

    var isLoopback: Bool { addresses.contains(where: \.isLoopback) }

    /// Looks up the names of seeds; blocks.
    static func resolve(_ seeds: [HostAndPort], defaultPort: UInt16) -> [ResolvedSeed] {
        seeds.map { seed in
            // The next round looks up failed names again.
            let addresses = (try? NameLookup.addresses(of: seed.host)) ?? []
            return ResolvedSeed(
                text: seed.host, port: seed.port ?? defaultPort, addresses: addresses)
        }
    }
}

extension NodeLoop {
    /// Whether this node knows no other live member.
    var isAlone: Bool { core.memberCount(of: .alive) <= 1 }

    /// The port of seeds that specify none.
    var seedPort: UInt16 { settings.bindPort == 0 ? 7946 : settings.bindPort }

    /// Starts to contact the seeds, in rounds until another member is alive.
    func beginRejoining() {
        guard !isClosed, !settings.seeds.isEmpty, core.phase == .running, isAlone,
            !rejoin.isAsking, rejoin.scheduled == nil
        else { return }
        rejoin.backoff.reset()
        rejoin.roundCount = 0
        rejoin.loggedReason = ""
        askSeeds()
    }

    func membersChanged(_ event: SerfEvent) {
        switch event {
        case .failed, .left, .reaped:
            report()
            beginRejoining()
        case .joined, .updated: report()
        case .user, .query: break
        }
    }

    private func askSeeds() {
        rejoin.scheduled = nil
        guard !isClosed, core.phase == .running, isAlone else { return }
        rejoin.isAsking = true
        // `start()` has validated the seeds.
        let seeds = settings.seeds.compactMap { try? HostAndPort($0) }
        let port = seedPort
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) {
            ResolvedSeed.resolve(seeds, defaultPort: port)
        }.assumeIsolated().whenComplete { result in
            // The pool fails only after its shutdown, when the process is ending.
            self.ask((try? result.get()) ?? [])
        }
    }

    private func ask(_ seeds: [ResolvedSeed]) {
        guard !isClosed else { return }
        do {
            let endpoints = rejoin.round(
                of: try self.endpoints(of: seeds), countMax: settings.serf.swim.exchangesMax)
            guard !endpoints.isEmpty else {
                return roundEnded("the seeds refer to this node or cannot be resolved")
            }
            command(
                .join(endpoints, replayEvents: false),
                waiter: CommandWaiter { [weak self] result in
                    switch result {
                    case .success: self?.roundEnded("no other member is alive")
                    case .failure(let error): self?.roundEnded(error.message)
                    }
                })
        } catch {
            close(error)
        }
    }

    /// Returns all addresses of all seeds, without this node's own.
    ///
    /// - Throws: If a seed is on another machine, but this node advertises a loopback address.
    func endpoints(of seeds: [ResolvedSeed]) throws(MembershipError) -> [Endpoint] {
        var endpoints: [Endpoint] = []
        for seed in seeds where !seed.addresses.isEmpty {
            try AdvertisedAddress.check(endpoint, reaches: seed.text, isLoopback: seed.isLoopback)
            for address in seed.addresses {
                let endpoint = Endpoint(address: address, port: seed.port)
                guard !isOwn(endpoint), !endpoints.contains(endpoint),
                    endpoints.count < Rejoin.addressesMax
                else { continue }
                endpoints.append(endpoint)
            }
        }
        return endpoints
    }

    private func isOwn(_ other: Endpoint) -> Bool {
        if other == endpoint || other == bound { return true }
        guard bound.address.isUnspecified, other.port == bound.port else { return false }
        return other.address.isLoopback || AdvertisedAddress.ofMachine().contains(other.address)
    }

    private func roundEnded(_ reason: String) {
        rejoin.isAsking = false
        guard !isClosed, isAlone else { return }
        let pause = rejoin.backoff.next()
        rejoin.roundCount += 1
        // The first round often fails because the servers of a cluster start at the same time.
        if rejoin.roundCount > 1, reason != rejoin.loggedReason {
            rejoin.loggedReason = reason
            log.logger.notice(
                "no seed has responded; retrying",
                metadata: ["seeds": "\(settings.seeds)", "reason": "\(reason)"])
        }
        rejoin.scheduled = eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(pause)) {
            [weak self] in self?.askSeeds()
        }
    }
}
