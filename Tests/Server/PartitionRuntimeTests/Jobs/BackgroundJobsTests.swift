// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Replication
import SimulatedDisk
import Testing
import Threading

@testable import PartitionRuntime

@Suite("Background jobs", .timeLimit(.minutes(10)))
struct BackgroundJobsTests {
    private struct Job: BackgroundJob {
        let number: Int
        let kind: JobKind
        let group: GroupID?
        var hasRun = false

        mutating func run(on disk: DiskContext) { hasRun = true }
    }

    @Test("wait in order behind their kind's limit, and keep their groups busy until they end")
    func limits() throws {
        try TestServer.withShard(on: SimulatedFileSystem()) { shard in
            var jobs = BackgroundJobs(on: shard.disk, thenTelling: shard.queue)
            func next() throws -> Job {
                guard case .jobEnded(let job) = shard.queue.takeOne() else {
                    throw CancellationError()
                }
                return try #require(job as? Job)
            }
            let group = TestServer.group(0)
            for number in 0..<3 { jobs.add(Job(number: number, kind: .scrub, group: group)) }
            #expect(!jobs.hasRoom(for: .scrub) && jobs.hasRoom(for: .places))
            for number in 0..<3 {
                let job = try next()
                #expect(job.number == number && job.hasRun)
                // Another kind overtakes the jobs that wait.
                jobs.add(Job(number: 9, kind: .places, group: nil))
                let other = try next()
                #expect(other.number == 9)
                jobs.end(other)
                #expect(jobs.changeFiles(of: group) && !jobs.isEmpty)
                jobs.end(job)
            }
            #expect(!jobs.changeFiles(of: group) && jobs.isEmpty)
        }
    }
}
