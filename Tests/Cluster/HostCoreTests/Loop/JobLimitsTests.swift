// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@testable import HostCore

@Suite("The job limits of a shard")
struct JobLimitsTests {
    @Test("a disk job over the concurrency limit waits until a running job of the same kind ends")
    func limits() throws {
        let spec = try HostCluster().stores[0].spec
        let folder = try #require(spec.folder)
        var jobs = JobLimits()
        let starts = [
            ShardJob.removeFolder(folder), .removeFolder(folder), .removeDamagedLog(spec),
        ]
        .map { jobs.add($0) }
        #expect(starts == [true, true, false])
        #expect(jobs.isChangingFiles(of: spec.group) && jobs.hasRoom(for: .reopening))
        guard case .removeDamagedLog? = jobs.end(.removeFolder(folder)) else {
            Issue.record("the waiting job does not start")
            return
        }
        #expect(!jobs.hasRoom(for: .folderRemoval))
        _ = jobs.end(.removeFolder(folder))
        #expect(jobs.isChangingFiles(of: spec.group) && !jobs.isEmpty)
        _ = jobs.end(.removeDamagedLog(spec))
        #expect(!jobs.isChangingFiles(of: spec.group) && jobs.isEmpty)
    }
}
