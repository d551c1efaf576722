// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("The readiness of a server")
struct ReadinessTests {
    /// The obstacles of a ready server after a change.
    private func obstacles(_ change: (inout Readiness) -> Void) -> [Readiness.Obstacle] {
        var readiness = Readiness()
        (readiness.acceptsClients, readiness.reachesCluster) = (true, true)
        (readiness.isStartRecorded, readiness.hasCaughtUp) = (true, true)
        change(&readiness)
        return readiness.obstacles
    }

    @Test("names each obstacle, the most important first")
    func words() {
        #expect(Readiness().obstacles == [.starting])
        #expect(obstacles { _ in }.isEmpty)
        #expect(obstacles { $0.hasCaughtUp = false } == [.catchingUp])
        #expect(
            obstacles { ($0.isStopping, $0.isRemoved) = (true, true) } == [.removed, .stopping])
        #expect(obstacles { ($0.isHung, $0.hasCaughtUp) = (true, false) } == [.hung, .catchingUp])
        let alone = obstacles { ($0.reachesCluster, $0.isStartRecorded) = (false, false) }
        #expect(alone == [.isolated, .starting])
    }

    @Test("names a full disk in place of its consequences, but not of other obstacles")
    func fullDisk() {
        #expect(obstacles { ($0.isDiskFull, $0.hasCaughtUp) = (true, false) } == [.full])
        #expect(obstacles { ($0.isDiskFull, $0.isStartRecorded) = (true, false) } == [.full])
        #expect(
            obstacles { ($0.isDiskFull, $0.acceptsClients) = (true, false) } == [.starting, .full])
        #expect(
            obstacles { ($0.isDiskFull, $0.reachesCluster) = (true, false) } == [.isolated, .full])
    }
}
