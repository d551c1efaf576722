// SPDX-License-Identifier: Apache-2.0

internal import SimulatedDisk
internal import SimulationCore

/// Makes the bucket of a run lose objects.
final class BucketDamage {
    private let store: BucketService
    private let timeline: Timeline
    private var random: SplitMix64

    init(_ plan: LossPlan, of store: BucketService, _ timeline: Timeline, random: SplitMix64) {
        (self.store, self.timeline, self.random) = (store, timeline, random)
        for loss in plan.losses { timeline.after(loss.time) { [self] in cause(loss.kind) } }
    }

    func cause(_ kind: LossPlan.Kind) {
        timeline.trace("the bucket has a fault: \(kind)")
        let keys = store.bucket.keys
        switch kind {
        case .segment: loseOne(of: keys.filter { $0.hasSuffix(".segment") }, .segmentLost)
        case .tail: loseOne(of: keys.filter { $0.hasSuffix(".tail") }, .tailLost)
        case .page: loseOne(of: keys.filter { $0.hasSuffix(".page") }, .pageLost)
        case .manifest: loseOne(of: keys.filter { $0.hasSuffix(".manifest") }, .manifestLost)
        case .point: loseOne(of: keys.filter { Self.part(1, of: $0) == "points" }, .pointLost)
        case .identity:
            loseOne(of: keys.filter { Self.part(1, of: $0).hasPrefix("identity") }, .identityLost)
        case .folder:
            let ofLogs = keys.filter { Self.part(1, of: $0) == "logs" }
            guard !ofLogs.isEmpty else { return }
            let log = Self.part(2, of: random.pick(ofLogs))
            store.lose(ofLogs.filter { Self.part(2, of: $0) == log })
        case .expiry: store.lose(Array(store.bucket.keysByAge.prefix(random.pick(0...keys.count))))
        case .emptying:
            timeline.mark(.bucketEmptied)
            store.lose(keys)
        case .droppedWrites:
            store.bucket.dropPercent = random.pick([10, 30, 100])
            timeline.after(random.time(200...Self.dropTimeMax)) { [store] in
                store.bucket.dropPercent = 0
            }
        }
    }

    /// The most milliseconds for which writes are dropped.
    static let dropTimeMax: Int64 = 3000

    /// Loses an object, usually one that is still needed.
    private func loseOne(of keys: [String], _ mark: ServersMark) {
        let needed = keys.filter { key in store.ledgers.contains { $0.needs(key) } }
        guard !keys.isEmpty else { return }
        timeline.mark(mark)
        store.lose([random.pick(needed.isEmpty || random.happens(percent: 20) ? keys : needed)])
    }

    private static func part(_ number: Int, of key: String) -> Substring {
        key.split(separator: "/").dropFirst(number).first ?? ""
    }
}
