// SPDX-License-Identifier: Apache-2.0

import KafkaProtocol
import Testing

@testable import KafkaService

struct RetriedBatchesTests {
    private let retried = RetriedBatches()

    private func gap(in partition: String) -> KafkaErrorCode {
        retried.code(for: .outOfOrderSequenceNumber, of: partition)
    }

    @Test("only a retriable error of the same partition hides a gap")
    func samePartition() {
        retried.code(for: .notLeaderOrFollower, of: "a-0")
        retried.code(for: .messageTooLarge, of: "a-1")
        #expect(gap(in: "a-0") == .notEnoughReplicas)
        #expect(gap(in: "a-1") == .outOfOrderSequenceNumber)
    }

    @Test("a connection keeps 16 refusals, however many a request has")
    func bounded() {
        let names = (0..<1000).map { "unknown-\($0)" }
        for name in names {
            retried.code(for: .unknownTopicOrPartition, of: name)
        }
        #expect(names.filter { gap(in: $0) == .notEnoughReplicas } == names.suffix(16))
    }
}
