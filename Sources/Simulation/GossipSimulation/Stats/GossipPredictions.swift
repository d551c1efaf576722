// SPDX-License-Identifier: Apache-2.0

internal import SwimCore

/// The papers' predictions for a cluster.
public struct GossipPredictions: Sendable {
    let nodeCount: Int
    let lossPercent: Int
    let settings: SwimSettings

    private var loss: Double { Double(lossPercent) / 100 }

    /// The average number of protocol periods until some member probes a given node.
    ///
    /// SWIM (Das, Gupta, Motivala 2002) 3.1: each other member picks it with probability 1/(n-1),
    /// so in each period some member does with probability 1 - (1 - 1/(n-1))^(n-1), which
    /// approaches 1 - 1/e; the average is e/(e-1) = 1.58 periods.
    public var periodsUntilProbed: Double {
        let others = nodeCount - 1
        return 1 / (1 - Self.power(1 - 1 / Double(others), others))
    }

    /// The number of gossip rounds until all members know a fact.
    ///
    /// At first each round multiplies the number of informed members by 1 + f, where f is the
    /// fan-out minus losses; at the end each round divides the number of uninformed members by e^f.
    /// The sum is log(n) to base 1 + f, plus ln(n) / f (after Pittel 1987, who proves it for f =
    /// 1).
    public var roundsUntilAllKnow: Double {
        let fanOut = Double(settings.gossipNodes) * (1 - loss)
        let log = GossipBounds.logarithm(nodeCount)
        return log / GossipBounds.logarithm(1 + fanOut) + log / fanOut
    }

    /// The number of failed probes of a healthy node per 1,000, without help from streams.
    ///
    /// The ping or its ack is lost, and so is one of four messages on each of k indirect paths: (1
    /// - (1-p)^2) * (1 - (1-p)^4)^k (SWIM 3.1, where a loss affects a whole path).
    public var failedProbesPerMille: Double {
        let passes = 1 - loss
        let direct = 1 - passes * passes
        let indirect = 1 - Self.power(passes, 4)
        return 1000 * direct * Self.power(indirect, settings.indirectChecks)
    }

    /// The shortest and the longest time between suspicion and failure, in seconds.
    ///
    /// Lifeguard (Dadgar, Phillips, Currey 2018) IV-B: max - (max - min) * ln(c + 1) / ln(k + 1)
    /// after c of k confirmations; min is as in SWIM 4.2, a multiple of the period that grows with
    /// log n.
    public var suspicion: (shortest: Double, longest: Double) {
        let log = max(1, GossipBounds.logarithm(nodeCount) / GossipBounds.logarithm(10))
        let period = Double(settings.probeInterval.nanoseconds) / 1e9
        let shortest = Double(settings.suspicionMult) * log * period
        return (shortest, shortest * Double(settings.suspicionMaxTimeoutMult))
    }

    private static func power(_ base: Double, _ exponent: Int) -> Double {
        var result = 1.0
        for _ in 0..<exponent { result *= base }
        return result
    }
}
