// SPDX-License-Identifier: Apache-2.0

import Records
import Testing

@testable import ClusterCore
@testable import MirrorCore

@Suite("The time in which a mirror cannot have missed tombstones")
struct TombstoneWindowTests {
    private func time(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: 1000 * seconds) }

    /// Fetches once a second from 101 s to 300 s, and returns whether a gap would then stop the copy.
    ///
    /// - Parameter openOffset: The first offset of a transaction that never ends.
    private func stopsLongCopy(
        retention: Int64, accepted: Int64? = nil, caughtUp: Int64 = 100, openOffset: Int64 = .max
    ) -> Bool {
        var window = TombstoneWindow()
        var stop = MirrorStop(.stale, of: 0, "")
        stop.acceptTime = accepted.map { time($0).rawValue }
        window.update(retention: retention, lastStop: stop)
        for second: Int64 in 101...300 {
            window.observe(fetchedEnd: Offset(second), at: time(second), caughtUp: time(caughtUp))
            window.observe(decidedEnd: Offset(min(second, openOffset)))
        }
        return !window.allowsGap(at: time(301), caughtUp: time(caughtUp), hasOpenTransaction: false)
    }

    @Test("a copy that takes longer than the retention stops")
    func long() { #expect(stopsLongCopy(retention: 5000)) }

    @Test("an acceptance lasts until the partition has caught up")
    func accepted() {
        #expect(!stopsLongCopy(retention: 5000, accepted: 100, caughtUp: 1))
        #expect(stopsLongCopy(retention: 5000, accepted: 99, caughtUp: 100))
    }

    @Test("fetches after an interruption do not make up for it")
    func interrupted() { #expect(stopsLongCopy(retention: 5000, accepted: 50, caughtUp: 1)) }

    @Test("a transaction that stays open stops the copy, since its marker may be gone")
    func openTransaction() {
        #expect(stopsLongCopy(retention: 5000, accepted: 100, caughtUp: 1, openOffset: 150))
    }
}
