// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Testing

@Suite("Groups with the consumer protocol")
struct ConsumerGroupTests {
    private var driver = Driver.consuming()

    @Test("refuse invalid joins without a trace")
    mutating func invalid() {
        let long = String(repeating: "x", count: 40_000)
        let flaws: [(inout ConsumerHeartbeat) -> Void] = [
            { $0.groupID = "" }, { $0.instanceID = "" }, { $0.memberEpoch = -3 },
            { $0.topics = nil },
            { $0.rebalanceTimeout = nil }, { $0.rebalanceTimeout = -2 }, { $0.memberID = long },
            { $0.topics = [long] }, { $0.pattern = long }, { $0.rackID = long },
            { $0.owned = [GroupPartition(topicID: 1, partition: 0)] },
        ]
        for flaw in flaws {
            #expect(driver.beat("a", 0, owning: nil, flaw)?.error == .invalidRequest)
        }
        #expect(driver.beat("a", 0) { $0.assignor = "sticky" }?.error == .unsupportedAssignor)
        #expect(driver.core.groupCount == 0)
    }

    @Test("are limited in number and in bytes")
    mutating func limits() {
        driver = .consuming { ($0.groupsMax, $0.memberBytesMax) = (1, 100) }
        driver.beat("a", 0)
        #expect(driver.beat("a", 0) { $0.groupID = "h" }?.error == .groupMaxSizeReached)
        #expect(
            driver.beat("a") { $0.topics = (0..<9).map { "t\($0)" } }?.error == .groupMaxSizeReached
        )
        #expect(driver.overview?.members[0].topics == ["t"])
    }

    @Test("give a static member's partitions to its successor, even when full, and not to its twin")
    mutating func staticMember() {
        driver = .consuming { $0.membersMax = 1 }
        driver.beat("a", 0) { $0.instanceID = "i" }
        #expect(driver.beat("b", 0) { $0.instanceID = "i" }?.error == .unreleasedInstanceID)
        #expect(driver.beat("a", -2)?.memberEpoch == -2)
        #expect(driver.beat("a", 1)?.error == .fencedMemberEpoch)
        #expect(driver.beat("c", 0)?.error == .groupMaxSizeReached)
        #expect(driver.beat("b", 0) { $0.instanceID = "i" }?.numbers == [0, 1, 2, 3])
        #expect(driver.overview?.generation == 1)
        #expect(driver.beat("a", 1) { $0.instanceID = "i" }?.error == .fencedInstanceID)
        #expect(driver.leave("g", .init(memberID: "", instanceID: "i")) == [nil])
        #expect(driver.state() == .empty)
    }

    @Test("do not wait for a static member that has left")
    mutating func absentMember() {
        driver.beat("a", 0) { $0.instanceID = "i" }
        driver.beat("a", -2)
        #expect(driver.beat("b", 0)?.numbers == [2, 3])
    }

    @Test("keep their own session timeout over a failover")
    mutating func settings() {
        let answer = driver.beat("a", 0) {
            $0.sessionTimeout = 9000
            $0.heartbeatInterval = 2000
        }
        #expect(answer?.heartbeatInterval == 2000)
        driver.failOver()
        driver.pass(8999)
        #expect(driver.state() == .stable)
        driver.pass(1)
        #expect(driver.state() == .empty)
    }

    @Test("use the most common assignor, and order ranges by instance id")
    mutating func assignor() {
        driver.beat("a", 0) { ($0.instanceID, $0.assignor) = ("z", "range") }
        driver.beat("b", 0)
        #expect(driver.targets == [[2, 3], [0, 1]])
        driver.beat("b") { $0.assignor = "uniform" }
        #expect(driver.overview?.protocolName == "uniform")
    }

    @Test("are listed and described by their type")
    mutating func inspection() {
        driver.beginHandover()
        driver.commit("old", to: 1)
        #expect(driver.describe()?.error == .groupIDNotFound)
        guard case .listGroups(let list)? = driver.ask(.listGroups(.init(types: ["Consumer"]))),
            case .describeConsumerGroups(let found)? = driver.ask(
                .describeConsumerGroups(.init(groupIDs: ["g", "old", "g"])))
        else {
            Issue.record("a request was not answered")
            return
        }
        #expect(list.groups.map(\.groupID) == ["g"])
        #expect(found.groups.map(\.error) == [nil, .groupIDNotFound, .invalidRequest])
        #expect(found.groups[0].members.map(\.memberEpoch) == [2, 3])
        #expect(found.groups[0].members[1].assignment == [])
        #expect(found.groups[0].members[1].target.first?.partitions == [2, 3])
    }

    @Test("check the member that fetches offsets")
    mutating func fetch() {
        driver.beat("a", 0)
        let cases: [(String?, Int32, GroupError?)] = [
            (nil, -1, nil), ("a", 1, nil), ("a", 2, .staleMemberEpoch), ("b", 1, .unknownMemberID),
        ]
        for (member, epoch, error) in cases {
            var request = OffsetFetch(groupID: "g", topics: nil)
            request.memberID = member
            request.memberEpoch = epoch
            #expect(driver.ask(.offsetFetch(request)) == .offsetFetch(.init(error: error)))
        }
    }

    @Test(
        "protect their offsets until they are empty, and leave no facts", arguments: [false, true])
    mutating func deletion(expires: Bool) {
        driver = .consuming { ($0.offsetRetention, $0.offsetRetentionCheckInterval) = (9000, 9000) }
        driver.beat("a", 0)
        driver.commit(as: "a", 1, to: 5)
        driver.commit(to: 6)
        driver.pass(40_000)
        #expect(driver.delete("g") == [.nonEmptyGroup])
        #expect(driver.deleteOffset()?.errors == [.groupSubscribedToTopic])
        #expect(driver.deleteOffset(topic: "u")?.errors == [nil])
        driver.beat("a", -1)
        driver.pass(8999)
        #expect(driver.offset() == 5)
        if expires { driver.pass(600_000) } else { #expect(driver.delete("g") == [nil]) }
        #expect(driver.core.groupCount == 0)
        #expect(Driver(replaying: driver.log).core.groupCount == 0)
    }

    @Test("start over before their epoch overflows")
    mutating func overflow() {
        let old = GroupMetadata(
            generation: .max, protocolType: "consumer", protocolName: nil, leaderID: nil,
            stateTime: 0, members: [])
        driver = Driver(replaying: [.group(id: "g", old)])
        driver.beat("a", 0)
        #expect(driver.beat("a")?.error == .unknownMemberID)
        #expect(driver.beat("a", 0)?.memberEpoch == 2)
    }
}
