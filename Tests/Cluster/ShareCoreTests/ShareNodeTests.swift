// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Faults
import GroupCore
import Records
import Testing

@testable import ShareCore

@Suite("Share groups at a partition's leader")
struct ShareNodeTests {
    private let withLetters: [GroupConfigKey: String] = [
        .deadLetterTopic: "dlq.t", .deadLetterCopies: "true",
    ]

    @Test("acknowledgements succeed only once durable, and concurrent ones are stored together")
    func groupCommit() throws {
        let server = try ShareServer(records: 3)
        for member: UInt64 in 0...2 {
            #expect(server.fetch(1, as: member).offsets == [Int64(member)])
        }
        server.holdsCalls = true
        let before = try #require(server.coordinator.state).sequence
        let replies = (0...2).map { server.end(Int64($0)...Int64($0), .accept, as: UInt64($0)) }
        #expect(replies.allSatisfy { $0.response == nil })
        server.releaseCalls()
        #expect(replies.allSatisfy { $0.isConfirmed })
        #expect(server.coordinator.state?.start == 3)
        #expect(server.coordinator.state?.sequence == before + 2)
    }

    @Test(
        "a first delivery does not wait for searches of logs", arguments: ["earliest", "latest"])
    func slowSearches(start: String) throws {
        let server = try ShareServer(records: 2, settings: [.shareStart: start])
        server.holdsSearches = true
        // The stored state starts at offset 0, whatever the setting.
        #expect(server.fetch(2).offsets == [0, 1])
    }

    @Test("an acknowledgement fails if the write to the share coordinator times out")
    func timeout() throws {
        let server = try ShareServer(records: 1)
        server.fetch()
        server.holdsCalls = true
        let reply = server.end(0...0, .accept)
        server.pass(ShareStateWriter.waitMax)
        #expect(reply.row?.acknowledgementError != nil)
    }

    @Test("a deposed leader delivers no records, and cannot overwrite a confirmed acknowledgement")
    func deposed() throws {
        let old = try ShareServer(records: 2)
        old.fetch(1)
        old.holdsCalls = true
        old.isDeposed = true
        let late = old.end(0...0, .release)
        let new = try ShareServer(records: 2, term: 2, old.coordinator)
        #expect(new.fetch().offsets == [0, 1])
        #expect(new.end(0...1, .accept).isConfirmed)

        #expect(old.fetch().row?.fetchFault?.code == .notLeader)
        old.releaseCalls()
        #expect(late.row?.acknowledgementError != nil)
        #expect(old.coordinator.state?.start == 2)
    }

    @Test("a record cannot be acknowledged after its lock expires, unless the lock was renewed")
    func locks() throws {
        let server = try ShareServer(records: 2)
        server.fetch()
        let other = server.fetch(as: 2)
        server.pass(20_000)
        #expect(server.end(0...0, .renew).isConfirmed)
        server.pass(20_000)
        #expect(other.row?.acquired == [AcquiredRecords(offsets: 1..<2, deliveryCount: 2)])
        #expect(server.end(0...1, .accept).row?.acknowledgementError != nil)
        #expect(server.end(0...0, .accept).isConfirmed)
    }

    @Test(
        "an idle leader notices a reset of the group's offset when the next share session opens")
    func reset() throws {
        let server = try ShareServer(records: 2)
        server.fetch()
        server.end(0...1, .accept)
        server.pass(10_000)
        server.coordinator.reset(to: 0)
        #expect(server.fetch(as: 2).offsets == [0, 1])
    }

    @Test(
        "after a log truncation, new records that reuse acknowledged offsets are still delivered",
        arguments: 0...6)
    func shortened(steps: Int) throws {
        let old = try ShareServer(records: 5)
        old.fetch()
        old.end(0...4, .accept)
        let dying = try ShareServer(records: 2, term: 2, old.coordinator)
        dying.stepsLeft = steps
        dying.fetch()
        // The records of term 2 reuse offsets that were acknowledged in term 1.
        let new = try ShareServer(records: 2, term: 2, old.coordinator)
        new.produce(4)
        #expect(new.fetch().offsets == [2, 3, 4, 5])
    }

