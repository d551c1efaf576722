// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("The state of a hung server")
struct HangStateTests {
    /// The state of server 1, which is hung.
    private func state(
        _ cause: Hang.Cause, connected: Set<UInt32>, alsoHung: [UInt32] = []
    ) -> HangState {
        let hang = Hang(cause, detail: "for 5 s")
        var survey = ClusterSurvey(
            asker: 1, cluster: ClusterState(), connected: connected, answers: [:])
        for server in alsoHung + [1] { survey.hangs[server] = hang }
        return HangState(hang, by: survey)
    }

    @Test("a server stands aside only if two others work")
    func standingAside() {
        #expect(state(.disk, connected: [1, 2, 3]).isStandingAside)
        #expect(state(.disk, connected: [1, 2, 3, 4], alsoHung: [4]).isStandingAside)
        #expect(!state(.disk, connected: [1]).isStandingAside)
        #expect(!state(.disk, connected: [1, 2]).isStandingAside)
        #expect(!state(.disk, connected: [1, 2, 3], alsoHung: [3]).isStandingAside)
    }

    @Test("a hung disk fails readiness, and never liveness")
    func disk() {
        for state in [state(.disk, connected: [1]), state(.disk, connected: [1, 2, 3])] {
            #expect(state.preventsReadiness && !state.needsRestart)
        }
    }

    @Test("a hung thread fails both probes, unless it hangs on the other servers too")
    func thread() {
        let single = state(.thread, connected: [1, 2, 3])
        #expect(single.preventsReadiness && single.needsRestart)
        let common = state(.thread, connected: [1, 2, 3], alsoHung: [2, 3])
        #expect(!common.preventsReadiness && !common.needsRestart)
        #expect(!state(.thread, connected: [1, 2, 3, 4, 5], alsoHung: [2]).isStandingAside)
    }

    @Test("the refusal of a report names the hang, and no other fault does")
    func refusal() {
        let disk = Fault(.unreachable, "disk hung: for 5 s")
        #expect(Hang(.disk, detail: "for 5 s").refusal == disk)
        #expect(Hang(refusal: disk) == Hang(.disk, detail: "for 5 s"))
        #expect(Hang(refusal: Fault(.unreachable, "thread hung: log"))?.cause == .thread)
        #expect(Hang(refusal: Fault(.unreachable, "not connected to server 2")) == nil)
    }
}
