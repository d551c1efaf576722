// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import ClusterCore
import SimulatedDisk
import Testing

@testable import ControlCore

@Suite("The periodic creation of restore points")
struct RestorePointCreatorTests {
    private let server: StandaloneServer

    init() throws {
        server = try StandaloneServer()
        try server.pass(untilPoint: 1)
    }

    @Test("the controller makes one restore point per configured interval")
    func interval() throws {
        server.pass(seconds: 4)
        #expect(try server.storedPoints == [1, 2, 3])
    }

    @Test("the cluster state retains only the configured number of restore points")
    func retention() throws {
        try server.pass(untilPoint: 3)
        #expect(server.remote.points.map(\.name.number) == [2, 3])
    }

    @Test("a server that is not the controller makes no restore points")
    func follower() throws {
        server.setControlling(false)
        server.pass(seconds: 10)
        #expect(try server.storedPoints == [1])
    }

    @Test("the controller makes restore points again after an outage of the bucket")
    func outage() throws {
        server.bucket.failurePercent = 100
        server.pass(seconds: 10)
        #expect(server.remote.points.map(\.name.number) == [1])
        server.bucket.failurePercent = 0
        try server.pass(untilPoint: 2)
    }
}
