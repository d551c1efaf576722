// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@testable import GroupCore

@Suite("Records of the consumer protocol")
struct ConsumerRecordTests {
    private static let topicID = "0000000000000000000000000000004d"
    private static let group = GroupRecord.consumerGroup(
        id: "g",
        ConsumerGroupMetadata(
            epoch: 5, assignmentEpoch: 4, stateTime: 9, assignor: .range, topics: [Driver.topic]))
    private static let stored = ConsumerMemberMetadata(
        epoch: 3, previousEpoch: 2, sessionTimeout: 16, rebalanceTimeout: 32, clientID: "c",
        clientHost: "h", instanceID: "i",
        subscription: .init(topics: ["t"], pattern: ".", matches: ["u"]),
        target: [GroupPartition(topicID: 77, partition: 0)],
        held: [
            .init(
                partition: GroupPartition(topicID: 77, partition: 1), sinceEpoch: 2,
                isRevoking: true)
        ])
    private static let member = GroupRecord.consumerMember(group: "g", id: "m", stored)

    private func expect(_ bytes: [UInt8]?, _ parts: String...) {
        let found = bytes?.map { Hexadecimal.text(UInt64($0), digits: 2) }.joined()
        #expect(found == parts.joined().filter { $0 != " " })
    }

    @Test("have the documented bytes")
    func golden() {
        expect(Self.group.key, "01 01 000167")
        expect(
            Self.group.value, "02 00000005 00000004 0000000000000009 000572616e6765", "00000001",
            Self.topicID, "000174 00000004")
        expect(Self.member.key, "01 05 000167 00016d")
        expect(
            Self.member.value, "01 00000003 00000002 00000010 00000020 00",
            "000163 000168 000169 ffff ffff ffff 00012e", "00000001 000174 00000001 000175",
            "00000001", Self.topicID, "00000001 00000000", "00000001", Self.topicID,
            "00000001 00000001", "00000002 01")
    }

    @Test("are read back, and refused if cut short or extended", arguments: [group, member])
    func roundTrip(record: GroupRecord) throws {
        let value = try #require(record.value)
        #expect(try GroupRecord(key: record.key, value: value) == record)
        for flawed in value.indices.map({ Array(value[..<$0]) }) + [value + [0]] {
            #expect(throws: GroupRecordError.self) {
                try GroupRecord(key: record.key, value: flawed)
            }
        }
    }

    @Test("are repaired if two members hold one partition or instance id", arguments: ["i", "j"])
    func inconsistent(instanceID: String) {
        var other = Self.stored
        other.instanceID = instanceID
        var driver = Driver(replaying: [
            Self.group, Self.member, .consumerMember(group: "g", id: "n", other),
        ])
        driver.pass(1)
        var heldCount = 0
        for case .consumerMember(_, _, let member?) in driver.core.snapshotRecords(
            from: nil, countMax: 9
        ).records {
            heldCount += member.held.count
        }
        #expect(heldCount == 1)
    }
}
