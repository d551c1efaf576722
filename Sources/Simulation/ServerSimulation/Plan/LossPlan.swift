// SPDX-License-Identifier: Apache-2.0

internal import SimulationCore

/// The objects that the bucket of a run loses, with times in milliseconds.
struct LossPlan {
    enum Kind: CaseIterable {
        /// One object of this kind vanishes.
        case segment, tail, page, manifest, point, identity
        /// All objects of one log vanish.
        case folder
        /// The oldest objects vanish, as by a lifecycle rule.
        case expiry
        case emptying
        /// For some time the bucket confirms writes that it does not store.
        case droppedWrites
    }

    /// A loss of the objects that a restore needs.
    struct RestoreLoss {
        var kind: Kind
        /// Whether it comes just before the request, or else once the restore has begun.
        var isEarly: Bool
        /// Whether the operator leaves the missing records out, or else waits for a complete point.
        var skipsMissing: Bool
    }

    let losses: [(time: Int64, kind: Kind)]
    let duringRestore: RestoreLoss
    /// The loss after the cluster has come to rest.
    let last: Kind
    /// The mean time after which an operator looks at the status again.
    let operatorPause: Int64
    /// The seed of all further choices.
    let seed: UInt64

    init(_ random: inout SplitMix64, duration: Int64) {
        // Each seed has only some kinds, so that no kind always hides another.
        let kinds = (0..<random.pick(1...3)).map { _ in
            random.pick(Kind.allCases + [.segment, .manifest, .droppedWrites])
        }
        losses = (0..<random.pick([1, 2, 4, 8])).map { _ in
            (random.time(duration / 4...duration), random.pick(kinds))
        }
        last = random.pick(Kind.allCases)
        operatorPause = random.pick([300, 3000])
        seed = random.next()
        duringRestore = RestoreLoss(
            kind: random.pick([.segment, .segment, .tail, .tail, .page, .manifest, .point, .folder]
            ),
            isEarly: random.happens(percent: 50), skipsMissing: random.happens(percent: 50))
    }
}