    @Test("a poison record is delivered five times, and the records around it are processed")
    func poison() throws {
        let server = try ShareServer(records: 3)
        var deliveries: [[Int64]] = []
        while case let offsets = server.fetch(isRecordLimitStrict: false).offsets,
            let first = offsets.first,
            deliveries.count < 20
        {
            deliveries.append(offsets)
            if offsets.contains(1) {
                server.disconnect()
            } else {
                server.end(first...first, .accept)
            }
        }
        #expect(deliveries == [[0, 1, 2], [0, 1, 2], [0, 1, 2], [0], [1], [1], [2]])
        #expect(server.coordinator.state?.counts.exhausted == 1)
    }

    @Test(
        "deliveries are halved after half of the limit, and the last one has a single record",
        arguments: [
            (2, [512, 512]), (3, [512, 512, 1]), (4, [512, 512, 256, 1]),
            (5, [512, 512, 512, 256, 1]), (10, [512, 512, 512, 512, 512, 256, 128, 64, 32, 1]),
        ])
    func narrowing(limit: Int, sizes: [Int]) throws {
        let server = try ShareServer(records: 512, settings: [.deliveryLimit: "\(limit)"])
        for size in sizes {
            #expect(server.fetch(isRecordLimitStrict: false).offsets == Array(0..<Int64(size)))
            server.end(0...Int64(size - 1), .release)
        }
        #expect(server.coordinator.state?.start == Int64(sizes[limit - 1]))
    }

    @Test("a narrowed delivery spans batches, takes no new record, and outlasts a failover")
    func narrowedBatches() throws {
        let old = try ShareServer(records: 1, settings: [.deliveryLimit: "6"])
        for _ in 1..<8 { old.produce(1) }
        for _ in 0..<3 {
            #expect(old.fetch().offsets.count == 8)
            old.end(0...7, .release)
        }
        old.produce(1)
        #expect(old.fetch().offsets == [0, 1, 2, 3])
        old.end(0...3, .release)
        let new = try ShareServer(
            records: 9, term: 2, old.coordinator, settings: [.deliveryLimit: "6"])
        #expect(new.fetch().offsets == [0, 1])
        #expect(new.fetch().offsets == [2, 3])
        #expect(new.fetch().offsets == [4, 5])
        #expect(new.fetch().offsets == [6, 7])
        #expect(new.fetch().offsets == [8])
    }

    @Test("a trimmed response has the acquired records unchanged, and no others")
    func trimming() throws {
        let server = try ShareServer(records: 10)
        server.produce(2)
        server.fetch()
        server.end(2...3, .release)
        server.end(7...7, .release)
        server.end(10...11, .release)
        var response = try #require(server.fetch().response)
        let whole = try records(in: response)
        #expect(whole.count == 12)
        #expect(response.trimBatches(inflatedSizeMax: 0) == true)
        #expect(try records(in: response) == [2, 3, 7, 10, 11].map { whole[$0] })
    }

    /// Checks the batches of a response as a client does, and returns their records.
    private func records(in response: ShareResponse) throws -> [Record] {
        var records: [Record] = []
        try response.partitions[TestCoordinator.partition]?.batches?.forEachBatch { batch in
            let header = BatchHeader(reading: batch)
            #expect(header.totalSize == batch.count)
            #expect(header.checksum == RecordBatch.checksum(of: batch))
            try RecordBatch.checkRecords(RecordBatch.records(of: batch), of: header)
            records += try RecordBatch.decode(batch)
        }
        return records
    }

