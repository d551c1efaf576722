// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import ClusterCore
import Completions
import Faults
import HostCore
import Records
import Replication
import SimulatedDisk
import Testing

@testable import ControlCore

@Suite("The ownership of a cluster's folder in the bucket")
struct FolderOwnershipTests {
    private let server: StandaloneServer
    private let cluster = StandaloneServer.cluster

    init() throws {
        server = try StandaloneServer()
        try server.pass(untilPoint: 1)
    }

    /// Stores a restore point as a copy of the cluster would, and lets the server find it.
    private func addForeignPoint() throws {
        let name = PointName(number: 9, random: 9)
        try RestorePoint(of: cluster, name: name, time: server.node.now.wall).write(
            to: server.bucket)
        server.pass(seconds: 3)
    }

    private func adopt(_ consent: OperatorConsent) throws -> BucketPlan {
        try server.request { node, completion throws(Fault) in
            try node.folders.adopt(consent, then: completion)
        }.get()
    }

    @Test("uploads are permitted once the cluster has written its identity to the bucket")
    func permit() throws {
        try server.folder.checkIdentity(token: try #require(server.remote.token))
        #expect(server.permit.cluster == cluster)
    }

    @Test(
        "a cluster stops uploading if a clone of the cluster stores a restore point in its bucket")
    func dispute() throws {
        try addForeignPoint()
        server.pass(seconds: 10)
        #expect(server.remote.isDisputed)
        #expect(server.permit.cluster == nil)
        #expect(try server.storedPoints == [1, 9])
    }

    @Test("an unconfirmed `remote adopt` lists its effects and changes nothing")
    func preview() throws {
        try addForeignPoint()
        #expect(try !adopt(.preview).effects.isEmpty)
        #expect(server.remote.isDisputed)
    }

    @Test("a cluster makes restore points again after it takes its bucket folder back from a clone")
    func adoption() throws {
        try addForeignPoint()
        _ = try adopt(.confirmed)
        try server.pass(untilPoint: 10)
        #expect(server.permit.cluster == cluster)
    }

    @Test(
        "a slow check of the bucket folder does not reopen a dispute that `remote adopt` has ended",
        arguments: 0..<6)
    func overlappingInspection(tasksBeforeHold: Int) throws {
        try server.folder.add(.init(owner: StoreID(rawValue: 2), lastNumber: 1))
        server.pass(seconds: 3)
        try #require(server.remote.isDisputed)
        server.tasksBeforeHold = tasksBeforeHold
        try server.whileTaskIsHeld { _ = try adopt(.confirmed) }
        #expect(!server.remote.isDisputed)
        #expect(try server.folder.dependentClusters().isEmpty)
    }

    @Test("a cluster writes a new identity token to its bucket if the bucket has been emptied")
    func emptiedBucket() throws {
        let token = server.remote.token
        for key in server.bucket.keys { server.bucket[key] = nil }
        server.pass(seconds: 5)
        #expect(server.remote.token != token)
        try server.folder.checkIdentity(token: try #require(server.remote.token))
    }

    @Test("a cluster's bucket cannot be declared lost while a server still uses that bucket")
    func abandon() throws {
        let result = try server.request { node, completion throws(Fault) in
            try node.buckets.abandon(.acceptingLoss, then: completion)
        }
        #expect(result.failure?.message == "the cluster's bucket is not lost: server 1 uses it")
    }

    @Test("a cluster refuses `remote release` for its own cluster id")
    func releaseItself() throws {
        let result = try server.request { node, completion throws(Fault) in
            try node.folders.release(cluster, .acceptingLoss, then: completion)
        }
        #expect(result.failure?.message == "\(cluster.text) is this cluster")
    }
}
