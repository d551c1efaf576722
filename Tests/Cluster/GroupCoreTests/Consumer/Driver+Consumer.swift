// SPDX-License-Identifier: Apache-2.0

import GroupCore

extension Driver {
    static let topic = GroupTopic(id: topicID, name: "t", partitionCount: 4)

    /// A coordinator that knows ``topic`` and computes targets at once.
    static func consuming(_ change: (inout GroupSettings) -> Void = { _ in }) -> Driver {
        var driver = Driver {
            $0.assignmentInterval = 0
            change(&$0)
        }
        driver.learn([topic])
        return driver
    }

    var overview: GroupOverview? { core.overview(of: "g") }
    var targets: [[Int32]]? { overview?.members.map { $0.target.map(\.partition) } }

    func epoch(of member: String) -> Int32 {
        overview?.members.first { $0.memberID == member }?.epoch ?? 99
    }

    mutating func learn(_ topics: [GroupTopic], isConfirmed: Bool = false) {
        receive(.topics(GroupTopics(topics), isConfirmed: isConfirmed, at: time))
    }

    mutating func failOver() { self = Driver({ $0.assignmentInterval = 0 }, replaying: log) }

    mutating func ask(_ request: GroupRequest) -> GroupResponse? {
        let id = send(request)
        return answers[id]
    }

    /// Sends a heartbeat, by default with the member's current epoch; `nil` if its answer waits.
    @discardableResult
    mutating func beat(
        _ member: String, _ epoch: Int32? = nil, owning owned: [Int32]? = nil,
        _ change: (inout ConsumerHeartbeat) -> Void = { _ in }
    ) -> ConsumerHeartbeat.Answer? {
        var request = ConsumerHeartbeat(
            groupID: "g", memberID: member, memberEpoch: epoch ?? self.epoch(of: member),
            owned: owned?.map { GroupPartition(topicID: Self.topicID, partition: $0) })
        if epoch == 0 { (request.rebalanceTimeout, request.topics) = (5000, ["t"]) }
        change(&request)
        guard case .consumerHeartbeat(let answer)? = ask(.consumerHeartbeat(request)) else {
            return nil
        }
        return answer
    }

    /// Leaves member a at epoch 2, revoking the partitions 2 and 3 for member b at epoch 3.
    mutating func beginHandover() {
        beat("a", 0)
        beat("a", owning: [0, 1, 2, 3])
        beat("b", 0)
        beat("a")
    }
}

extension ConsumerHeartbeat.Answer {
    var numbers: [Int32]? { assignment?.flatMap(\.partitions) }
}
