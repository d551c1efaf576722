// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import ClusterCore
import CommitLog
import HostCore
import Records
import SimulatedDisk
import Testing

@testable import ControlCore

@Suite("Sweeps of the bucket")
struct BucketSweeperTests {
    private let server: StandaloneServer
    /// The key of an object whose topic does not exist.
    private let orphan = ObjectKeys.key(
        of: ObjectReference(serial: .init(term: Term(1), sequence: 1), cluster: 1, random: 1),
        .manifest, in: LogID(topic: TopicID(high: 7, low: 7), partition: 0))

    init() throws {
        server = try StandaloneServer()
        try server.pass(untilPoint: 1)
        server.bucket[orphan] = [1]
    }

    @Test("after startup, the first sweep runs only once the server has made four restore points")
    func firstSweep() throws {
        try server.pass(untilPoint: 3)
        #expect(try server.storedPoints == [1, 2, 3])
        try server.pass(untilPoint: 4)
        #expect(try server.storedPoints == [3, 4])
    }

    @Test("an unknown topic's objects are deleted only after two bucket sweeps have found them")
    func orphans() throws {
        try server.pass(untilPoint: 4)
        #expect(server.bucket[orphan] != nil)
        try server.pass(untilPoint: 5)
        #expect(server.bucket[orphan] == nil)
    }

    @Test("a failed sweep is retried after the next restore point, but spares unknown topics")
    func retry() throws {
        let server = try StandaloneServer(pointsPerSweep: 4)
        try server.pass(untilPoint: 1)
        server.bucket[orphan] = [1]
        try server.pass(untilPoint: 7)
        let point = try #require(server.remote.points.last).name
        server.bucket[server.folder.keys.point(point)] = [1]
        try server.pass(untilPoint: 8)
        #expect(!server.permit.failures.isEmpty)

        try server.pass(untilPoint: 9)
        #expect(server.permit.failures.isEmpty)
        try server.pass(untilPoint: 11)
        #expect(try server.storedPoints == [8, 9, 10, 11])
        #expect(server.bucket[orphan] != nil)
        try server.pass(untilPoint: 12)
        #expect(server.bucket[orphan] == nil)
    }

    @Test("a retry deletes the objects of an unknown topic that the failed sweep had to delete")
    func retryOfOrphan() throws {
        let server = try StandaloneServer(pointsPerSweep: 4)
        try server.pass(untilPoint: 1)
        server.bucket[orphan] = [1]
        try server.pass(untilPoint: 7)
        server.bucket.undeletable = [orphan]
        try server.pass(untilPoint: 9)
        #expect(!server.permit.failures.isEmpty)

        server.bucket.undeletable = []
        try server.pass(untilPoint: 10)
        #expect(server.permit.failures.isEmpty)
        #expect(server.bucket[orphan] == nil)
    }

    @Test("a sweep deletes nothing while a restored cluster needs this cluster's objects")
    func heir() throws {
        let heir = StoreID(rawValue: 2)
        try server.folder.addMarker(ofDependent: heir)
        try server.pass(untilPoint: 6)
        #expect(try server.storedPoints == [1, 2, 3, 4, 5, 6])
        #expect(server.bucket[orphan] != nil)
        #expect(server.permit.failures.contains { $0.contains(heir.text) })

        try server.folder.removeMarker(ofDependent: heir)
        try server.pass(untilPoint: 7)
        #expect(try server.storedPoints == [6, 7])
        #expect(server.permit.failures.isEmpty)
    }
}
