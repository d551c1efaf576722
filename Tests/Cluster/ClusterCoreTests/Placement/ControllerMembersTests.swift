// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("The controller's voters")
struct ControllerMembersTests {
    private func servers(_ numbers: [UInt32]) -> [ServerLoad] {
        numbers.map { ServerLoad(number: $0) }
    }

    @Test("are one, three from three servers on, and five from five on")
    func counts() {
        var voters: [UInt32] = []
        for (count, expected) in [(1, 1), (2, 1), (3, 3), (4, 3), (5, 5), (6, 5), (9, 5), (100, 5)]
        {
            let members = ControllerMembers.choose(
                from: servers(Array(1...UInt32(count))), voters: voters)
            #expect(members.voters.count == expected)
            #expect(members.servers.sorted() == Array(1...UInt32(count)))
            #expect(Set(voters).isSubset(of: members.voters))
            voters = members.voters
        }
    }

    @Test("stay while they are members, and the others replace those that go")
    func stability() {
        let present: [UInt32] = [3, 5, 7]
        let more = ControllerMembers.choose(from: servers([1, 3, 5, 7]), voters: present)
        #expect(more == ReplicaSet(voters: present, learners: [1]))
        let fewer = ControllerMembers.choose(from: servers([1, 2, 3, 7]), voters: present)
        #expect(fewer == ReplicaSet(voters: [1, 3, 7], learners: [2]))
        let two = ControllerMembers.choose(from: servers([3, 7]), voters: present)
        #expect(two == ReplicaSet(voters: [3], learners: [7]), "two would stop when either does")
    }

    @Test("are not drained, nor lost if another server can vote")
    func leaving() {
        var load = servers([1, 2, 3, 4])
        load[0].mode = .draining
        let drained = ControllerMembers.choose(from: load, voters: [1, 2, 3])
        #expect(drained == ReplicaSet(voters: [2, 3, 4], learners: [1]))
        load[0].mode = .open
        let lost = ControllerMembers.choose(from: load, voters: [1, 2, 3], lost: [2])
        #expect(lost == ReplicaSet(voters: [1, 3, 4], learners: [2]))
        let few = ControllerMembers.choose(from: servers([1, 2, 3]), voters: [1, 2, 3], lost: [2])
        #expect(few.voters == [1, 2, 3])
        var two = servers([1, 2])
        two[0].mode = .draining
        #expect(
            ControllerMembers.choose(from: two, voters: [1])
                == ReplicaSet(voters: [2], learners: [1]))
    }

    @Test("become five only with servers that can catch up, and three again after a drain")
    func five() {
        var load = servers([1, 2, 3, 4, 5])
        func voters(_ present: [UInt32], lost: Set<UInt32> = []) -> [UInt32] {
            ControllerMembers.choose(from: load, voters: present, lost: lost).voters
        }
        load[4].isSilent = true
        #expect(voters([1, 2, 3]) == [1, 2, 3])
        #expect(voters([1, 2, 3], lost: [3]) == [1, 2, 4], "a repair does not wait for server 5")
        #expect(voters([1, 2, 3, 4, 5], lost: [5]) == [1, 2, 3, 4, 5])
        load[0].mode = .draining
        #expect(voters([1, 2, 3, 4, 5]) == [2, 3, 4])
        load[1].mode = .draining
        load[3].isSilent = true
        #expect(voters([1, 2, 3, 4, 5]) == [1, 2, 3, 4, 5], "3, 4 and 5 would have no majority")
        load = servers([1, 2, 3, 4, 5, 6])
        (load[0].mode, load[5].isSilent) = (.draining, true)
        #expect(voters([1, 2, 3, 4, 5]) == [1, 2, 3, 4, 5], "until server 6 can take the vote")
    }

    @Test("come from different racks, and answer if possible")
    func racks() {
        var load = servers([1, 2, 3, 4, 5])
        for (index, rack) in ["a", "a", "b", "b", "c"].enumerated() { load[index].rack = rack }
        #expect(ControllerMembers.choose(from: load, voters: [1]).voters == [1, 2, 3, 4, 5])
        load[3].mode = .draining
        #expect(ControllerMembers.choose(from: load, voters: [1]).voters == [1, 3, 5])
        #expect(ControllerMembers.choose(from: load, voters: [1, 2, 3]).voters == [1, 3, 5])
        #expect(ControllerMembers.choose(from: load, voters: [1, 2, 3, 4, 5]).voters == [1, 3, 5])
        load[3].mode = .open
        load[2].isSilent = true
        load[4].mode = .maintenance
        #expect(ControllerMembers.choose(from: load, voters: [1]).voters == [1, 2, 4])
    }
}
