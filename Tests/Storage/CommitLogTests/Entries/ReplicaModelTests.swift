// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@Suite("A replica's log beside a list of entries")
struct ReplicaModelTests {
    /// `SEEDS` is the number of histories, so `SEED=n SEEDS=1` repeats one.
    private static let seeds: [UInt64] = {
        let count = ProcessInfo.processInfo.environment["SEEDS"].flatMap(Int.init) ?? 30
        return (0..<UInt64(count)).map { TestSeed.first + $0 }
    }()

    @Test("is the same after any sequence of calls and crashes")
    func histories() throws {
        print("seeds \(Self.seeds.first ?? 0) to \(Self.seeds.last ?? 0)")
        for seed in Self.seeds {
            var model = try ReplicaModel(seed: seed)
            do {
                try model.run(steps: 150)
            } catch {
                let trace = model.trace.suffix(25).joined(separator: "\n")
                Issue.record("SEED=\(seed), step \(model.steps): \(error)\n\(trace)")
                return
            }
        }
    }
}
