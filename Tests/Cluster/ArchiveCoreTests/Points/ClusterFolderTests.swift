// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Buckets
import ClusterCore
import Records
import SimulatedDisk
import Testing

@Suite("A cluster's bucket folder that another cluster has claimed")
struct ClusterFolderTests {
    private let cluster = ArchiveHarness.cluster
    private let owner = StoreID(rawValue: 0xaa)
    private let bucket: SimulatedBucket
    private let folder: ClusterFolder

    init() throws {
        bucket = try ArchiveHarness.evicted().bucket
        folder = ClusterFolder(of: cluster, in: bucket)
        try folder.writeIdentity(token: 1)
        try folder.write(ClusterLabel(name: "production", interval: 1000))
        try writePoint(4)
    }

    private func writePoint(_ number: UInt64) throws {
        let name = PointName(number: number, random: 9)
        try RestorePoint(of: cluster, name: name, time: ArchiveHarness.now).write(to: bucket)
    }

    @Test("a cluster's label object and an ownership claim on its folder have fixed formats")
    func bytes() throws {
        try folder.add(.init(owner: owner, lastNumber: 4))
        let claim = "\(cluster.text)/claims/\(owner.text)-00000000000000000004"
        #expect(bucket[claim] == Array("cordwood-claim-1\n".utf8))
        #expect(
            bucket["\(cluster.text)/label"] == Array("cordwood-label-1\nproduction\n1000\n".utf8))
        for text in ["", "cordwood-label-1\na\n0\n", "cordwood-label-1\n\u{1b}\n1\n"] {
            #expect(ClusterLabel(Array(text.utf8)) == nil)
        }
    }

    @Test("a claim to another cluster's bucket folder lapses if that cluster is still running")
    func yielding() throws {
        #expect(try !folder.isInactive(sinceClaimBy: owner))
        try folder.add(.init(owner: owner, lastNumber: 4))
        #expect(
            try folder.isInactive(sinceClaimBy: owner)
                && !folder.isInactive(sinceClaimBy: StoreID(rawValue: 0xbb)))
        try writePoint(5)
        #expect(try !folder.isInactive(sinceClaimBy: owner))
        try folder.add(.init(owner: owner, lastNumber: 5))
        #expect(try folder.isInactive(sinceClaimBy: owner))
        try folder.protectObjects(for: cluster)
        #expect(try !folder.isInactive(sinceClaimBy: owner))
    }

    @Test("a cluster's bucket folder is deleted only if no other cluster needs its objects")
    func removal() throws {
        let foreign = ["notes", "identity-", "claims/notes", "logs/notes"].map {
            "\(cluster.text)/\($0)"
        }
        for key in foreign { bucket[key] = [1] }
        try folder.add(.init(owner: owner, lastNumber: 4))
        try ClusterFolder(of: owner, in: bucket).addMarker(ofDependent: cluster)
        try folder.addMarker(ofDependent: owner)
        let stored = bucket.keys
        #expect(try !folder.remove() && bucket.keys == stored)
        try folder.removeMarker(ofDependent: owner)
        #expect(try folder.remove() && Set(bucket.keys) == Set(foreign))
    }
}