    @Test("a record's delivery count does not rise if the server itself closes the connection")
    func dismissal() throws {
        let server = try ShareServer(records: 1, settings: [.deliveryLimit: "1"])
        server.fetch()
        server.node.closeSessionsKeepingDeliveryCounts(of: 1)
        #expect(server.fetch(as: 2).row?.acquired.first?.deliveryCount == 1)
    }

    @Test("a released record's redelivery backoff doubles each time, and blocks no other records")
    func backoff() throws {
        let server = try ShareServer(
            records: 20, settings: [.backoff: "1000", .inFlightLimit: "2"])
        server.fetch(1)
        server.end(0...0, .release)
        for offset: Int64 in 1..<20 {
            #expect(server.fetch().offsets == [offset])
            server.end(offset...offset, .accept)
        }
        for delay: Int64 in [1000, 2000, 4000, 8000] {
            let reply = server.fetch()
            server.pass(delay - 1)
            #expect(reply.response == nil)
            server.pass(1)
            #expect(reply.offsets == [0])
            server.end(0...0, .release)
        }
        #expect(server.coordinator.state?.start == 20)
    }

    @Test("lowering the redelivery backoff setting also shortens backoffs that have already begun")
    func lowerBackoff() throws {
        let server = try ShareServer(records: 1, settings: [.backoff: "50000"])
        server.fetch()
        server.end(0...0, .release)
        let reply = server.fetch()
        try server.configure([.backoff: "1000"])
        server.settle()
        server.pass(999)
        #expect(reply.response == nil)
        server.pass(1)
        #expect(reply.offsets == [0])
    }

    @Test("a throttled share fetch stores its acknowledgements at once, but acquires records later")
    func delay() throws {
        let server = try ShareServer(records: 3)
        server.fetch(1)
        let delayed = server.send {
            $0.partitions[TestCoordinator.partition] = [
                Acknowledgement(first: 0, last: 0, kinds: [1])
            ]
            $0.fetch = ShareRequest.FetchParameters(recordsMax: 500, waitMax: 5000)
            $0.fetch?.throttleTime = 2000
        }
        #expect(server.coordinator.state?.start == 1)
        #expect(server.fetch(1, as: 2).offsets == [1])
        server.pass(1999)
        #expect(delayed.response == nil)
        server.pass(1)
        #expect(delayed.offsets == [2])
    }

    @Test("a hanging write to the dead-letter topic is reported as a failure until it completes")
    func slowLetters() throws {
        let server = try ShareServer(records: 1, settings: withLetters)
        server.fetch()
        server.holdsLetters = true
        server.end(0...0, .reject)
        server.pass(10_000)
        #expect(server.node.deadLetterFailures == [])
        server.pass(10_000)
        #expect(server.node.deadLetterFailures.map(\.group) == ["g"])
        server.releaseCalls()
        #expect(server.node.deadLetterFailures == [])
        #expect(server.letters.count == 1)
    }

    @Test("a share partition without consumers is unloaded once its redelivery backoffs have ended")
    func idle() throws {
        let server = try ShareServer(records: 1, settings: [.backoff: "1000"])
        server.fetch()
        server.disconnect()
        server.pass(100_000)
        #expect(server.node.footprint == 0)
        #expect(server.node.nextDeadline == nil)
        #expect(!server.isWatched)
        #expect(server.fetch().row?.acquired.first?.deliveryCount == 2)
    }

