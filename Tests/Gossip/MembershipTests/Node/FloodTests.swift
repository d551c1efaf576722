// SPDX-License-Identifier: Apache-2.0

import Glibc
import MetricsTestKit
import NIOCore
import SerfCore
import SerfWire
import SwimCore
import TestSupport
import Testing

@testable import Membership

/// The effects of a flood of forged packets.
@Suite struct FloodTests {
    private let metrics = TestMetrics()

    /// Sends forged packets as fast as one socket allows, until the task is cancelled.
    private static func flood(_ endpoint: Endpoint) async throws {
        let target = try #require(endpoint.socketAddress)
        let descriptor = socket(AF_INET, CInt(SOCK_DGRAM.rawValue), 0)
        try #require(descriptor >= 0)
        defer { close(descriptor) }
        var packet: [UInt8] = [1] + (0..<120).map { UInt8($0) }
        var number = 0
        while !Task.isCancelled {
            for _ in 0..<1000 {
                number += 1
                withUnsafeBytes(of: number) { packet.replaceSubrange(1..<9, with: $0) }
                _ = target.withSockAddr { address, size in
                    sendto(descriptor, packet, packet.count, 0, address, socklen_t(size))
                }
            }
            await Task.yield()
        }
    }

    /// The probes of each node that were answered, or still wait for their answer.
    private func probesNotFailed() throws -> [Int64] {
        try ["first", "second"].map { name in
            try metrics.expectCounter("serf_probes_total", [("node", name)]).totalValue
                - metrics.expectCounter("serf_probe_failures_total", [("node", name)]).totalValue
        }
    }

    @Test("forged packets neither stop two nodes nor make them fail each other")
    func forged() async throws {
        try await withPair(metricsFactory: metrics) {
            $0.keys = [someKey]
            // A busy machine may miss the deadline of a probe, and the flood displaces the packets
            // that would end the suspicion.
            $0.serf.swim.suspicionMult = 600
        } _: { first, second in
            let endpoint = try await first.boundEndpoint
            let events = [first.events(), second.events()]
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await Self.flood(endpoint) }
                try await eventually("forged packets were counted") {
                    try await first.dropped(.undecryptable) > 1000
                }
                let probesBefore = try probesNotFailed()
                // During the flood, the node still answers its callers.
                for number in 0..<5 {
                    for _ in 0..<100 { #expect(try await first.members.count == 2) }
                    try await first.setTags(["number": "\(number)"])
                }
                try await eventually("each node has answered two probes during the flood") {
                    try zip(probesNotFailed(), probesBefore).allSatisfy { $0 - $1 > 2 }
                }
                group.cancelAll()
                try await group.waitForAll()
            }
            try await eventually("both hear each other") {
                try await second.query(.ping).all().acks.sorted() == ["first", "second"]
            }
            for (node, stream) in zip([first, second], events) {
                #expect(try await node.statistics.members[.alive] == 2)
                await node.close()
                for await case .event(.failed(let members)) in stream {
                    Issue.record("\(members.map(\.name)) failed")
                }
            }
        }
    }

    @Test("garbage without keys does no harm either") func garbage() async throws {
        try await withPair { first, second in
            try await RawPeer.with { peer in
                let endpoint = try await first.boundEndpoint
                var random = TestSeed.generator()
                for _ in 0..<5000 {
                    let count = Int.random(in: 0...200, using: &random)
                    let bytes = (0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }
                    try await peer.send(bytes, to: endpoint)
                }
            }
            let pinged = try await second.query(.ping).all()
            #expect(pinged.acks.sorted() == ["first", "second"])
            #expect(try await first.status(of: "second") == .alive)
            #expect(try await first.dropped(.malformed) > 1000)
        }
    }
}
