// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("Servers beside the members of a cluster")
struct MembershipReviewTests {
    private static let id = StoreID(rawValue: 101)

    private func member(
        _ name: String, _ tags: [String: String], _ status: ClusterMember.Status = .alive
    ) -> ClusterMember {
        ClusterMember(
            name: name, address: "\(name):8401", status: status, since: 0,
            tags: (["cluster": "prod"].merging(tags) { $1 }).map { .init($0.key, $0.value) })
    }

    private func tags(_ number: UInt32, of cluster: StoreID = id) -> [String: String] {
        [
            "id": StoreID(rawValue: 100 + UInt128(number)).text,
            "place": PublishedServer.place(number, in: cluster),
        ]
    }

    private func problems(
        _ kind: ClusterProblem.Kind, _ state: ClusterState, _ members: [ClusterMember] = [],
        copies: [ServerReport.Refusal] = []
    ) -> [ClusterProblem] {
        var report = ServerReport(time: 0)
        report.copies = copies
        return ClusterSurvey(
            asker: 1, cluster: state, connected: [1, 2],
            answers: [1: .init(report), 2: .init(report)], members: members, clusterName: "prod"
        ).health.problems.filter { $0.kind == kind }
    }

    @Test("another living cluster with the same name is an error")
    func foreign() {
        let other = StoreID(rawValue: 9)
        let members = [
            member("a", tags(1)), member("x", tags(1, of: other)), member("y", tags(2, of: other)),
            member("z", tags(1, of: StoreID(rawValue: 8)), .failed), member("agent", [:]),
        ]
        let found = problems(.foreignCluster, cluster(of: 1), members)
        #expect(found.map(\.isWarning) == [false])
        #expect(found.first?.message.hasSuffix("x at x:8401, y at y:8401") == true)
    }

    @Test("a standalone server is a warning in a cluster, and none among its kind")
    func standalone() {
        let members = [member("x", ["id": Self.id.text])]
        #expect(problems(.foreignCluster, cluster(of: 1), members).map(\.isWarning) == [true])
        #expect(problems(.foreignCluster, ClusterState(), members).isEmpty)
    }

    @Test("founders that have not joined are an error")
    func founders() {
        let founder = member("a", tags(1).merging(["expect": "3"]) { $1 })
        #expect(problems(.notAdmitted, cluster(of: 2), [founder]).map(\.isWarning) == [false])
        #expect(problems(.notAdmitted, cluster(of: 3), [founder]).isEmpty)
        let notice = SeedNotice(
            list: "l", position: 1, store: StoreID(rawValue: 102), promise: Self.id)
        let seed = member("b", ["seed": notice.text])
        #expect(problems(.notAdmitted, cluster(of: 1), [seed]).map(\.isWarning) == [false])
        #expect(problems(.notAdmitted, cluster(of: 2), [seed]).isEmpty)
    }

    @Test("a removed server is named, but not one that is newer than the state")
    func removed() {
        var state = cluster(of: 3)
        state.apply(.server(.setMode(3, .draining)))
        state.apply(.server(.remove(3)))
        #expect([0, 1, 2, 3, 4].filter(state.hasRemoved) == [3])
        let found = problems(.notAdmitted, state, [member("c", tags(3)), member("d", tags(4))])
        #expect(
            found.map(\.message) == [
                "server 3 (c) was removed, but gossip still lists it at c:8401"
            ])
    }

    @Test("a copy is named once, whichever servers have refused it")
    func copies() {
        let copy = ServerReport.Refusal(name: "a copy", reason: "why")
        let found = problems(.copyRefused, cluster(of: 2), copies: [copy])
        #expect(found.map(\.message) == ["a copy was rejected: why"])
        var report = ServerReport(time: 0)
        report.copies = [copy]
        #expect(ServerReport(report.encoded)?.copies == [copy])
    }
}
