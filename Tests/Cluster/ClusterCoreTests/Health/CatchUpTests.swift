// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("Catching up after a start")
struct CatchUpTests {
    private typealias Follower = ServerReport.Follower

    private static let topic = TopicID(high: 1, low: 1)
    private let good = Follower(server: 3, isVoter: true, isInSync: true, missingCount: 0)
    private let behind = Follower(server: 3, isVoter: true, isInSync: false, missingCount: 900)
    private let learner = Follower(server: 3, isVoter: false, isInSync: true, missingCount: 0)

    /// A survey by server 3, whose replicas server 1 leads; `nil` is a partition without a leader.
    ///
    /// Server 2 always lags, which must not matter.
    private func survey(
        _ partitions: [Follower?], metadata: Follower? = nil,
        wanted: ReplicaSet = ReplicaSet(voters: [1, 2, 3])
    ) -> ClusterSurvey {
        var state = cluster(of: 3)
        state.apply(
            .topic(
                .create(
                    id: Self.topic, name: "orders", partitions: partitions.map { _ in wanted },
                    settings: [])))
        let other = Follower(server: 2, isVoter: true, isInSync: false, missingCount: 900)
        var report = ServerReport(time: 0)
        report.leaderships = [
            .init(
                topic: ServerReport.controller, partition: 0, term: 1,
                followers: [other, metadata ?? good])
        ]
        for case (let number, let follower?) in partitions.enumerated() {
            report.leaderships.append(
                .init(
                    topic: Self.topic, partition: UInt32(number), term: 1,
                    followers: [other, follower]))
        }
        return ClusterSurvey(
            asker: 3, cluster: state, connected: [1, 2, 3],
            answers: [1: .init(report), 3: .init(ServerReport(time: 0))])
    }

    /// Whether the server has caught up after each survey.
    private func results(_ surveys: [ClusterSurvey], every interval: Int64 = 60_000) -> [Bool] {
        var catchUp = CatchUp()
        return surveys.enumerated().map { number, survey in
            catchUp.apply(survey, at: Int64(number) * interval)
            return catchUp.isComplete
        }
    }

    @Test("does not wait for ever for a leader to which the link is cut")
    func cutLink() {
        var cut = survey([behind], metadata: behind)
        #expect(results([cut, cut]) == [false, false])
        cut.answers[3]?.report.cutLinks = [1]
        #expect(results([cut, cut]) == [false, true])
    }

    @Test("ends once each replica was in sync, and later lag does not bring it back")
    func once() {
        let surveys = [
            survey([good, behind]), survey([behind, good]), survey([behind, behind, behind]),
        ]
        #expect(results(surveys) == [false, true, true])
        #expect(results([survey([behind]), survey([behind])]) == [false, false])
    }

    @Test("waits for planned votes only")
    func votes() {
        #expect(results([survey([learner])]) == [false])
        #expect(results([survey([good], metadata: learner)]) == [false])
        #expect(
            results([survey([learner], wanted: ReplicaSet(voters: [1], learners: [3]))]) == [true])
    }

    @Test("waits for a replica that its group has not added yet")
    func absent() {
        var early = survey([good])
        early.answers[1]?.report.leaderships[1].followers = []
        #expect(results([early, early]) == [false, false])
    }

    @Test("waits while the lag of a replica in sync shrinks, but not for a steady lag")
    func close() {
        let lags: [UInt64] = [50, 40, 30, 3, 5, 4]
        let surveys = lags.map {
            survey([Follower(server: 3, isVoter: true, isInSync: true, missingCount: $0)])
        }
        #expect(results(surveys, every: CatchUp.steadyTime / 2).firstIndex(of: true) == 5)
    }

    @Test("waits for an election, but not for a partition that stays leaderless")
    func leaderless() {
        let (lost, half) = (survey([nil]), CatchUp.leaderWait / 2)
        #expect(results([lost, lost, lost], every: half) == [false, false, true])
        #expect(results([lost, survey([behind]), lost], every: half) == [false, false, false])
    }

    @Test("does not wait for failed replicas, leaders, or the partitions of other servers")
    func exempt() {
        var (failed, leading) = (survey([behind]), survey([behind]))
        failed.answers[3]?.report.failures = [.init(topic: Self.topic, partition: 0, reason: "EIO")]
        leading.answers[3]?.report.leaderships = [
            .init(topic: Self.topic, partition: 0, term: 2, followers: [])
        ]
        #expect(results([failed]) == [true])
        #expect(results([leading]) == [true])
        #expect(results([survey([nil], wanted: ReplicaSet(voters: [1]))]) == [true])
    }
}