    @Test(
        "after a leader's crash at any step, a rejected record is dead-lettered or redelivered",
        arguments: 0...4)
    func deadLetterSteps(steps: Int) throws {
        let old = try ShareServer(records: 1, settings: withLetters)
        old.fetch()
        old.stepsLeft = steps
        let isConfirmed = old.end(0...0, .reject).isConfirmed
        #expect(isConfirmed == (steps > 0))
        let new = try ShareServer(records: 1, term: 2, old.coordinator, settings: withLetters)
        new.node.loadOrVerifyState(of: ShareKey(group: "g", TestCoordinator.partition))
        new.settle()
        let letter = (old.letters + new.letters).first
        #expect(
            letter?.fields
                == (isConfirmed ? ["t", "0", "0", "g", "1", "Offset rejected by client."] : nil))
        #expect(new.fetch().offsets == (isConfirmed ? [] : [0]))
    }

    @Test(
        "rejected records stay in flight while the dead-letter topic is set but cannot be written")
    func blocked() throws {
        let server = try ShareServer(
            records: 3, settings: [.deadLetterTopic: "dlq.t", .inFlightLimit: "2"])
        server.letterFault = Fault(.invalidSetting, "missing")
        server.fetch()
        server.end(0...1, .reject)
        let next = server.fetch()
        server.pass(10_000)
        #expect(next.response == nil)
        #expect(
            server.node.deadLetterFailures == [DeadLetterFailure(group: "g", reason: "missing")])
        try server.configure([.deadLetterTopic: ""])
        server.pass(1000)
        #expect(next.offsets == [2])
        #expect(server.node.deadLetterFailures == [])
    }

    @Test("dead-letter batches fit the topic's size limit, and omit oversized keys and values")
    func sizes() throws {
        let server = try ShareServer(records: 30, settings: withLetters)
        server.produce(1, size: 2000)
        server.letterSizeMax = 2000
        server.fetch()
        server.end(0...30, .reject)
        #expect(server.letters.map(\.key) == (0..<30).map { Array("k\($0)".utf8) } + [nil])
        #expect(
            server.letters.last?.fields[5].hasSuffix("is too large, and was not copied.") == true)
        #expect(server.coordinator.state?.counts.deadLetters == 31)
    }

    @Test("share sessions and in-flight records stay within the server's memory limit")
    func memory() throws {
        let server = try ShareServer(records: 2000)
        server.footprintMax = 40_000
        for _ in 0..<20 { server.fetch() }
        #expect((10_000...15_000).contains(server.node.footprint))
        let errors = (2...30).map { server.fetch(0, as: $0).response?.error }
        #expect(errors[10] == nil)
        #expect(errors[28] == .sessionLimitReached)
        #expect(server.node.footprint <= 40_000)
        server.fetch(0)
        #expect(server.end(0...99, .accept).isConfirmed)
        #expect(!server.fetch().offsets.isEmpty)
    }

    @Test("another user cannot close a share session, and another connection cannot fetch from it")
    func ownership() throws {
        let server = try ShareServer(records: 1)
        server.fetch()
        let closing = server.send {
            $0.epoch = -1
            $0.principal = "other"
        }
        #expect(closing.response?.error == .sessionNotFound)
        let fetch = server.send {
            $0.epoch = 1
            $0.connection = 9
            $0.fetch = .init(recordsMax: 1, waitMax: 0)
        }
        #expect(fetch.response?.error == .sessionNotFound)
        let accepted = server.send {
            $0.epoch = 1
            $0.connection = 9
            $0.partitions[TestCoordinator.partition] = [
                Acknowledgement(first: 0, last: 0, kinds: [1])
            ]
        }
        #expect(accepted.isConfirmed)
    }

    @Test("a share fetch waits for its minimum bytes, and by default acquires whole batches")
    func limits() throws {
        let server = try ShareServer(records: 3)
        #expect(server.fetch(1, isRecordLimitStrict: false).offsets == [0, 1, 2])
        let reply = server.send {
            $0.fetch = ShareRequest.FetchParameters(recordsMax: 500, waitMax: 500)
            $0.fetch?.bytesMin = 10_000
        }
        server.produce(1)
        #expect(reply.response == nil)
        server.pass(500)
        #expect(reply.offsets == [3])
        server.end(3...3, .release)
        let again = server.send {
            $0.fetch = ShareRequest.FetchParameters(recordsMax: 500, waitMax: 500)
            $0.fetch?.bytesMin = 10_000
        }
        #expect(again.offsets == [3])
    }
}
